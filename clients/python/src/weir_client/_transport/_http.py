"""HTTP messages, without I/O.

httptools parses responses. Complete HTTP clients take 3 (pycurl) to 30 (httpx) times its CPU time for a call.
"""

import random
import re
import ssl
from time import monotonic
from urllib.parse import urlsplit

import httptools

from .._errors import NotWeirError
from ._names import Name

MAX_IDLE = 64  # connections to a node
IDLE_TIME = 30.0  # seconds; nodes and load balancers close idle connections later than that
MAX_AGE = 60.0  # seconds; a new connection looks the name up again, and so finds new nodes

# A timeout passes in steps, and each step is a chance to make progress, however late it begins.
# Otherwise a busy process would give up calls whose answers have arrived.
TIMEOUT_STEPS = 10

_MAX_RESPONSE = 64 << 20
_URL = re.compile(r"https?://(([\w-]{1,63}\.)*[\w-]{1,63}\.?|\[[\w:.]+\])(:\d+)?(/[\w.~%/-]*)?", re.ASCII)
_NAMESPACE = re.compile(r"/ns/([^/]+)$")


class QueueingPath(str):
    """A path whose calls have the header Weir-Can-Queue, so that their takes may wait for a slot."""


class Address:
    """The API of a node."""

    def __init__(self, url: str, token: str | None, tls: ssl.SSLContext | None, max_age: float = MAX_AGE) -> None:
        if "@" in url:
            raise ValueError("nodes: an address must not contain credentials; use the option token")
        if not _URL.fullmatch(url):
            raise ValueError(f"nodes: {url!r} is not an address such as http://127.0.0.1:8080")
        parts = urlsplit(url)
        if tls and parts.scheme == "http":
            raise ValueError(f"nodes: {url!r} does not use TLS, although certificates are configured")
        self.url = url
        self.tls = (tls or ssl.create_default_context()) if parts.scheme == "https" else None
        self.host = parts.hostname or ""
        self.name = Name(self.host)
        self.port = parts.port or (443 if self.tls else 80)
        self._max_age = max_age
        self._prefix = parts.path.rstrip("/")
        self.namespace = match[1] if (match := _NAMESPACE.search(self._prefix)) else ""
        self._headers = f"Host: {parts.netloc}\r\nContent-Type: application/json\r\n"
        if token := (token or "").strip("\ufeff \t\r\n"):
            if not re.fullmatch(r"[!-~]+", token):
                raise ValueError("token: must be one word of ASCII, without its role")
            self._headers += f"Authorization: Bearer {token}\r\n"

    def expiry(self) -> float:
        """Return when a new connection becomes too old. The jitter keeps workers from reconnecting together."""
        return monotonic() + self._max_age * random.SystemRandom().uniform(0.8, 1)

    def message(self, path: str, body: bytes, headers: str = "") -> bytes:
        """Return a request. headers has the lines that only this one gets."""
        if type(path) is QueueingPath:
            headers += "Weir-Can-Queue: true\r\n"
        head = f"POST {self._prefix}/{path} HTTP/1.1\r\n{self._headers}{headers}Content-Length: {len(body)}\r\n\r\n"
        return head.encode() + body


class Response:
    """A response that is being read. The parser calls the methods that begin with on_."""

    def __init__(self) -> None:
        self.peer = ""  # the IP address that sends it
        self.status = 0
        self.content_type = b""
        self.hop = b""  # the header Weir-Hop
        self.shared = b""  # the header Weir-Shared
        self.body = bytearray()
        self.complete = False
        self.reusable = False  # whether the connection can carry another call
        self._size = 0
        self._parser = httptools.HttpResponseParser(self)

    def feed(self, data: bytes) -> None:
        """Parse the next bytes, which are empty at the end of the connection. Raise OSError if they are invalid."""
        self._size += len(data)
        if self._size > _MAX_RESPONSE:
            raise ConnectionError("the answer is too long")
        if not data:
            if self.status < 200:
                raise ConnectionResetError("the connection was closed")
            self.complete = True  # a proxy may end a body this way; a truncated one is not JSON
        try:
            self._parser.feed_data(data)
        except (httptools.HttpParserError, httptools.HttpParserUpgrade) as error:
            if not self.complete:
                raise NotWeirError("the answer is not HTTP", self.peer) from error
            self.reusable = False
        if self.complete:
            del self._parser  # breaks the reference cycle

    def on_message_begin(self) -> None:
        if self.complete:  # stops the parser, so that feed discards the connection
            raise ConnectionError("a second answer follows")

    def on_header(self, name: bytes, value: bytes) -> None:
        name = name.lower()
        if name == b"content-type":
            self.content_type = value
        elif name == b"weir-hop":
            self.hop = value
        elif name == b"weir-shared":
            self.shared = value

    def on_headers_complete(self) -> None:
        self.status = self._parser.get_status_code()

    def on_body(self, data: bytes) -> None:
        self.body += data

    def on_message_complete(self) -> None:
        self.complete = self.status >= 200
        # After a failure, a new connection may reach another node behind the same address.
        self.reusable = self.status < 500 and self._parser.should_keep_alive()
