"""Runs the queue and does its I/O, for threads and for asyncio."""

import asyncio
import threading
from collections.abc import Coroutine, Sequence
from typing import Any

import orjson

from .._transport._async_pool import AsyncPool
from .._transport._http import Address, Response
from .._transport._pool import Exchange, Pool
from .._types import Decision
from ._background import Tests
from ._health import ClusterHealth
from ._nodes import LogError, Node, Nodes, Steps
from ._queue import Job, Queue, Release
from ._unanswered import Repeat, Unanswered
from ._waiting import AsyncWaits, Waits, release_of
from ._wire import DECIDE, QUEUE, place_of


class Sender:
    """Serves the threads of one process. One of the callers makes each call.

    If that caller is interrupted, as by gevent.Timeout or a signal, a thread finishes the call for the others.
    """

    def __init__(
        self,
        addresses: Sequence[Address],
        health: ClusterHealth,
        timeout: float,
        log_error: LogError,
        repeat: Repeat,
        unanswered: Unanswered,
    ) -> None:
        nodes = [Node(address.url, Pool(address), i, health.nodes[i]) for i, address in enumerate(addresses)]
        self._queue = Queue(Nodes(nodes, health, timeout, log_error))
        self._tests = Tests(addresses, health, timeout)
        self._repeat = repeat
        self._unanswered = unanswered
        self.waits = Waits()
        # It guards the queue and its nodes. With a plain Lock, gevent would switch greenlets inside wait and
        # notify_all while the lock is held, and could then interrupt others while they wait for it.
        self._lock = threading.RLock()
        self._changed = threading.Condition(self._lock)

    def send(self, job: Job) -> None:
        """Wait until the job has its answers."""
        try:
            with self._lock:
                if not (batch := self._await_turn(job)):
                    return
                steps = self._queue.call(batch)
                exchange = self._advance(batch, steps, None)
            self._carry(batch, steps, exchange, may_hand_over=True)
            self._tests.start()
        finally:
            if isinstance(job, Release) and job.may_be_lost():
                self._repeat(job)

    def send_all(self, jobs: Sequence[Job]) -> None:
        """Wait until all jobs have their answers. They share calls."""
        with self._lock:
            self._queue.waiting.update(dict.fromkeys(jobs))
        for job in jobs:
            self.send(job)

    def close(self) -> None:
        self.waits.stop()
        with self._lock:
            self._queue.nodes.close()

    def _await_turn(self, job: Job) -> Sequence[Job]:
        """Return the batch that this caller must send, or none if another caller has got the job's answers."""
        queue = self._queue
        try:
            queue.waiting[job] = None
            while not job.answers:
                if job not in queue.waiting:
                    self._changed.wait()
                elif delay := queue.delay():
                    self._changed.wait(delay)
                else:
                    return queue.begin(job)
            return ()
        finally:
            queue.waiting.pop(job, None)

    def _carry(
        self, batch: Sequence[Job], steps: Steps[Pool, None], exchange: Exchange | None, may_hand_over: bool
    ) -> None:
        """Do the I/O of a call, without the lock."""
        try:
            while exchange:
                try:
                    outcome: Response | OSError = exchange.finish()
                except OSError as error:
                    outcome = error
                with self._lock:
                    exchange = None  # if _advance raises, it has ended the call
                    exchange = self._advance(batch, steps, outcome)
        except BaseException:
            if exchange and not (may_hand_over and self._hand_over(batch, steps, exchange)):
                exchange.close()
                with self._lock:
                    self._end(batch, steps)
            raise
        self._unanswered.note(batch)

    def _hand_over(self, batch: Sequence[Job], steps: Steps[Pool, None], exchange: Exchange) -> bool:
        """Start a thread that ends with the call, within its timeout. Sending the call again could count it twice."""
        thread = threading.Thread(target=self._carry, args=(batch, steps, exchange, False), name="weir-call")
        thread.daemon = True
        try:
            thread.start()
        except RuntimeError:  # the process is ending, or has too many threads
            return False
        return True

    def _advance(
        self, batch: Sequence[Job], steps: Steps[Pool, None], outcome: Response | OSError | None
    ) -> Exchange | None:
        """Return the next try of a call, or end the call."""
        try:
            if isinstance(outcome, OSError):
                return Exchange(*steps.throw(outcome))
            return Exchange(*(steps.send(outcome) if outcome else next(steps)))
        except StopIteration:
            self._end(batch, steps)
            return None
        except BaseException:
            self._end(batch, steps)
            raise

    def _end(self, batch: Sequence[Job], steps: Steps[Pool, None]) -> None:
        steps.close()
        self._queue.end(batch)
        if len(batch) > 1 or self._queue.waiting:  # otherwise nobody waits
            self._changed.notify_all()


