"""The strategies of the package limits as checks, without I/O, so that both storages share them.

Older nodes have neither fixed nor rolling, so every strategy then counts in a period. Older clients always do.
While such a period may still be running, its count is added to the new one, so that an upgrade refills nothing.
"""

import logging
import math
import re
import time
from collections.abc import Generator, Sequence
from time import monotonic
from typing import TypeVar

from limits.limits import GRANULARITIES

from .._calls._upgrade import Feature
from .._calls._wire import duration, identifier
from .._errors import AwayError, RequestError
from .._types import Action, Check, Decision, Result

T = TypeVar("T")

# Steps yield independent checks with their action. The caller sends back the decision or throws in the RequestError.
Steps = Generator[tuple[list[Check], Action], Decision, T]

# The largest limit. Like Redis, weir then counts every hit, and the strategy compares the count.
_LIMIT = 50_000_000_000
_MAX_SPAN = 366 * 86400  # seconds
_OVERLAP = 60.0  # seconds for which other processes may go on counting in periods after this one has stopped
_UNUSED = Result(allowed=True)
_FALLBACK = "weir counts all strategies in fixed windows that are aligned to the clock, until all nodes are upgraded"

_log = logging.getLogger("weir_client")


class Counters:
    """Has the methods of a storage, as steps."""

    def __init__(self, prefix: str) -> None:
        self._prefix = prefix
        self._spans = Feature()  # fixed and rolling
        self._periods_ended = math.inf  # when this process first found that the cluster has them
        self._has_warned = False

    def sole_check(self, key: str, expiry: float, amount: int) -> list[Check] | None:
        """Return the check whose take is a whole incr, once no period can be running. It saves the steps' CPU time."""
        if amount < 0 or monotonic() < self._periods_ended + expiry + _OVERLAP:
            return None
        return [self._fixed(key, expiry, amount)]

    def incr(self, key: str, expiry: float, amount: int, elastic: bool) -> Steps[int]:
        action: Action = "refund" if amount < 0 else "take"
        check = self._fixed(key, expiry, abs(amount))
        if renews := elastic and amount >= 0:
            check["ends_in"] = duration(expiry)
        results = yield from self._ask("charge" if renews else action, [check], key, expiry)
        if not results:
            return _count((yield from self._ask_period(action, key, expiry, abs(amount))), amount)
        fixed, period = results
        if period.used and fixed.used == amount > 0 and not renews:  # the new count continues the period
            yield [{**check, "cost": 0, "ends_in": duration(period.reset_after)}], "charge"
        return _count(fixed, amount) + period.used

    def get(self, key: str) -> Steps[tuple[int, float]]:
        """Return the count of a fixed window, and its end as a Unix time."""
        seconds = _window(key)
        results = yield from self._ask("peek", [self._fixed(key, seconds or 1)], key, seconds)
        if not results:
            period = yield from self._ask_period("peek", key, seconds)
            return period.used, time.time() + period.reset_after
        left = next((result.reset_after for result in results if result.used), 0)
        return sum(result.used for result in results), time.time() + left

    def clear(self, key: str) -> Steps[None]:
        seconds = _window(key)
        checks = [self._fixed(key, seconds or 1)]
        if seconds:
            checks.append(self._rolling(key, _LIMIT, seconds))
        yield from self._reset(checks, key, seconds)

    def acquire_entry(self, key: str, limit: int, expiry: int, amount: int) -> Steps[bool]:
        if not 0 < amount <= limit:
            return amount <= limit
        check = self._rolling(key, limit, expiry, amount)
        results = yield from self._ask("take", [check], key, expiry)
        if not results:
            return (yield from self._ask_period("take", key, expiry, amount, limit)).allowed
        rolling, period = results
        if rolling.allowed and period.used and rolling.used + period.used > limit:
            yield [check], "refund"
            return False
        return rolling.allowed

    def get_moving_window(self, key: str, limit: int, expiry: int) -> Steps[tuple[float, int]]:
        """Return the Unix time of the oldest hit, as if it returned on time, and the count."""
        results = yield from self._ask("peek", [self._rolling(key, limit, expiry)], key, expiry)
        rolling, period = results or (_UNUSED, (yield from self._ask_period("peek", key, expiry)))
        left = period.reset_after if period.used else expiry
        if rolling.used and not period.used:
            full = rolling
            if rolling.used != limit:  # only a full window tells when its next unit returns
                [full] = _results((yield [self._rolling(key, rolling.used, expiry)], "peek"))
            left = full.retry_after
        return time.time() + left - expiry, rolling.used + period.used

    def acquire_sliding_window_entry(self, key: str, limit: int, expiry: int, amount: int) -> Steps[bool]:
        previous, current, end = self._sliding(key, expiry)
        results = yield from self._ask("peek", [previous, current], key, expiry)
        if not results:
            return (yield from self._ask_period("take", key, expiry, max(amount, 0), limit)).allowed
        before, now, period = (result.used for result in results)
        capacity = limit - period - math.floor(before * _until(end) / expiry)
        if amount <= 0 or now + amount > capacity:
            return now + amount <= capacity
        # The previous window no longer changes, so this take is atomic.
        return _results((yield [{**current, "limit": min(capacity, _LIMIT), "cost": amount}], "take"))[0].allowed

    def get_sliding_window(self, key: str, expiry: int) -> Steps[tuple[int, float, int, float]]:
        """Return the previous and the current count, each with the seconds for which it still has weight."""
        previous, current, end = self._sliding(key, expiry)
        results = yield from self._ask("peek", [previous, current], key, expiry)
        if not results:
            return 0, 0.0, (yield from self._ask_period("peek", key, expiry)).used, _until(end) + expiry
        before, now, period = (result.used for result in results)
        return before, _until(end) if before else 0.0, now + period, _until(end) + expiry

    def clear_sliding_window(self, key: str, expiry: int) -> Steps[None]:
        previous, current, _ = self._sliding(key, expiry)
        yield from self._reset([previous, current], key, expiry)

    def _reset(self, checks: list[Check], key: str, seconds: float | None) -> Steps[None]:
        if not (yield from self._ask("reset", checks, key, seconds)):
            yield [self._period(key, seconds, 1, _LIMIT)], "reset"

    def _ask(
        self, action: Action, checks: list[Check], key: str, seconds: float | None
    ) -> Steps[Sequence[Result] | None]:
        """Return the results of the checks and then that of the key's period, or None if the cluster is too old."""
        if not self._spans.is_worth_trying():
            return None
        periods = []
        if seconds and seconds % 1 == 0 and monotonic() < self._periods_ended + seconds + _OVERLAP:
            periods = [self._period(key, seconds, 0, _LIMIT)]
        try:
            results = _results((yield checks + periods, action))
        except RequestError as error:
            self._spans.postpone(error)
            self._periods_ended = math.inf
            if not self._has_warned:
                self._has_warned = True
                _log.warning("%s (%s)", _FALLBACK, ascii(str(error)))
            return None
        if self._periods_ended == math.inf:
            self._periods_ended = monotonic()
        return results if periods else [*results, _UNUSED]

    def _ask_period(
        self, action: Action, key: str, seconds: float | None, cost: int = 1, limit: int = _LIMIT
    ) -> Steps[Result]:
        return _results((yield [self._period(key, seconds, cost, min(limit, _LIMIT))], action))[0]

    def _fixed(self, key: str, seconds: float, cost: int = 1) -> Check:
        return {"key": self._key(key), "limit": _LIMIT, "fixed": duration(seconds), "cost": cost}

    def _rolling(self, key: str, limit: int, seconds: float, cost: int = 1) -> Check:
        return {"key": self._key(key), "limit": min(limit, _LIMIT), "rolling": duration(seconds), "cost": cost}

    def _period(self, key: str, seconds: float | None, cost: int, limit: int) -> Check:
        if seconds is None:
            raise ValueError("weir: the key names no window; use RateLimitItem.key_for, or upgrade the nodes")
        return {"key": self._key(key), "limit": limit, "period": f"{math.ceil(seconds)}s", "cost": cost}

    def _sliding(self, key: str, expiry: int) -> tuple[Check, Check, float]:
        """Return the counters of the previous and the current window, and the Unix time of the latter's end."""
        number = time.time() // expiry
        span = min(2 * expiry, _MAX_SPAN)
        previous, current = (self._fixed(f"{key}/{int(n)}", span) for n in (number - 1, number))
        return previous, current, (number + 1) * expiry

    def _key(self, key: str) -> str:
        return identifier(f"{self._prefix}:{key}")


def _window(key: str) -> int | None:
    """Return the seconds of a key that ends like /10/minute. Only incr is told them, perhaps in another process."""
    if match := re.search(r"/(\d+)/([^/]+)$", key):
        multiples, unit = match.groups()
        if unit in GRANULARITIES:
            return int(multiples) * GRANULARITIES[unit].GRANULARITY.seconds
    return None


def _until(end: float) -> float:
    return max(0.0, end - time.time())


def count_after(decision: Decision, amount: int) -> int:
    """Return the count after the take of a sole check."""
    return _count(_results(decision)[0], amount)


def _results(decision: Decision) -> Sequence[Result]:
    if decision.reason in ("full", "unreachable"):
        raise AwayError(f"weir could not count: {decision.reason}")
    return decision.checks


def _count(result: Result, amount: int) -> int:
    """Return the count after a hit. Weir refuses only an amount that would exceed its largest limit."""
    return result.used + (0 if result.allowed else amount)
