"""Tells decide that a request may wait for a slot. It passes through a context, since applications override decide."""

import math
from collections.abc import Callable, Collection
from contextvars import ContextVar
from time import monotonic
from typing import Self

from .._types import Request


class Waiter:
    """The caller's side of a request. Inside a `with` block on it, a take with can_wait may wait for a slot.

    This class serves acquire. The middleware overrides the methods with what it knows about its visitor.
    """

    max_waiting: float = math.inf  # it waits only if the client has fewer waiters than this
    has_waited = False  # whether a node has told the request to wait

    def __init__(self) -> None:
        self.asked_at = monotonic()  # when the latest ask began; the request's units were spent no earlier

    def __enter__(self) -> Self:
        self._is_open = True
        self._token = _current.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        self._is_open = False  # tasks that began in the block keep a copy of the context
        try:  # noqa: SIM105 - every request passes here, and suppress is slower
            _current.reset(self._token)
        except ValueError:  # the garbage collector closes a coroutine in another context
            pass

    def deadline(self) -> float:
        """Return the time by which the request needs its final answer."""
        return math.inf

    def held_buckets(self) -> Collection[str]:
        """Return the buckets in which the request may already hold a slot, because it has passed an earlier limit."""
        return ()

    def has_left(self) -> bool:
        return False

    def stalls_others(self) -> bool:
        """Report whether the request's unread body may block its connection, so that it needs its last try now."""
        return False

    def watch(self, wake: Callable[[], None]) -> None:
        """Call wake when the visitor leaves, or the request begins to stall others. Only AsyncClient uses this."""


_current: ContextVar[Waiter | None] = ContextVar("weir_client.waiter", default=None)


def waiter_of(request: Request) -> Waiter | None:
    """Return the waiter of a request that may wait for a slot."""
    waiter = _current.get()
    if waiter is None or not waiter._is_open:
        return None
    return waiter if request.get("can_wait") else None


def check_max_waiting(count: object) -> None:
    if not isinstance(count, int) or count < 0:
        raise ValueError(f"max_waiting: {count!r} is not a whole number, 0 or more")
