"""A request that waits for a slot keeps its place in the node's queue by asking again.

Wait has the rules, without I/O, so that both clients share them. All asks happen inside one call of decide, so an
application that overrides this method sees one request and its final answer.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Collection, Generator
from contextlib import closing
from time import monotonic

import orjson

from .._errors import AwayError
from .._types import JSON, Decision
from ._queue import Job, Release
from ._reserve import with_hold
from ._waiter import Waiter
from ._wire import DECIDE, QUEUE, mark_repeated, place_of, without_place

# A waiter goes on asking for so many seconds while no node answers. Otherwise one lost call would let the queue in.
PATIENCE = 3.0
OUTAGE_PAUSE = 0.25  # seconds between two asks while no node answers
# The release of a place is repeated for so many seconds. An answer with a place does not tell the bucket's hold.
PLACE_HOLD = 300.0

# Steps yield a job to send, or the seconds to sleep.
type Steps[T] = Generator[Job | float, None, T]


class Wait:
    """The wait of one request, from an answer with a place to the final answer."""

    final: Job  # it has the final answer once the steps have ended

    def __init__(self, first: Job, waiter: Waiter, max_waiting: Callable[[], int]) -> None:
        """max_waiting returns the client's bound, which becomes 0 when the client stops or closes."""
        self.waiter = waiter
        self._max_waiting = max_waiting
        self._request: JSON = orjson.loads(first.bodies[0])  # a copy, because the application may change its objects
        self._began = waiter.asked_at
        self._latest = first  # the latest job whose answer has a place
        self._place = place_of(first.answers[0])
        self._unanswered_since: float | None = None  # when the first ask began that has failed since that answer
        self._is_at_node = True  # whether a node may still keep the place, or a slot that an unanswered ask has taken
        self._may_hide_slot = False  # whether an ask may have taken a slot of which the client has not learnt

    def steps(self, waits: set[Wait]) -> Generator[Job | float]:
        """Set the final answer. waits has the requests that count in max_waiting."""
        self.waiter.has_waited = True
        try:
            if self.waiter.max_waiting == 0 or (yield from self._may_wait_in(self.waiter.held_buckets())):
                self.final = yield from self._try_last()
            else:
                self.final = yield from self._wait(waits)
        finally:
            waits.discard(self)
        if self._is_at_node:
            yield self.release()

    def release(self) -> Job:
        """Return the job that releases the place, with any slot that an unanswered ask has taken."""
        hold_for = PLACE_HOLD if self._may_hide_slot else 0  # a mere place lapses by itself
        return Release(DECIDE, release_of(self._request, self._place), hold_for, is_place=True)

    def _wait(self, waits: set[Wait]) -> Steps[Job]:
        deadline = self.waiter.deadline()
        pause = _pause_of(self._latest)
        while monotonic() + pause < deadline and not self._has_ended():
            yield pause
            if self._has_ended():
                break
            is_patient = self._unanswered_since is None or monotonic() - self._unanswered_since < PATIENCE
            job = Job(QUEUE, self._with_place())
            if not is_patient:
                job.include_hung_nodes()
            yield from self._ask(job)
            if place_of(job.answers[0]):
                self._latest = job
                self._place = place_of(job.answers[0])
                pause = _pause_of(job)
                self._unanswered_since = None
            elif isinstance(job.answers[0], AwayError) and is_patient:
                pause = OUTAGE_PAUSE
            else:
                return job
            if self not in waits and not self._enter(waits):
                break
        return self._give_up() if self.waiter.has_left() else (yield from self._try_last())

    def _enter(self, waits: set[Wait]) -> bool:
        """Count the request in max_waiting, unless too many wait.

        This follows the second ask, because only that puts a request into the queue. Otherwise a burst from one caller
        would shut the others out, although its queue is about to refuse most of it.
        """
        waits.add(self)  # before the count, so that two threads cannot take the last vacancy
        if len(waits) > min(self._max_waiting(), self.waiter.max_waiting):
            waits.remove(self)
        return self in waits

    def _has_ended(self) -> bool:
        return self._max_waiting() == 0 or self.waiter.has_left() or self.waiter.stalls_others()

    def _may_wait_in(self, buckets: Collection[str]) -> Steps[bool]:
        """Report whether the bucket that is full may be one of these. An answer with a place does not name it."""
        if not buckets:
            return False
        yield (peek := Job(DECIDE, {**self._request, "action": "peek", "can_wait": False}))
        if not isinstance(answer := peek.answers[0], Decision):
            return True
        return any(result.bucket in buckets for result in answer.buckets if not result.allowed)

    def _try_last(self) -> Steps[Job]:
        """Ask for a final answer. Without an answer the request stays refused, so that no waiter is let in."""
        request = self._with_place()
        del request["can_wait"]
        job = Job(DECIDE, request)
        yield from self._ask(job)
        return self._give_up() if isinstance(job.answers[0], AwayError) else job

    def _give_up(self) -> Job:
        """Make the latest refusal the final one."""
        refusal = vars(self._latest.answers[0])
        del refusal["place"]
        refusal.pop("ask_in", None)
        if self._unanswered_since is not None:
            refusal["degraded"] = True
        return self._latest

    def _ask(self, job: Job) -> Steps[None]:
        self.waiter.asked_at = monotonic()
        had_doubt, self._may_hide_slot = self._may_hide_slot, True  # the caller may be interrupted during the ask
        yield job
        self._may_hide_slot = had_doubt or job.may_be_lost()
        if _ends_wait(job):
            self._is_at_node = False
        if self._unanswered_since is None:
            if isinstance(job.answers[0], AwayError):
                self._unanswered_since = self.waiter.asked_at
        elif not place_of(job.answers[0]):
            mark_repeated(job.path, job.bodies, job.answers)

    def _with_place(self) -> dict[str, object]:
        return {**self._request, "place": self._place, "waited": round(monotonic() - self._began, 3)}


