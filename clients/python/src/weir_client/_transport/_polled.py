"""A socket that needs half the system calls. Each one also hands the GIL to another thread."""

import _socket
import select
import socket
from time import monotonic

from ._native import for_threads


class PolledSocket:
    """The part of socket.socket that the pool needs. It sets timeouts without a system call."""

    def __init__(self, plain: socket.socket) -> None:
        self._timeout = plain.gettimeout() or 0
        self._plain = plain
        self._readable = for_threads(select.poll, "select", "poll")()
        self._readable.register(plain, select.POLLIN)
        self.close = plain.close
        self.fileno = plain.fileno
        plain.setblocking(False)

    def settimeout(self, seconds: float) -> None:
        self._timeout = seconds

    def sendall(self, data: bytes) -> None:
        try:
            sent = self._plain.send(data)
        except BlockingIOError:
            sent = 0
        if sent == len(data):
            return
        try:
            self._plain.settimeout(self._timeout)
            self._plain.sendall(data[sent:])
        finally:
            self._plain.setblocking(False)

    def recv(self, size: int) -> bytes:
        deadline = monotonic() + self._timeout
        while self._readable.poll(max(deadline - monotonic(), 0) * 1000):
            try:
                return self._plain.recv(size)
            except BlockingIOError:  # poll may report a packet that the kernel then drops
                pass
        raise TimeoutError("timed out") if self._timeout else BlockingIOError()


def polled(plain: socket.socket) -> socket.socket | PolledSocket:
    """Wrap a socket of the standard library. Those of gevent and eventlet must wait in their own way."""
    is_standard = isinstance(plain, _socket.socket)
    return PolledSocket(plain) if is_standard and hasattr(select, "poll") else plain
