"""Finds the status of a request to a blocking application."""

import select
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from .._permit import Permit
from ._outcome import BaseOutcome


class Outcome(BaseOutcome):
    """Refunds before the status is sent, so that the client's next request finds the units."""

    permit: Permit
    has_user = False  # the framework shows a login, which may have come with a cookie
    is_cancelled = False
    unsent: int | None = None  # the status until the first chunk; the server replaces it if the body raises earlier
    _sees_body = True

    def may_refund(self) -> bool:
        is_counted = hasattr(self.permit, "decision")
        return not is_counted or self.permit._refunds is not None

    def commit(self) -> None:
        """Prepare for the server's next write, which sends the status, and may complete the response."""
        if status := self.unsent:
            self.unsent = None
            self.settle(status)
        self.permit._await_calls()

    def end(self) -> None:
        if self.unsent:
            self.commit()
        self.permit._end()

    def fail(self, error: BaseException) -> None:
        self.unsent = 500 if isinstance(error, Exception) else None
        self.end()

    def run(self, app: WSGIApplication, environ: WSGIEnvironment, start_response: StartResponse) -> Iterable[bytes]:
        """Run a WSGI application, and settle by its status."""

        def start(status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], object]:
            write = start_response(status, headers, exc_info)  # raises if another status has been sent
            if self.permit._refunds and self._sees_body:
                self.unsent = int(status[:3])
                return lambda chunk: self._write(write, chunk)
            self.settle(int(status[:3]))
            return write

        try:
            body = app(environ, start)
        except BaseException as error:
            self.fail(error)
            raise
        if not self.permit._refunds:
            self._sees_body = False  # inside a generator, Flask's extension may still count the request
            return body
        if not _is_whole(body, environ):
            return Body(body, self)
        self.end()
        return body

    def _write(self, write: Callable[[bytes], object], chunk: bytes) -> object:
        self.commit()
        try:
            return write(chunk)
        except OSError:
            self.is_cancelled = True
            raise

    def _header(self, name: str) -> str:
        key = "CONTENT_TYPE" if name == "content-type" else f"HTTP_{name.upper().replace('-', '_')}"
        return self.meta.get(key) or ""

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


def _is_whole(body: object, environ: WSGIEnvironment) -> bool:
    """Report whether no handler runs while the body is sent. Servers send lists and files in their own way."""
    is_file = type(body) is environ.get("wsgi.file_wrapper") or hasattr(body, "fileno")
    return is_file or isinstance(body, list | tuple) or getattr(body, "streaming", None) is False


class Body:
    """A stream, whose handler may fail or refund while the server asks for chunks."""

    def __init__(self, body: Iterable[bytes], outcome: Outcome) -> None:
        self._body = body
        self._outcome = outcome

    def __iter__(self) -> Iterator[bytes]:
        try:
            for chunk in self._body:
                self._outcome.commit()
                yield chunk
        except Exception as error:
            self._outcome.fail(error)
            raise
        self._outcome.end()

    def close(self) -> None:
        try:
            self._outcome.end()
        finally:
            if hasattr(self._body, "close"):
                self._body.close()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._body, name)  # outer middleware may read those of Django's response
