"""Notices that the visitor of an ASGI request leaves while the request waits for a slot.

All requests of an HTTP/2 connection share its receive window. If the unread bodies of waiters filled it, the upload
that holds the slot could not finish. So a body that is too long to read ahead ends the wait there.
"""

import asyncio
import math
from collections import deque
from collections.abc import Callable

from ._asgi_slots import Message, Receive, Scope, may_have_body

_MAX_BYTES = 256 << 10  # that are read ahead; the rest of a longer body can hide a disconnect
_MESSAGE_BYTES = 64  # that each message counts for besides its body, so that empty ones have a bound, too


class ReadAhead:
    """Reads the request's messages until the application begins to, and keeps them for it.

    A read that is under way is never cancelled before the request's end, because that could lose its message.
    """

    def __init__(self, receive: Receive, on_disconnect: Callable[[], None], on_long_body: Callable[[], None]) -> None:
        self._receive = receive
        self._messages: deque[Message | Exception] = deque()
        self._application_reads = False
        self._task = asyncio.create_task(self._read(on_disconnect, on_long_body))

    async def receive(self) -> Message:
        self._application_reads = True
        if not self._messages and not self._task.done():
            await asyncio.wait([self._task])
        if not self._messages:
            return await self._receive()
        message = self._messages.popleft()
        if isinstance(message, Exception):
            raise message
        return message

    def close(self) -> None:
        self._task.cancel()

    async def _read(self, on_disconnect: Callable[[], None], on_long_body: Callable[[], None]) -> None:
        size = 0
        while size <= _MAX_BYTES and not self._application_reads:
            try:
                message = await self._receive()
            except Exception as error:  # the application would have got it
                self._messages.append(error)
                return
            self._messages.append(message)
            if message["type"].endswith(".disconnect"):
                on_disconnect()
                return
            size += _MESSAGE_BYTES + len(message.get("body", b""))
            if size > _MAX_BYTES and message.get("more_body"):
                on_long_body()


def shares_connection(scope: Scope) -> bool:
    """Report whether other requests may use the connection at the same time, as with HTTP/2 and HTTP/3."""
    return str(scope.get("http_version")).startswith(("2", "3"))


def may_read_ahead(scope: Scope) -> bool:
    """Report whether reading is harmless. Starlette would refuse a body by a max_body_size that the route may raise."""
    if not may_have_body(scope):
        return True
    length = dict(scope["headers"]).get(b"content-length", b"")
    most = int(length) if length.isdigit() else 4 * _MAX_BYTES  # the last message goes beyond the bound
    return bool(most <= scope.get("starlette.max_body_size", math.inf))
