"""Runs a WSGI application for a request that holds slots."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any
from wsgiref.types import StartResponse, WSGIApplication, WSGIEnvironment

from .._permit import Permit, ReleaseOnError
from ._completion import Completion, split


class Slots:
    """A response body. It releases the slots before its last byte, or else when the server closes it."""

    def __init__(
        self, app: WSGIApplication, environ: WSGIEnvironment, start_response: StartResponse, permit: Permit
    ) -> None:
        self._method, self._start_response = environ["REQUEST_METHOD"], start_response
        self._completion = Completion("GET", 200, ())
        self._release = permit._release
        with ReleaseOnError(permit):
            self._chunks: Iterable[bytes] = app(environ, self._start)
        # Without a length, only the type of the body tells that it is no stream. Django's have the attribute.
        is_whole = isinstance(self._chunks, list | tuple) or getattr(self._chunks, "streaming", None) is False
        if self._completion.is_completed_by(b"") or (self._method == "HEAD" and is_whole):
            self._release()  # a server need not read a body that it does not send

    def unwrap(self) -> Iterable[bytes]:
        """Return the application's own body, for a request that has taken no slots after all."""
        return self._chunks

    def __iter__(self) -> Iterator[bytes]:
        for chunk in self._chunks:
            yield from self._parts(chunk)
        self._release()

    def close(self) -> None:
        try:
            if hasattr(self._chunks, "close"):
                self._chunks.close()
        finally:
            self._release()

    def _start(self, status: str, headers: list[tuple[str, str]], exc_info: Any = None) -> Callable[[bytes], object]:
        self._completion = Completion(self._method, int(status[:3]), headers)
        write = self._start_response(status, headers, exc_info)
        return lambda chunk: [write(part) for part in self._parts(chunk)]

    def _parts(self, chunk: bytes) -> Iterator[bytes]:
        if self._completion.is_completed_by(chunk):
            most, chunk = split(chunk)
            if most:
                yield most
            self._release()
        yield chunk
