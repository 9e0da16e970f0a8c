"""Asks the CORS extensions of Flask and Django for their headers. They run inside the application, after the limit.

`flask_cors` knows only `CORS(app)`, not blueprints or `@cross_origin`. For those, pass as `cors` a function that takes
the `environ` and returns pairs of header and value.
"""

from collections.abc import Callable, Iterable
from importlib import import_module
from typing import Any
from wsgiref.types import WSGIEnvironment

Cors = Callable[[WSGIEnvironment], Iterable[tuple[str, str]]]


def flask_cors(app: Any) -> Cors:
    """Return the option cors for a Flask application, after Flask-CORS's CORS(app)."""
    registered = app.after_request_funcs.get(None, ())
    hooks = [hook for hook in registered if getattr(hook, "__module__", "").startswith("flask_cors")]
    if not hooks:
        raise ValueError("cors: call flask_cors.CORS(app) first")
    blank = import_module("flask").Flask(__name__)  # the application's sessions, converters and hooks must not run

    def headers(environ: WSGIEnvironment) -> Iterable[tuple[str, str]]:
        with blank.request_context(dict(environ)):
            response = blank.response_class()
            for hook in reversed(hooks):
                response = hook(response)
        return list(response.headers)

    return headers


def django_cors() -> Cors:
    """Return the option cors for a Django application with django-cors-headers."""
    request, response = (
        import_module("django.core.handlers.wsgi").WSGIRequest,
        import_module("django.http").HttpResponse,
    )
    middleware = import_module("corsheaders.middleware").CorsMiddleware(lambda _: response())
    return lambda environ: middleware(request(dict(environ))).items()


def cors_headers(cors: Cors | None, environ: WSGIEnvironment) -> list[tuple[str, str]]:
    """Return the CORS headers for a request, without the other headers of the extension's response."""
    headers = cors(environ) if cors else ()
    return [(name, value) for name, value in headers if name.lower().startswith(("access-control-", "vary"))]