class Waits:
    """The waits of one process's threads."""

    def __init__(self) -> None:
        self.stops = 0  # a request has its last try if this has changed since its first ask
        self._all: set[Wait] = set()

    def stop(self) -> None:
        """Make the next ask of each waiter its last try. It takes no lock, so a signal handler may call it."""
        self.stops += 1

    def run(self, wait: Wait, send: Callable[[Job], None]) -> Job:
        """Return the job that has the final answer."""
        try:
            with closing(wait.steps(self._all)) as steps:
                for step in steps:
                    if isinstance(step, Job):
                        send(step)
                    else:
                        time.sleep(step)
        except BaseException:  # such as KeyboardInterrupt or gevent.Timeout
            send(wait.release())
            raise
        return wait.final


class AsyncWaits:
    """The waits of one event loop."""

    def __init__(self) -> None:
        self.stops = 0  # a request has its last try if this has changed since its first ask
        self._all: set[Wait] = set()
        self._wakers: dict[asyncio.Future[None], Callable[[], None]] = {}  # by the future that ends with each wait

    async def stop(self) -> None:
        """Give each waiter its last try now, and wait for the answers."""
        self.stops += 1
        for wake in self._wakers.values():
            wake()
        if self._wakers:
            await asyncio.wait(list(self._wakers))

    async def run(self, wait: Wait, send: Callable[[Job], Awaitable[None]]) -> Job:
        """Return the job that has the final answer. If the task is cancelled, the caller must release the place."""
        loop = asyncio.get_running_loop()
        woken: asyncio.Future[None] = loop.create_future()
        ended: asyncio.Future[None] = loop.create_future()

        def wake() -> None:
            if not woken.done():
                woken.set_result(None)

        self._wakers[ended] = wake
        try:
            with closing(wait.steps(self._all)) as steps:
                for step in steps:
                    if isinstance(step, Job):
                        await send(step)
                    else:
                        wait.waiter.watch(wake)
                        await asyncio.wait([woken], timeout=step)
        finally:
            del self._wakers[ended]
            if not loop.is_closed():  # the garbage collector may close this coroutine later
                ended.set_result(None)
        return wait.final


def release_of(take: JSON, hold: str) -> JSON:
    """Return the request that releases a take's slots or its place."""
    return with_hold(without_place(take), "release", Decision(allowed=True, hold=hold))


def _pause_of(job: Job) -> float:
    return getattr(job.answers[0], "ask_in", 0)


def _ends_wait(job: Job) -> bool:
    """Report whether the node has given the request a slot, or has removed its place."""
    answer = job.answers[0]
    if not isinstance(answer, Decision) or place_of(answer):
        return False
    has_reached_queue = not answer.degraded
    return has_reached_queue or bool(answer.hold)
