"""Connections of an event loop to one node."""

import asyncio
import itertools
import math
import select
import ssl
from collections.abc import AsyncIterator, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from time import monotonic
from typing import Any, cast

from .._errors import NotProcessedError
from ._dial import dial_async
from ._http import IDLE_TIME, MAX_IDLE, TIMEOUT_STEPS, Address, Response
from ._patience import PING, Attempt, Pings

Spawn = Callable[[Coroutine[Any, Any, None]], object]


class _Connection(asyncio.Protocol):
    """Carries one call at a time."""

    _done: asyncio.Future[Response] | None = None

    def __init__(self, pool: AsyncPool, expiry: float) -> None:
        self._pool = pool  # so that the loop keeps the pool and its sender alive
        self.expiry = expiry
        self._poll = select.poll() if hasattr(select, "poll") else None  # Windows has none

    def is_open(self) -> bool:
        """Report whether the node has neither closed nor written to it, even if the loop has yet to notice."""
        return not self.transport.is_closing() and not (self._poll and self._poll.poll(0))

    def post(self, message: bytes) -> asyncio.Future[Response]:
        if self.transport.is_closing():
            raise NotProcessedError("the connection was closed")
        self._response = Response()
        self._response.peer = self._peer
        self._done = asyncio.get_running_loop().create_future()
        self.transport.write(message)
        return self._done

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._peer, *_ = transport.get_extra_info("peername") or [""]
        if self._poll and not transport.is_closing():
            self._poll.register(transport.get_extra_info("socket").fileno(), select.POLLIN)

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
            if isinstance(exc, ssl.SSLError):  # such as an alert that follows the handshake
                self._done.set_exception(exc)
            else:
                self.data_received(b"")


class AsyncPool:
    """Keeps connections open between calls."""

    def __init__(self, address: Address, spawn: Spawn = asyncio.create_task) -> None:
        self._address = address
        self.name = address.name
        self._spawn = spawn  # starts the task of a ping
        self._idle: list[tuple[_Connection, float]] = []  # with the end of their latest call
        self._turns = itertools.count()

    async def post(self, path: str, body: bytes, seconds: float, attempt: Attempt | None = None) -> Response:
        """Make a call, or raise OSError."""
        connection, response = self._reuse(), None

        def extend(passed: float) -> float:
            return attempt.extend(passed, self._start_ping) if attempt and connection else seconds

        try:
            async with _timeout(seconds, extend):
                connection = connection or await self._connect(seconds)
                response = await connection.post(self._address.message(path, body, attempt.headers if attempt else ""))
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

    def close(self, before: float = math.inf) -> None:
        """Close the idle connections whose latest call has ended before that time."""
        while self._idle and self._idle[0][1] < before:
            self._idle.pop(0)[0].transport.abort()

    def _start_ping(self, pings: Pings, seconds: float) -> None:
        async def ping(sent: float) -> None:
            with suppress(OSError):
                pings.note(sent, await self.post(PING, b"", seconds))

        self._spawn(ping(pings.sent))

    def _reuse(self) -> _Connection | None:
        while self._idle:
            connection, since = self._idle.pop()
            if (now := monotonic()) < connection.expiry and now - since < IDLE_TIME and connection.is_open():
                return connection
            connection.transport.abort()
        return None

    async def _connect(self, seconds: float) -> _Connection:
        address = self._address
        _, connection = await asyncio.get_running_loop().create_connection(
            lambda: _Connection(self, address.expiry()),
            sock=await dial_async(address, next(self._turns), seconds),
            ssl=address.tls,
            server_hostname=address.host if address.tls else None,
        )
        return connection


@asynccontextmanager
async def _timeout(seconds: float, extend: Callable[[float], float]) -> AsyncIterator[None]:
    """Like asyncio.timeout, but however long the event loop is blocked, that counts as one step.

    After each step, extend gets the seconds that have passed, and returns the timeout from then on.
    """
    loop, step = asyncio.get_running_loop(), seconds / TIMEOUT_STEPS
    task, expired = asyncio.current_task(), False
    assert task
    timer: asyncio.Handle

    def tick(passed: float, began: float, length: float) -> None:
        nonlocal timer
        now = loop.time()
        passed += max(now - began, length) if now - began < 2 * step else length
        length = min(step, extend(passed) - passed)
        timer = loop.call_later(length, tick, passed, now, length) if length > 0 else loop.call_soon(expire)

    def expire() -> None:
        nonlocal expired
        expired = task.cancel()

    timer = loop.call_later(step, tick, 0, loop.time(), step)
    try:
        yield
    except asyncio.CancelledError:
        if not expired or task.uncancel():  # another task has cancelled this one
            raise
        raise TimeoutError from None
    finally:
        timer.cancel()
