"""Sends weir's refusals and headers over ASGI."""

import asyncio
from collections.abc import Iterable
from contextlib import suppress

from .._types import Decision
from . import further_headers, refusal
from ._asgi_slots import Message, Receive, Scope, Send
from ._read_ahead import shares_connection


def with_headers(message: Message, decision: Decision, scope: Scope) -> Message:
    """Add the decision's headers to a message that starts a response."""
    if not decision.headers or message["type"] not in ("http.response.start", "websocket.accept"):
        return message
    headers = list(message.get("headers") or ())
    present = {name.decode("latin-1").lower() for name, _ in headers}
    further = further_headers(decision, int(message.get("status", 101)), present, scope)
    return {**message, "headers": headers + _encoded(further)}


async def refuse(scope: Scope, receive: Receive, send: Send, decision: Decision) -> None:
    kind = "http.response"
    if scope["type"] == "websocket":
        kind = "websocket.http.response"
        if kind not in (scope.get("extensions") or ()):
            return await send({"type": "websocket.close"})  # the server answers with a 403
    headers, body = refusal(decision, scope.get("method", "GET"))
    await send({"type": f"{kind}.start", "status": decision.status, "headers": _encoded(headers)})
    discarding = asyncio.create_task(_discard_body(receive)) if shares_connection(scope) else None
    try:
        await send({"type": f"{kind}.body", "body": body})
    finally:
        if discarding:
            discarding.cancel()


async def _discard_body(receive: Receive) -> None:
    """While a request's unread messages fill its buffer, Hypercorn ends no response to it, and reads for no other."""
    with suppress(Exception):  # the request is refused anyway
        while (await receive()).get("more_body"):
            pass


def _encoded(headers: Iterable[tuple[str, str]]) -> list[tuple[bytes, bytes]]:
    return [(name.lower().encode(), value.encode()) for name, value in headers]
