"""Middleware for Flask, Django and other WSGI applications."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import ExitStack
from dataclasses import dataclass
from http.client import responses
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from ._client import Client
from ._errors import RequestError
from ._middleware import Params, describe, further_headers, is_preflight, recover, refusal
from ._paths import wsgi_path
from ._types import Caller, Decision, Details

__all__ = ["WeirMiddleware"]


class WeirMiddleware:
    """Limits every request by the policy's route for its method and PATH_INFO.

    caller, params, costs and details return those parts of the request to weir. The caller's ip is
    REMOTE_ADDR by default. revoke_session runs before a refusal with that effect is sent.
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
    ) -> None:
        if not isinstance(client, Client):
            raise TypeError("client: WSGI needs a weir_client.Client")
        self.app = app
        self._client = client
        self._parts: dict[str, Any] = {"caller": caller, "params": params, "costs": costs, "details": details}
        self._revoke_session = revoke_session

    def __call__(self, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        method, path = environ["REQUEST_METHOD"], wsgi_path(self.app, environ)
        parts = {name: part(environ) for name, part in self._parts.items() if part}
        request = describe(method, path, environ.get("REMOTE_ADDR"), environ.get("HTTP_ACCEPT_LANGUAGE"), **parts)
        try:
            decision = self._client.decide(request)
        except RequestError as error:
            decision = recover(error, is_preflight(method, lambda name: _header(environ, name)))
        if self._revoke_session and "revoke_session" in decision.effects:
            self._revoke_session(environ, decision)
        if not decision:
            headers, body = refusal(decision, method)
            start_response(f"{decision.status} {responses.get(decision.status, 'Refused')}", headers)
            return [body]

        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], object]:
            further = further_headers(decision, {name.lower() for name, _ in headers})
            return start_response(status, [*headers, *further], exc_info)

        if not decision.hold:
            return self.app(environ, start)
        with ExitStack() as stack:
            stack.enter_context(self._client.keep(request, decision))
            chunks = self.app(environ, start)
            if hasattr(chunks, "close"):
                stack.callback(chunks.close)
            return _Body(chunks, stack.pop_all().close)


def _header(environ: WSGIEnvironment, name: str) -> str | None:
    key = name.upper().replace("-", "_")
    return environ.get(key if key == "CONTENT_LENGTH" else f"HTTP_{key}")


@dataclass
class _Body:
    """A response body. The server closes it when it has ended, failed or lost its client."""

    chunks: Iterable[bytes]
    close: Callable[[], None]

    def __iter__(self) -> Iterator[bytes]:
        return iter(self.chunks)
