"""What the middleware knows about a request that may wait for a slot."""

from collections.abc import Callable, Collection

from .._calls._waiter import Waiter
from .._types import Decision
from ._outcome import BaseOutcome


class Visitor(Waiter):
    def __init__(self, outcome: BaseOutcome) -> None:
        super().__init__()
        self._outcome = outcome

    def deadline(self) -> float:
        return self._outcome.deadline()

    def held_buckets(self) -> Collection[str]:
        decisions = (permit.decision for permit in self._outcome.outer if permit._request)
        return {result.bucket for decision in decisions if decision.hold for result in decision.buckets}

    def has_left(self) -> bool:
        return self._outcome._has_left()

    def stalls_others(self) -> bool:
        return self._outcome.stalls_others

    def watch(self, wake: Callable[[], None]) -> None:
        self._outcome.watch(wake)


def abandoned() -> Decision:
    """Return the refusal of a request whose visitor has left while it waited for a slot. Only logs show it."""
    return Decision(allowed=False, status=499, body={"code": "CANCELLED", "message": "The client has left."})
