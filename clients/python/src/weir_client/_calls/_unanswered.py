"""Releases the takes of calls that got no answer. A node may have given them slots, whose holds are unknown."""

from collections.abc import Callable, Sequence

import orjson

from .._types import Decision
from ._queue import Job, Release
from ._waiting import PLACE_HOLD, release_of
from ._wire import DECIDE, QUEUE, Answer, place_of

Repeat = Callable[[Release], None]  # takes a release whose first try may be lost


class Unanswered:
    """All senders of a client share one. It releases nothing until an answer has shown a concurrency limit."""

    def __init__(self, repeat: Repeat) -> None:
        self._repeat = repeat
        self._has_seen_slots = False

    def note(self, batch: Sequence[Job]) -> None:
        """Look at the jobs of a call that has ended. This may start a thread, so the caller must hold no lock."""
        for job in batch:
            if not self._has_seen_slots and any(map(_shows_slots, job.answers)):
                self._has_seen_slots = True
            if self._has_seen_slots:
                for call_id, first_index in job.unanswered:
                    self._release(job, call_id, first_index)

    def _release(self, job: Job, call_id: str, first_index: int) -> None:
        path = DECIDE if job.path is QUEUE else job.path
        for index, request in enumerate(map(orjson.loads, job.bodies), first_index):
            if (request.get("action") or "take") == "take" and not request.get("place"):  # a Wait releases its place
                self._repeat(Release(path, release_of(request, f"{call_id}/{index}"), PLACE_HOLD, is_place=True))


def _shows_slots(answer: Answer) -> bool:
    return isinstance(answer, Decision) and bool(answer.hold or place_of(answer))
