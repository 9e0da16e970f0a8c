"""Answers in place of the nodes while none of them does, and reports that afterwards."""

import logging
import math
import threading
from time import monotonic

from .._fallback import Fallback, LocalLimiter
from .._types import JSON, Decision, Result

_LOG_INTERVAL = 10.0  # seconds; outages of less than a second share one line in this time


class Alone:
    """The state of one process: a child must inherit neither the lock nor the numbers."""

    def __init__(self, is_open: bool, fallback: Fallback | None) -> None:
        self._is_open = is_open
        self._limiter = LocalLimiter(fallback) if fallback else None
        self._lock = threading.RLock()  # a signal handler may ask, too
        self._since: float | None = None  # None while nodes answer
        self._lasted = 0.0
        self._allowed = 0
        self._refused = 0
        self._reported_at = -math.inf

    def decide(self, request: JSON) -> Decision:
        """Decide a request. One without a caller, such as a check or an operation, skips the fallback limit."""
        decision = _by_when_away(request, self._is_open)
        if request.get("action") not in (None, "", "take"):
            return decision
        with self._lock:
            refusal = self._limiter.take(request.get("caller") or {}) if self._limiter else None
            if refusal is not None:
                decision = refusal
            if self._since is None:
                self._since = monotonic()
            if decision:
                self._allowed += 1
            else:
                self._refused += 1
        return decision

    def end(self) -> None:
        """Note that a node has answered."""
        if line := self._conclude():
            logging.getLogger("weir_client").warning(line)

    def _conclude(self) -> str | None:
        with self._lock:
            if self._allowed + self._refused == 0:
                return None
            now = monotonic()
            if self._since is not None:
                self._lasted += max(0, now - self._since)
                self._since = None
            if self._lasted < 1 and 0 <= now - self._reported_at < _LOG_INTERVAL:
                return None
            line = (
                f"weir answers again after {self._lasted:.1f} s; "
                f"this process allowed {self._allowed} and refused {self._refused} requests alone"
            )
            self._lasted = self._allowed = self._refused = 0
            self._reported_at = now
            return line


def _by_when_away(request: JSON, allowed: bool) -> Decision:
    decision = Decision(allowed=allowed, reason="" if allowed else "unreachable", degraded=True, away=True)
    wait = 0 if allowed else 1
    decision.retry_after = wait
    if "checks" in request:
        decision.checks = [
            Result(allowed=allowed, limit=c.get("limit", 0), retry_after=wait) for c in request["checks"]
        ]
    elif not allowed:
        decision.status, decision.headers = 503, {"Retry-After": "1"}
        decision.body = {
            "code": "SERVICE_UNAVAILABLE",
            "message": "This cannot be done right now. Please try again in a moment.",
        }
    return decision
