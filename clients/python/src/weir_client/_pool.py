"""Blocking connections to one node."""

import socket
import ssl
import threading
from collections import deque
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import suppress
from time import monotonic

from ._errors import NotProcessedError
from ._http import IDLE_TIME, MAX_IDLE, TIMEOUT_STEPS, Address, Response


class Pool:
    """Keeps connections open between calls. It is safe with threads, because operations on a deque are atomic."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self._idle: deque[tuple[socket.socket, float]] = deque()  # with the end of their latest call

    def post(self, path: str, body: bytes, seconds: float) -> Response:
        """Make a call, or raise OSError."""
        timeouts = _timeouts(seconds)
        connection = self._reuse() or self._connect(next(timeouts))
        response = Response()
        try:
            connection.settimeout(next(timeouts))
            connection.sendall(self._address.message(path, body))
            while not response.complete:
                connection.settimeout(next(timeouts))
                response.feed(connection.recv(64 << 10))
        except BaseException:
            connection.close()
            raise
        if response.reusable and len(self._idle) < MAX_IDLE:
            self._idle.append((connection, monotonic()))
        else:
            connection.close()
        return response

    def close(self) -> None:
        """Close idle connections."""
        with suppress(IndexError):
            while True:
                self._idle.pop()[0].close()

    def _reuse(self) -> socket.socket | None:
        with suppress(IndexError):
            while True:
                connection, since = self._idle.pop()
                if monotonic() - since < IDLE_TIME and _is_open(connection):
                    return connection
                connection.close()
        return None

    def _connect(self, seconds: float) -> socket.socket:
        """Connect in a thread, because name resolution has no timeout."""
        address = self._address
        result: Future[socket.socket] = Future()

        def dial() -> None:
            try:
                connection = socket.create_connection((address.host, address.port), seconds)
                connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if address.tls:
                    connection = address.tls.wrap_socket(connection, server_hostname=address.host)
                result.set_result(connection)
            except OSError as error:
                result.set_exception(error)

        def discard(late: Future[socket.socket]) -> None:
            if not late.exception():
                late.result().close()

        threading.Thread(target=dial, name="weir-connect", daemon=True).start()
        for _ in range(TIMEOUT_STEPS):
            try:
                return result.result(seconds / TIMEOUT_STEPS)
            except TimeoutError:
                continue
            except OSError as error:
                raise NotProcessedError(str(error)) from error
        result.add_done_callback(discard)
        raise NotProcessedError("timed out while connecting")


def _timeouts(seconds: float) -> Iterator[float]:
    """Yield a timeout for each operation of a call. Even late ones get a step, because the process may be busy."""
    deadline, step = monotonic() + seconds, seconds / TIMEOUT_STEPS
    while (left := deadline - monotonic()) > step:
        yield left
    yield from [step] * TIMEOUT_STEPS
    raise TimeoutError("timed out")


def _is_open(connection: socket.socket) -> bool:
    """Report whether the node has neither closed an idle connection nor written to it."""
    try:
        connection.settimeout(0)
        connection.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False
