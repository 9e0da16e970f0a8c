"""Blocking connections to one node."""

import itertools
import math
import socket
import threading
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import suppress
from time import monotonic

from .._errors import NotProcessedError
from ._dial import dial
from ._http import IDLE_TIME, MAX_IDLE, TIMEOUT_STEPS, Address, Response
from ._patience import PING, Attempt, Pings
from ._polled import PolledSocket, polled
from ._tls import TLSSocket

Connection = socket.socket | PolledSocket | TLSSocket
Opened = tuple[Connection, float, str]  # with its expiry, and its peer's IP address


class Pool:
    """Keeps connections open between calls. It is safe with threads, because operations on a deque are atomic."""

    def __init__(self, address: Address, first_turn: int = 0) -> None:
        self._address = address
        self.name = address.name
        # With their expiry, their latest call's end, and their peer's IP address.
        self._idle: deque[tuple[Connection, float, float, str]] = deque()
        self._turns = itertools.count(first_turn)  # each connection begins with another IP address of the name

    def post(self, path: str, body: bytes, seconds: float) -> Response:
        """Make a call, or raise OSError."""
        exchange = Exchange(self, path, body, seconds)
        try:
            return exchange.finish()
        except BaseException:
            exchange.close()
            raise

    def close(self, before: float = math.inf) -> None:
        """Close the idle connections whose latest call has ended before that time."""
        with suppress(IndexError):
            while self._idle[0][2] < before:
                self._idle.popleft()[0].close()

    def _start_ping(self, pings: Pings, seconds: float) -> None:
        """Ping in a thread, because the caller must go on reading."""
        sent = pings.sent

        def ping() -> None:
            with suppress(OSError):
                pings.note(sent, self.post(PING, b"", seconds))

        with suppress(RuntimeError):  # the process is ending, or has too many threads
            threading.Thread(target=ping, name="weir-ping", daemon=True).start()

    def _reuse(self) -> Opened | None:
        with suppress(IndexError):
            while True:
                connection, expiry, since, peer = self._idle.pop()
                if (now := monotonic()) < expiry and now - since < IDLE_TIME and _is_open(connection):
                    return connection, expiry, peer
                connection.close()
        return None

    def _connect(self, seconds: float) -> Opened:
        """Connect in a thread, because the look-up, the dial and the handshake share one timeout."""
        address, turn = self._address, next(self._turns)
        result: Future[Opened] = Future()

        def connect() -> None:
            plain = None
            try:
                plain = dial(address, turn, seconds)
                peer = plain.getpeername()[0]
                plain.settimeout(seconds)
                plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                ready = polled(plain)
                connection = TLSSocket(ready, address.tls, address.host) if address.tls else ready
                result.set_result((connection, address.expiry(), peer))
            except Exception as error:  # the caller reports it, which is better than a timeout
                if plain:
                    plain.close()
                result.set_exception(error)

        def discard(late: Future[Opened]) -> None:
            if not late.exception():
                late.result()[0].close()

        try:
            threading.Thread(target=connect, name="weir-connect", daemon=True).start()
            error = _await_error(result, seconds)
        except BaseException:  # a timeout, or the caller is interrupted
            result.add_done_callback(discard)
            raise
        if error:
            raise NotProcessedError(str(error)) from error
        return result.result()


class Exchange:
    """One request to a node and its response. If its thread is interrupted, another one can finish it."""

    __slots__ = ("_attempt", "_connection", "_expiry", "_message", "_pool", "_response", "_step", "_timeouts")

    def __init__(self, pool: Pool, path: str, body: bytes, seconds: float, attempt: Attempt | None = None) -> None:
        self._pool = pool
        self._attempt = attempt or Attempt(Pings(), monotonic(), seconds, seconds)
        self._step = seconds / TIMEOUT_STEPS
        self._message = pool._address.message(path, body, self._attempt.headers)
        self._timeouts = _timeouts(self._attempt, self._step)
        self._connection: Connection | None = None
        self._response = Response()

    def finish(self) -> Response:
        """Return the response, or raise OSError. After another exception, call finish again, or close."""
        response, timeouts, pool = self._response, self._timeouts, self._pool
        if response.complete:
            return response
        try:
            if not (connection := self._connection):
                connection, self._expiry, response.peer = pool._reuse() or pool._connect(next(timeouts))
                self._connection = connection  # from here on, the message must not be sent again
                connection.settimeout(next(timeouts))
                connection.sendall(self._message)
            while not response.complete:
                response.feed(self._receive(connection, next(timeouts)))
        except OSError:
            self.close()
            raise
        self._connection = None
        if response.reusable and len(pool._idle) < MAX_IDLE:
            pool._idle.append((connection, self._expiry, monotonic(), response.peer))
        else:
            connection.close()
        return response

    def close(self) -> None:
        if self._connection:
            self._connection.close()

    def _receive(self, connection: Connection, seconds: float) -> bytes:
        """Wait for the next bytes in steps, after each of which the attempt may get more time."""
        while seconds > 0:
            connection.settimeout(min(seconds, self._step))
            try:
                return connection.recv(64 << 10)
            except TimeoutError:
                passed = monotonic() - self._attempt.began
                seconds = self._attempt.extend(passed, self._pool._start_ping) - passed
        connection.settimeout(0.001)  # the answer may have arrived while this process was busy
        return connection.recv(64 << 10)


def _await_error(connecting: Future[Opened], seconds: float) -> BaseException | None:
    """Wait for a connection, and return why it has failed. Exceptions that interrupt the caller pass through."""
    for _ in range(TIMEOUT_STEPS):
        with suppress(TimeoutError):
            return connecting.exception(seconds / TIMEOUT_STEPS)
    raise NotProcessedError("timed out while connecting")


def _timeouts(attempt: Attempt, step: float) -> Iterator[float]:
    """Yield a timeout for each operation of a call. Even late ones get a step, because the process may be busy."""
    began = monotonic()
    while (left := began + attempt.limit - monotonic()) > step:
        yield left
    yield from [step] * TIMEOUT_STEPS
    raise TimeoutError("timed out")


def _is_open(connection: Connection) -> bool:
    """Report whether the node has neither closed an idle connection nor written to it."""
    try:
        connection.settimeout(0)
        connection.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False
