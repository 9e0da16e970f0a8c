"""Finds the status of a request to a blocking application."""

from __future__ import annotations  # or each request would evaluate those of nested functions

import select
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from ._client import Client
from ._compat import StartResponse, WSGIApplication, WSGIEnvironment
from ._errors import WeirError
from ._outcome import BaseOutcome, LoginWatch


class Outcome(BaseOutcome):
    """Refunds before the status is sent, so that the client's next request finds the units."""

    has_user = False  # the framework shows a login, which may have come with a cookie
    is_cancelled = False
    _has_status = False

    def __init__(
        self, client: Client, logins: LoginWatch, meta: Mapping[str, Any], lacks_route: Callable[[], bool]
    ) -> None:
        super().__init__(client, logins, meta, lacks_route)
        self._client = client

    def settle(self, status: int) -> None:
        self._has_status = True
        if refund := self._refund_for(status):
            [answer] = self._client._answers([refund])
            if isinstance(answer, WeirError):
                self._note_loss(answer)

    def run(self, app: WSGIApplication, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        """Run a WSGI application, and settle by its status."""

        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], object]:
            write = start_response(status, headers, exc_info)  # raises if another status has been sent
            self.settle(int(status[:3]))
            return write

        try:
            body = app(environ, start)
        except Exception:
            self.settle(500)
            raise
        return _LazyBody(body, self) if self._buckets and not self._has_status else body

    def _has_login(self) -> bool:
        return self.has_user or "HTTP_AUTHORIZATION" in self.meta or "HTTP_X_API_KEY" in self.meta

    def _has_left(self) -> bool:
        """WSGI does not tell, but some servers show their socket."""
        if self.is_cancelled:
            return True
        connection = self.meta.get("gunicorn.socket") or self.meta.get("werkzeug.socket")
        if connection is None or not hasattr(select, "poll"):
            return False
        with suppress(OSError, ValueError):  # the socket is closed
            poller = select.poll()
            poller.register(connection, select.POLLHUP | getattr(select, "POLLRDHUP", 0))
            return bool(poller.poll(0))
        return True


class _LazyBody:
    """The body of a generator, whose handler runs only when the server asks for the first chunk."""

    def __init__(self, chunks: Iterable[bytes], outcome: Outcome) -> None:
        self._chunks = chunks
        self._outcome = outcome
        self.close = getattr(chunks, "close", lambda: None)

    def __iter__(self) -> Iterator[bytes]:
        chunks = iter(self._chunks)
        try:
            first = next(chunks, b"")
        except Exception:
            self._outcome.settle(500)
            raise
        yield first
        yield from chunks
