"""Asks the application's router what it will make of a request.

If Flask, Starlette or Django redirects `/login` to `/login/`, only the second request counts, so a client does not
pay twice. There are three exceptions:

- If the client has reached the limit of `/login/`, its request for `/login` gets the 429 in place of the redirect.
- The request for `/login` counts if your code answers it in place of the redirect, as with a 401.
- If a Flask or Starlette application registers URL converters of its own, the middleware cannot foresee redirects. It
  then counts both requests.
"""

import sys
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any
from urllib.parse import unquote_to_bytes, urlsplit

from ._paths import asgi_path, flask_match, is_flask, layers, wsgi_path
from ._target import Target

_STARLETTE_CONVERTERS = {"str", "path", "int", "float", "uuid"}
_MOST_REMEMBERED = 1024  # paths
_LONGEST_REMEMBERED = 256  # characters


def wsgi_target(app: object, environ: Mapping[str, Any]) -> Target:
    if _is_django(app, "wsgi"):
        return django_target(str(environ.get("PATH_INFO", "")).encode("latin-1"))
    match = flask_match(app, environ)
    path = wsgi_path(environ, match)
    return Target(path, path, _adds_slash(match, path), has_rule=isinstance(match, tuple))


def asgi_target(app: object, scope: Mapping[str, Any]) -> Target:
    path = asgi_path(app, scope)
    if scope["type"] != "http":
        return Target(path, path)
    if _is_django(app, "asgi"):
        return django_target(path)
    return Target(path, path, starlette_redirects(app, scope))


class AsgiTargets:
    """Like asgi_target, but remembers recent paths that are not redirected, to save the search through all routes."""

    def __init__(self) -> None:
        self._recent: dict[object, Target] = {}

    def find(self, app: object, scope: Mapping[str, Any]) -> Target:
        host = dict(scope["headers"]).get(b"host")  # each may have a router of its own
        key = (scope["type"], hash(host), scope["path"], scope.get("root_path"), scope.get("app_root_path"))
        if target := self._recent.get(key):
            return target
        target = asgi_target(app, scope)
        if not target.redirects and len(scope["path"]) <= _LONGEST_REMEMBERED:
            if len(self._recent) >= _MOST_REMEMBERED:
                self._recent.clear()
            self._recent[key] = target
        return target


def django_target(path: bytes, urlconf: object = None, language: str | None = None) -> Target:
    from ._django_urls import read

    with suppress(Exception):  # such as a broken URLconf, which Django will report
        plain, redirects = read(path.decode(), urlconf, language)
        return Target(path, plain.encode(), redirects)
    return Target(path, path)


def wsgi_lacks_route(app: object, environ: Mapping[str, Any]) -> bool:
    """Report whether the router will answer with 404 or 405. In doubt the answer is no."""
    if _is_django(app, "wsgi"):
        return django_lacks_route(environ.get("PATH_INFO", "").encode("latin-1").decode(errors="replace"))
    return is_flask(app) and getattr(flask_match(app, environ), "code", None) in (404, 405)


def asgi_lacks_route(app: object, scope: Mapping[str, Any]) -> bool:
    """Like wsgi_lacks_route."""
    if scope["type"] == "http" and _is_django(app, "asgi"):
        return django_lacks_route(asgi_path(app, scope).decode(errors="replace"))
    return _router_lacks_route(app, scope)


def _router_lacks_route(app: object, scope: Mapping[str, Any]) -> bool:
    with suppress(Exception):  # such as another router than Starlette's
        router = next(layer for layer in layers(app) if hasattr(layer, "routes"))
        for route in router.routes:
            match, child_scope = route.matches(dict(scope))
            if match.name == "FULL":
                return _is_mount(route) and _router_lacks_route(route.app, {**scope, **child_scope})
        if scope.get("method") == "HEAD":  # newer versions of FastAPI serve it with the handler of GET
            return _router_lacks_route(app, {**scope, "method": "GET"})
        return True
    return False


def django_lacks_route(path: str, urlconf: object = None) -> bool:
    from django.urls import is_valid_path

    return not is_valid_path(path, urlconf)


def _is_django(app: object, protocol: str) -> bool:
    """Report whether Django serves in this process, and no other router. Wrappers may hide its handler."""
    django = sys.modules.get(f"django.core.handlers.{protocol}")
    if not django or not django.settings.configured:
        return False
    return not any(hasattr(layer, "url_map") or hasattr(layer, "routes") for layer in layers(app))


def _adds_slash(match: object, path: bytes) -> bool:
    """Report whether Flask will redirect to the same path with a slash."""
    url = getattr(match, "new_url", "")
    return bool(url) and unquote_to_bytes(urlsplit(url).path).endswith(path + b"/")


def starlette_redirects(app: object, scope: Mapping[str, Any]) -> bool:
    converters = sys.modules.get("starlette.convertors")
    if not converters or converters.CONVERTOR_TYPES.keys() != _STARLETTE_CONVERTERS:
        return False  # the application's own converters must not precede the limit
    with suppress(Exception):
        return _router_redirects(app, dict(scope))
    return False


def _router_redirects(app: object, scope: dict[str, Any]) -> bool:
    """Report whether the router, or one that is mounted in it, serves the path only with or without its last slash."""
    routers = (getattr(layer, "router", layer) for layer in layers(app))
    router = next((router for router in routers if hasattr(router, "redirect_slashes")), None)
    if router is None:
        return False
    if found := _first_match(router.routes, scope):
        route, child_scope = found
        return _is_mount(route) and _router_redirects(route.app, scope | child_scope)
    path = scope["path"]
    other = path.rstrip("/") if path.endswith("/") else f"{path}/"
    return bool(router.redirect_slashes and _first_match(router.routes, scope | {"path": other}))


def _is_mount(route: object) -> bool:
    return hasattr(route, "routes") and hasattr(route, "app")


def _first_match(routes: Iterable[Any], scope: dict[str, Any]) -> tuple[Any, dict[str, Any]] | None:
    for route in routes:
        match, child_scope = route.matches(scope)
        if match.name != "NONE":
            return route, child_scope
    return None
