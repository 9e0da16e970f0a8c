"""Middleware for any WSGI application. Flask and Django have modules of their own."""

import functools
from collections.abc import Callable, Iterable, Mapping
from http.client import responses
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from ._client import Client
from ._middleware import Params, cgi_header, check_functions, further_headers, is_preflight, refusal
from ._middleware._cors import Cors, cors_headers, django_cors, flask_cors
from ._middleware._forms import COUNTED, has_extension, warn_if_counted, warn_if_flask_serves
from ._middleware._gate import Gate
from ._middleware._paths import has_automatic_options
from ._middleware._rejection import rejection
from ._middleware._routers import wsgi_lacks_route, wsgi_target
from ._middleware._wsgi_outcome import Outcome
from ._middleware._wsgi_slots import Slots
from ._types import Caller, Decision, Details, Request

__all__ = ["WeirMiddleware", "django_cors", "flask_cors"]

_PROXY_REMEDY = "set REMOTE_ADDR before this middleware, as werkzeug's ProxyFix does"
_REMEDY = "let caller authenticate, or use weir_client.flask or weir_client.django in place of this middleware"


class WeirMiddleware:
    """Limits every request by the policy's route for its method and PATH_INFO.

    caller, params, costs and details return those parts of the request to weir. The caller's ip is
    REMOTE_ADDR by default. revoke_session runs before each refusal with that effect, so it must be safe to repeat.
    on_notice gets a decision with an effect such as notify:monthly:80.

    If a window has a `wait`, the middleware sleeps until the request's turn. A request that waits for a slot occupies
    a thread, so none does by default. max_waiting lets so many wait in each process; keep it below the number of
    threads. Only gunicorn and Werkzeug show that a visitor has left, so elsewhere its handler still runs.

    cors returns the CORS headers for a request, as flask_cors(app) and django_cors() do. The middleware adds
    them to refusals, and answers preflights with them, without asking weir or the application.

    The path does not include SCRIPT_NAME. Werkzeug's DispatcherMiddleware moves each part's prefix there, so wrap the
    dispatcher as a whole. A path that routers read in conflicting ways, or that ends in a newline, gets a 400. If the
    framework redirects /login to /login/, usually only the second request counts. A handler that calls other views
    directly bypasses the middleware, so count those calls with acquire.

    Path parameters are strings, so /u/7 and /u/007 have separate counts. With <int:id> they share one, in Django and
    in a Flask application without URL converters of its own. Elsewhere, return the number from params.

    If an option raises an HTTP exception of FastAPI, Flask or Django REST framework, the request gets its status, and
    counts by the server's address for the visitor, not by an ip from caller. If caller keeps finding no account
    because it runs before your authentication, the middleware logs one warning.

    A handler that fails before the first chunk of its body counts as a 500. The server ends a stream, and so frees
    its slots, at the first write that fails. Leave out the keys of the environ that begin with "weir." if you pass it
    to yaml.safe_dump, msgspec, marshal or xmlrpc.
    """

    def __init__(
        self,
        app: WSGIApplication,
        client: Client,
        *,
        caller: Callable[[WSGIEnvironment], Caller | None] | None = None,
        params: Callable[[WSGIEnvironment], Params | None] | None = None,
        costs: Callable[[WSGIEnvironment], Mapping[str, int] | None] | None = None,
        details: Callable[[WSGIEnvironment], Details | None] | None = None,
        revoke_session: Callable[[WSGIEnvironment, Decision], object] | None = None,
        on_notice: Callable[[WSGIEnvironment, Decision], object] | None = None,
        cors: Cors | None = None,
        max_waiting: int | None = None,
    ) -> None:
        if not isinstance(client, Client):
            raise TypeError("client: WSGI needs a weir_client.Client")
        self.app = app
        parts = {"caller": caller, "params": params, "costs": costs, "details": details}
        self._gate = Gate(client, parts, revoke_session, on_notice, _REMEDY, _PROXY_REMEDY, max_waiting)
        self._cors = cors
        check_functions({"cors": cors}, may_be_async=False)

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        if has_extension(self.app):
            return self.app(environ, start_response)
        warn_if_counted(environ)
        environ[COUNTED] = True
        outcome = self._gate.outcome(environ, lambda: wsgi_lacks_route(self.app, environ))
        return outcome.run(functools.partial(self._serve, outcome), environ, start_response)

    def _serve(self, outcome: Outcome, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        method = environ["REQUEST_METHOD"]
        if preflight := method == "OPTIONS" and is_preflight(method, lambda name: cgi_header(environ, name)):
            headers = cors_headers(self._cors, environ)
            if any(name.lower() == "access-control-allow-origin" for name, _ in headers):
                start_response("204 No Content", headers)
                return []
            if has_automatic_options(self.app, environ):
                return self.app(environ, start_response)
        target = wsgi_target(self.app, environ)
        try:
            request, is_deferred = self._gate.describe(environ, method, target, environ)
        except Exception as error:
            if (response := rejection(error)) is None:
                raise
            decision = self._gate.count_rejected(environ, method, target, outcome, response.status, ask_caller=False)
            return self._refuse(response if decision else decision, environ, start_response)
        if is_deferred:
            return self._run_deferred(request, outcome, environ, start_response)
        decision = self._gate.decide(environ, request, outcome, preflight, precedes_work=True)
        if not decision:
            return self._refuse(decision, environ, start_response)

        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], object]:
            if not target.has_rule:
                warn_if_flask_serves(environ)
            if environ.get("REQUEST_METHOD") != method:
                outcome.note_override(environ.get("REQUEST_METHOD"))
            further = further_headers(decision, int(status[:3]), {name.lower() for name, _ in headers}, environ)
            return start_response(status, [*headers, *further], exc_info)

        def run(environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
            outcome.permit._admit(request)
            return self.app(environ, start_response)

        return Slots(run, environ, start, outcome.permit) if decision.hold else run(environ, start)

    def _refuse(self, decision: Decision, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        headers, body = refusal(decision, environ["REQUEST_METHOD"])
        headers += cors_headers(self._cors, environ)
        start_response(f"{decision.status} {responses.get(decision.status, 'Refused')}", headers)
        return [body]

    def _run_deferred(
        self, request: Request, outcome: Outcome, environ: WSGIEnvironment, start_response: StartResponse
    ) -> Iterable[bytes]:
        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], object]:
            self._gate.settle(environ, request, outcome, int(status[:3]))
            return start_response(status, headers, exc_info)

        return self.app(environ, start)
