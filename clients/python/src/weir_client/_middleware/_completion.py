"""Finds the last byte of a response, before which the middleware releases the request's slots."""

from collections.abc import Iterable

_LARGE = 64 << 10  # bytes; a server may need a while to send more


class Completion:
    """Counts the bytes of a body. A client has the whole response once it has Content-Length of them."""

    def __init__(self, method: str, status: int, headers: Iterable[tuple[str, str]]) -> None:
        length = next((value.strip() for name, value in headers if name.lower() == "content-length"), "")
        self._left = int(length) if length.isdecimal() else None
        # A HEAD without a length may run a stream. It keeps its slots, or HEAD would evade the limit.
        if status in (204, 304) or (method == "HEAD" and self._left is not None):
            self._left = 0

    def is_completed_by(self, chunk: bytes) -> bool:
        """Count a chunk, and report whether the client expects nothing after it."""
        if self._left is None:
            return False
        self._left -= len(chunk)
        return self._left <= 0


def split(last: bytes) -> tuple[bytes, bytes]:
    """Return the parts of the last chunk to send before and after the release. A large one is a download."""
    return (last[:-1], last[-1:]) if len(last) > _LARGE else (b"", last)
