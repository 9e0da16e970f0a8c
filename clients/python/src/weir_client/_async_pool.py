"""Connections of an event loop to one node."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from time import monotonic
from typing import cast

from ._errors import NotProcessedError
from ._http import IDLE_TIME, MAX_IDLE, TIMEOUT_STEPS, Address, Response


class _Connection(asyncio.Protocol):
    """Carries one call at a time."""

    _done: asyncio.Future[Response] | None = None

    def post(self, message: bytes) -> asyncio.Future[Response]:
        if self.transport.is_closing():
            raise NotProcessedError("the connection was closed")
        self._response = Response()
        self._done = asyncio.get_running_loop().create_future()
        self.transport.write(message)
        return self._done

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        if not self._done or self._done.done():
            self.transport.abort()
            return
        try:
            self._response.feed(data)
            if self._response.complete:
                self._done.set_result(self._response)
        except OSError as error:
            self._done.set_exception(error)

    def connection_lost(self, exc: Exception | None) -> None:
        if self._done and not self._done.done():
            self.data_received(b"")


class AsyncPool:
    """Keeps connections open between calls."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self._idle: list[tuple[_Connection, float]] = []  # with the end of their latest call

    async def post(self, path: str, body: bytes, seconds: float) -> Response:
        """Make a call, or raise OSError."""
        connection, response = self._reuse(), None
        try:
            async with _timeout(seconds):
                connection = connection or await self._connect()
                response = await connection.post(self._address.message(path, body))
                return response
        except OSError as error:
            if connection:
                raise
            raise NotProcessedError(str(error) or "timed out while connecting") from error
        finally:
            if connection and response and response.reusable and len(self._idle) < MAX_IDLE:
                self._idle.append((connection, monotonic()))
            elif connection:
                connection.transport.abort()

    def close(self) -> None:
        """Close idle connections."""
        while self._idle:
            self._idle.pop()[0].transport.abort()

    def _reuse(self) -> _Connection | None:
        while self._idle:
            connection, since = self._idle.pop()
            if monotonic() - since < IDLE_TIME and not connection.transport.is_closing():
                return connection
            connection.transport.abort()
        return None

    async def _connect(self) -> _Connection:
        address, loop = self._address, asyncio.get_running_loop()
        _, connection = await loop.create_connection(_Connection, address.host, address.port, ssl=address.tls)
        return connection


@asynccontextmanager
async def _timeout(seconds: float) -> AsyncIterator[None]:
    """Like asyncio.timeout, but however long the event loop is blocked, that counts as one step."""
    loop, step = asyncio.get_running_loop(), seconds / TIMEOUT_STEPS
    timer: asyncio.TimerHandle

    def tick(left: int) -> None:
        nonlocal timer
        if left:
            timer = loop.call_later(step, tick, left - 1)
        else:
            timeout.reschedule(loop.time())

    async with asyncio.timeout(None) as timeout:
        timer = loop.call_later(step, tick, TIMEOUT_STEPS - 1)
        try:
            yield
        finally:
            timer.cancel()
