"""How long to wait for a late call, without I/O.

A call that is only late would count twice if it went to another node. So before the client gives up, it pings the
same address. Pings wait in no queue, and their answer says for which part of its time the call should keep waiting.
A node that hangs does not answer.
"""

import math
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from time import monotonic

import orjson

from ._http import Response

PING = "v1/ping"


@dataclass(slots=True, eq=False)
class Pings:
    """What the late calls at one address share. Threads need no lock: at worst, a race costs one more ping."""

    sent: float = -math.inf  # of the latest
    answer: tuple[float, float] = (-math.inf, 0)  # when the latest one with an answer was sent, and its patience
    heard: float = -math.inf  # when the node last answered a call, or an overloaded one heard it
    others: Sequence[Pings] = ()  # of the cluster's addresses

    def note(self, sent: float, response: Response) -> None:
        if response.status >= HTTPStatus.INTERNAL_SERVER_ERROR:
            return
        patience = 0.0
        with suppress(ValueError, LookupError, TypeError):  # any other answer grants nothing
            patience = min(orjson.loads(response.body)["patience"], 1)
        self.answer = max(self.answer, (sent, patience))
        if patience == 1:
            for other in self.others:
                other.heard = monotonic()

    def lag(self, seconds: float) -> bool:
        """Report whether the node was alive in the last seconds, but answered no ping.

        Pings often need a new connection, which takes long if either side is overloaded.
        """
        return self.answer[0] < monotonic() - seconds < self.heard


class Attempt:
    """One try of a call at one node. It gets a share of the seconds that are left."""

    __slots__ = ("_left", "_pings", "_share", "began", "headers", "limit")

    def __init__(self, pings: Pings, began: float, share: float, left: float, headers: str = "") -> None:
        self.began = began
        self.headers = headers  # the lines that tell the node which call this is, and whether it is a retry
        self.limit = share  # seconds that it may take
        self._pings = pings
        self._share = share
        self._left = left

    def is_queued(self) -> bool:
        """Report whether the node has said that it is overloaded."""
        return self._share < self._left <= self.limit

    def extend(self, passed: float, start_ping: Callable[[Pings, float], None]) -> float:
        """Return the limit. When that is near, start pings at intervals, each with its timeout."""
        notice = self._share * 0.6
        if passed < self.limit - notice or self.limit >= self._left:
            return self.limit
        sent, patience = self._pings.answer
        is_fresh = sent - self.began >= self._share / 3  # before that, the other nodes may not have noticed a hang
        if is_fresh and patience * self._left > self.limit:
            self.limit = patience * self._left
            return self.limit
        if passed >= self.limit and self._pings.lag(notice):
            self.limit = min(passed + notice / 3, self._left)
        if passed < self.limit and monotonic() - self._pings.sent >= notice / 3:
            self._pings.sent = monotonic()
            start_ping(self._pings, self._left)
        return self.limit
