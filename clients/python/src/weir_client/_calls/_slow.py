"""Finds nodes that answer late, but in time.

Such a node would cost a worker that serves one request at a time most of its capacity. So calls try it last for a
while. If most nodes answer late, none is slow: the cause is this process, its network or a flood.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from ._distance import OVERDUE_AFTER

LATE_MARGIN = 0.05  # seconds; an answer is late if it takes this and OVERDUE_AFTER of the quickest round trips
MAX_LATE = 3  # late answers in a row make a node slow; calls that were under way together count as one
LATE_FOR = 5.0  # seconds for which a late answer counts against its node


@dataclass(slots=True)
class Lateness:
    """A node's late answers since its latest prompt one."""

    answers: int = 0  # in a row, without an excuse
    latest: float = -math.inf
    is_reported: bool = False


class Paced(Protocol):
    skip_until: float
    late: Lateness | None


class Pace:
    """Compares how soon the nodes answer. Threads need no lock: at worst, a race costs one more late answer."""

    def __init__(self, nodes: Sequence[Paced]) -> None:
        self._nodes = nodes
        self._quickest = math.inf  # of all answers
        self._prompt_at = -math.inf  # of the latest answer that was not late

    def is_slow(self, late: Lateness | None, now: float) -> bool:
        """Report whether other nodes should go before the one with these answers."""
        if not late or late.answers < MAX_LATE or not _is_recent(late, now):
            return False
        healthy = [node for node in self._nodes if not node.skip_until]
        return 2 * sum(_is_recent(node.late, now) for node in healthy) <= len(healthy)

    def note_round_trip(self, seconds: float) -> None:
        """Note how long an answer took. Beside a primary that is slow from the start, only those to tests are quick."""
        if 0 <= seconds < self._quickest:  # a frozen clock may have jumped back
            self._quickest = seconds

    def note(self, node: Paced, sent: float, now: float, is_excused: bool) -> bool:
        """Note the answer to a call. It is excused, and makes no node slow, if it is a batch or this process is busy.

        Report whether to warn, because the node is still slow after others have answered promptly in its place.
        """
        self.note_round_trip(now - sent)
        if now - sent < OVERDUE_AFTER * self._quickest + LATE_MARGIN:
            node.late = None
            self._prompt_at = now
            return False
        late = node.late = node.late or Lateness()
        was_replaced = late.answers >= MAX_LATE and sent - late.latest >= LATE_FOR and self._prompt_at > late.latest
        if is_excused:
            late.answers = 0
        elif sent < late.latest:
            return False
        else:
            late.answers += 1
        late.latest = now
        if late.is_reported or not was_replaced or not self.is_slow(late, now):
            return False
        late.is_reported = True
        return True


def _is_recent(late: Lateness | None, now: float) -> bool:
    return late is not None and late.latest <= now < late.latest + LATE_FOR
