"""A dependency for FastAPI, which counts a request for the user that other dependencies have authenticated."""

from collections.abc import Awaitable, Callable
from typing import Annotated, Any

from fastapi import Depends, HTTPException, Response, WebSocketException, status
from fastapi.requests import HTTPConnection

from ._async_client import AsyncClient
from ._middleware import REFUSED, refusal
from ._middleware._forms import COUNTED, VISIT, fail_if_excused, warn_of_early_count
from ._middleware._opaque import attached
from ._types import Decision

__all__ = ["limit", "refuse"]


def limit(caller: Callable[..., object], *, client: AsyncClient | None = None) -> Callable[..., Awaitable[None]]:
    """Return a dependency that counts the request. caller is a dependency, too, and returns a Caller or None.

    The application needs asgi.WeirMiddleware, which has the client and the other options. It sends the headers
    and refusals, and counts a request by address if it fails before this dependency.

    A refusal then replaces the application's answer, such as a 401. An unknown path keeps its 404, even if its bucket
    needs an account.

    client replaces that of the middleware when this dependency counts, so that a login can fail closed.
    """
    if client is not None and not isinstance(client, AsyncClient):
        raise TypeError("client: FastAPI needs a weir_client.AsyncClient")

    async def admit(connection: HTTPConnection, sender: Annotated[Any, Depends(caller)]) -> None:
        scope = connection.scope
        visit = attached(scope, VISIT)
        if not visit:
            if COUNTED not in scope:
                raise RuntimeError("limit needs the middleware: app.add_middleware(asgi.WeirMiddleware, client=...)")
            fail_if_excused(scope)
            warn_of_early_count(
                scope,
                "add it to the application that has the route, before other middleware, "
                "and avoid FastAPI 0.137.0 and 0.138.0, which hide some routes",
            )
            return
        decision = await visit.admit(scope, sender, client)
        if decision:
            return
        # These only stop the handler. The middleware replaces their response.
        if scope["type"] == "websocket":
            raise WebSocketException(status.WS_1008_POLICY_VIOLATION)
        raise HTTPException(decision.status)

    return admit


def refuse(request: HTTPConnection, decision: Decision) -> Response:
    """Return the response for a handler's refusal, as by allowance. It gets no headers of the route's limit."""
    request.scope[REFUSED] = True
    headers, body = refusal(decision, request.scope.get("method", "GET"))
    return Response(body, decision.status, dict(headers))
