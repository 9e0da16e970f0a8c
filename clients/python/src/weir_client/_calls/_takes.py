"""Finds the jobs behind a call of AsyncClient.decide, which an application may override, so that they can be undone."""

from collections.abc import Callable
from contextvars import ContextVar

from .._types import Decision
from ._queue import Job
from ._wire import place_of

Undo = Callable[[Job, Decision], None]


class Takes:
    """Collects the jobs that decide makes inside a `with` block, also in other tasks."""

    __slots__ = ("_is_open", "_jobs", "_token")

    def __enter__(self) -> Takes:
        self._jobs: list[tuple[Job, Undo]] = []
        self._is_open = True
        self._token = _current.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        self._is_open = False  # tasks that began in the block keep a copy of the context
        self._jobs.clear()
        try:  # noqa: SIM105 - every request passes here, and suppress is slower
            _current.reset(self._token)
        except ValueError:  # the garbage collector closes a coroutine in another context
            pass

    def undo(self) -> None:
        """Refund each take now, or when its answer arrives."""
        for job, undo in self._jobs:
            if not job.answers:
                job.undo = undo
            elif isinstance(answer := job.answers[0], Decision) and answer.refundable:
                undo(job, answer)


_current: ContextVar[Takes | None] = ContextVar("weir_client.takes", default=None)


def note_take(job: Job, undo: Undo) -> None:
    takes = _current.get()
    if takes and takes._is_open:
        if takes._jobs and _has_place(takes._jobs[-1][0]):
            takes._jobs.pop()  # it has spent nothing, and a long wait has many asks
        takes._jobs.append((job, undo))


def _has_place(job: Job) -> bool:
    return bool(job.answers and place_of(job.answers[0]))