class AsyncSender:
    """Serves one event loop. Each call is a task, so a cancelled caller does not affect the others."""

    def __init__(
        self,
        addresses: Sequence[Address],
        health: ClusterHealth,
        timeout: float,
        log_error: LogError,
        repeat: Repeat,
        unanswered: Unanswered,
    ) -> None:
        nodes = [Node(each.url, AsyncPool(each, self.spawn), i, health.nodes[i]) for i, each in enumerate(addresses)]
        self._queue = Queue(Nodes(nodes, health, timeout, log_error))
        self._tests = Tests(addresses, health, timeout)
        self._repeat = repeat
        self._unanswered = unanswered
        self.waits = AsyncWaits()
        self._loop = asyncio.get_running_loop()
        self._futures: dict[Job, asyncio.Future[None]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._timer: asyncio.Handle | None = None

    async def send(self, job: Job) -> None:
        """Wait until the job has its answers."""
        future = self._futures[job] = self._loop.create_future()
        if not self._queue.waiting:
            self._loop.call_soon(self._start)  # not now, so that jobs of the same moment share a call
        self._queue.waiting[job] = None
        try:
            await future
        except asyncio.CancelledError:
            if not job.outlives_caller():
                self._queue.waiting.pop(job, None)
            self._release(job)
            raise
        finally:
            del self._futures[job]
            if isinstance(job, Release) and job.may_be_lost():
                self._repeat(job)

    def spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start a task that aclose waits for."""
        task = self._loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def aclose(self) -> None:
        await self.waits.stop()
        self._start()
        while self._tasks:
            await asyncio.wait(self._tasks)
            self._start()
        self._queue.nodes.close()

    def _start(self) -> None:
        if self._timer:
            self._timer.cancel()
        while self._queue.waiting:
            if delay := self._queue.delay():
                self._timer = self._loop.call_later(delay, self._start)
                return
            self.spawn(self._call(self._queue.begin(next(iter(self._queue.waiting)))))

    async def _call(self, batch: Sequence[Job]) -> None:
        steps = self._queue.call(batch)
        try:
            step = next(steps)
            while True:
                try:
                    response = await AsyncPool.post(*step)
                except OSError as error:
                    step = steps.throw(error)
                else:
                    step = steps.send(response)
        except StopIteration:
            self._unanswered.note(batch)
            self._tests.start()
        finally:
            steps.close()
            self._queue.end(batch)
            for job in batch:
                if not (future := self._futures.get(job)):
                    self._release(job)
                elif not future.done():
                    future.set_result(None)
            if self._queue.waiting:
                self._loop.call_soon(self._start)

    def _release(self, job: Job) -> None:
        """Give back what a job has taken, if its answers have arrived. Its caller was cancelled."""
        for body, answer in zip(job.bodies, job.answers, strict=False):
            if not isinstance(answer, Decision):
                continue
            if answer.refundable and job.undo:
                job.undo(job, answer)
            if hold := answer.hold or place_of(answer):
                path = DECIDE if job.path is QUEUE else job.path
                self.spawn(self.send(Release(path, release_of(orjson.loads(body), hold), answer.hold_for)))
