"""A leaky bucket for each caller in this process, for the time in which no node answers."""

import ipaddress
import math
import re
from dataclasses import dataclass
from time import monotonic_ns

from ._calls._wire import encode
from ._types import JSON, Decision

_MAX_WINDOW = 366 * 86_400
# Bounds the memory. A caller is forgotten only after so many others have come since its last request.
_CALLERS_PER_GENERATION = 40_000
_AROUND_ADDRESS = re.compile(r"^\[|[%\]].*")
_TRANSLATED = ipaddress.ip_network("64:ff9b::/96")  # the IPv4 visitors of a site that has only IPv6


@dataclass(frozen=True)
class Fallback:
    """Each account, or else each address, may send a burst of limit requests, and then limit in window seconds.

    It counts in this process alone, on all routes alike, and weir never learns of these counts.
    """

    limit: int
    window: float

    def __post_init__(self) -> None:
        if type(self.limit) is not int or self.limit < 1:
            raise ValueError(f"fallback: the limit {self.limit!r} is not an int, 1 or more")
        if type(self.window) not in (int, float) or not 0.001 <= self.window <= _MAX_WINDOW:
            raise ValueError(f"fallback: the window {self.window!r} is not a number of seconds, from 0.001 to 366 days")
        if self.limit > self.window * 1e6:
            raise ValueError("fallback: allows more than a million requests a second")


class LocalLimiter:
    """Times are nanoseconds. Threads must not call it at once."""

    def __init__(self, fallback: Fallback) -> None:
        self._interval = round(fallback.window * 1e9) // fallback.limit  # in which one request drains
        self._capacity = self._interval * fallback.limit
        self._recent: dict[int, int] = {}  # when each bucket is empty
        self._older: dict[int, int] = {}

    def take(self, caller: JSON) -> Decision | None:
        """Count a request and return None, or return its refusal."""
        name = _name_of(caller)
        if name is None:
            return None
        key = hash(name)
        now = monotonic_ns()
        empty_at = self._recent.get(key, self._older.get(key, now))
        if not now <= empty_at <= now + self._capacity:  # it has drained, or a test's clock has jumped back
            empty_at = now
        wait = empty_at + self._interval - self._capacity - now
        if wait <= 0:
            empty_at += self._interval
        if len(self._recent) >= _CALLERS_PER_GENERATION:
            self._older = self._recent
            self._recent = {}
        self._recent[key] = empty_at  # also after a refusal, so that a caller who keeps sending is never forgotten
        return _refusal(math.ceil(wait / 1e6) / 1000) if wait > 0 else None


def _name_of(caller: JSON) -> bytes | None:
    """Return one spelling of the account, or else of the IPv4 address or the /64."""
    account = caller.get("account")
    if account not in (None, ""):
        return b"account " + encode(account).strip(b'"')
    text = _AROUND_ADDRESS.sub("", str(caller.get("ip")).strip())
    if text.count(":") == 1:  # IPv4 with a port
        text = text.partition(":")[0]
    try:
        address = ipaddress.ip_address(text)
    except ValueError:
        return None
    if address in _TRANSLATED:
        return address.packed[12:]
    return (getattr(address, "ipv4_mapped", None) or address).packed[:8]


def _refusal(wait: float) -> Decision:
    message = "Too many requests. Please try again later."
    return Decision(
        allowed=False,
        reason="unreachable",
        status=429,
        headers={"Retry-After": str(math.ceil(wait))},
        body={"code": "RATE_LIMITED", "message": message, "global": False, "retry_after": wait},
        retry_after=wait,
        degraded=True,
        away=True,
    )
