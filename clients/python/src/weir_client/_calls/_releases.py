"""Repeats releases in the background.

A lost release would leave its slots occupied, and a shared limit has only a few. So the client repeats a release until
a holder has answered it. That is safe, because a release frees only the slots of its own take.

One thread sends all releases that are due, and ends with the last one. It has connections of its own, because the
caller's event loop may end with the request.
"""

import contextvars
import threading
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass
from time import monotonic

from .._types import JSON
from ._queue import Job, Release
from ._sender import Sender

FIRST_PAUSE = 1.0  # seconds before the first repetition; each further pause is twice as long, up to the longest
LONGEST_PAUSE = 4.0
ROUND_GAP = 0.25  # the fewest seconds between two rounds, so that releases share calls
MAX_REPEATED = 1000  # releases at a time; the slots of further ones expire
# Places and unanswered takes leave half of that to slots, because an outage brings many, and few of them hide a slot.
MAX_FOR_PLACE = MAX_REPEATED // 2


@dataclass(slots=True, eq=False)
class _Repetition:
    path: str
    request: JSON
    expires_at: float
    due_at: float
    pause: float = FIRST_PAUSE


class Releases:
    """The repeated releases of one process. A forked child leaves those of its parent to the parent."""

    def __init__(self, new_sender: Callable[[], Sender]) -> None:
        self._new_sender = new_sender
        # Its lock guards the other fields. It is reentrant, because a signal handler may close the client.
        self._changed = threading.Condition()
        self._repetitions: set[_Repetition] = set()
        self._has_thread = False

    def add(self, release: Release) -> None:
        """Begin the repetitions of a release whose first try may be lost, unless too many have some."""
        now = monotonic()
        most = MAX_FOR_PLACE if release.is_place else MAX_REPEATED
        with self._changed:
            if release.hold_for <= FIRST_PAUSE or len(self._repetitions) >= most:
                return
            self._repetitions.add(
                _Repetition(release.path, release.requests[0], now + release.hold_for, now + FIRST_PAUSE)
            )
            self._changed.notify()
            had_thread, self._has_thread = self._has_thread, True
        if not had_thread:
            contextvars.Context().run(self._spawn)  # tracers pass the current context on to new threads

    def stop(self) -> None:
        """Give up all repetitions so far."""
        with self._changed:
            self._repetitions.clear()
            self._changed.notify()

    def _spawn(self) -> None:
        try:
            threading.Thread(target=self._run, name="weir-release", daemon=True).start()
        except RuntimeError:  # the process is ending, or has too many threads; the next release tries again
            self._has_thread = False

    def _run(self) -> None:
        with closing(self._new_sender()) as sender:
            next_round = monotonic()
            while due := self._await_due(next_round):
                jobs = [Job(repetition.path, repetition.request) for repetition in due]
                with suppress(Exception):  # no caller could handle it, and a job without an answer counts as lost
                    sender.send_all(jobs)
                for repetition, job in zip(due, jobs, strict=True):
                    self._conclude(repetition, job)
                next_round = monotonic() + ROUND_GAP

    def _await_due(self, next_round: float) -> list[_Repetition]:
        """Return the releases that are due, no earlier than next_round. If none is left, the thread must end."""
        with self._changed:
            while repetitions := list(self._repetitions):
                now = monotonic()
                at = max(next_round, min(repetition.due_at for repetition in repetitions))
                if at <= now:
                    return [repetition for repetition in repetitions if repetition.due_at <= now]
                self._changed.wait(at - now)
            self._has_thread = False
            return []

    def _conclude(self, repetition: _Repetition, job: Job) -> None:
        with self._changed:
            repetition.pause = min(2 * repetition.pause, LONGEST_PAUSE)
            repetition.due_at = monotonic() + repetition.pause
            if not job.may_be_lost() or repetition.due_at >= repetition.expires_at:
                self._repetitions.discard(repetition)
