"""TLS over a blocking socket."""

import socket
import ssl
from collections.abc import Callable

from ._polled import PolledSocket


class TLSSocket:
    """The part of ssl.SSLSocket that the pool needs.

    SSLContext.wrap_socket fails under gevent if the context is older than gevent's patches, as it is with
    gunicorn's --preload. Encrypting in memory works with any socket.
    """

    def __init__(self, plain: socket.socket | PolledSocket, context: ssl.SSLContext, host: str) -> None:
        self._plain, self._incoming, self._outgoing = plain, ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        self.settimeout, self.close = plain.settimeout, plain.close
        self._run(self._tls.do_handshake)

    def sendall(self, data: bytes) -> None:
        self._run(lambda: self._tls.write(data))

    def recv(self, size: int) -> bytes:
        try:
            return self._run(lambda: self._tls.read(size))
        except ssl.SSLEOFError:  # like SSLSocket, which accepts an end without close_notify
            return b""

    def _run[T](self, operation: Callable[[], T]) -> T:
        """Exchange bytes with the socket until the operation succeeds."""
        while True:
            try:
                result = operation()
            except ssl.SSLWantReadError:
                self._flush()
                if data := self._plain.recv(64 << 10):
                    self._incoming.write(data)
                else:
                    self._incoming.write_eof()
            else:
                self._flush()
                return result

    def _flush(self) -> None:
        if self._outgoing.pending:
            self._plain.sendall(self._outgoing.read())
