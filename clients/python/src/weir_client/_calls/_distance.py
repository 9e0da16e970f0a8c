"""How many calls the distance of the nodes allows.

Requests share calls to save CPU time. That costs them the wait for a call under way, and a hop between nodes, because
a shared call cannot go to the owner of each. Both are short while the nodes are near, but each is a whole round trip
on a slow network. So the client measures how far away the nodes are, and shares fewer calls if they are far.

A busy process shares calls at any distance: it lacks CPU time, and reads answers so late that all nodes seem far.
"""

from time import monotonic, process_time

from .._transport._http import MAX_IDLE

FAR_AWAY = 0.001  # seconds of a round trip from which on jobs get calls of their own
CALLS_PER_SECOND = 10_000  # bounds the CPU time for them
MAX_SINGLES = MAX_IDLE  # bounds their connections
OVERDUE_AFTER = 4  # round trips without an answer after which a node may hang
BUSY = 0.6  # of one core, which is all that Python uses
LOAD_INTERVAL = 0.1  # seconds


def singles_at(distance: float) -> int:
    """Return how many jobs may be under way in calls of their own at a distance in seconds."""
    return 0 if distance < FAR_AWAY else min(round(distance * CALLS_PER_SECOND), MAX_SINGLES)


class Load:
    """Tells whether this process has lately been short of CPU time."""

    def __init__(self) -> None:
        self._since = monotonic()
        self._used = process_time()
        self._is_high = False

    def is_high(self) -> bool:
        now = monotonic()
        if now - self._since >= LOAD_INTERVAL:
            used = process_time()
            self._is_high = used - self._used >= BUSY * (now - self._since)
            self._since = now
            self._used = used
        return self._is_high
