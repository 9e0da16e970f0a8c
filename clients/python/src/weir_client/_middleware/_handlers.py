"""Gives a handler the permits of its request, whether or not handler and middleware are both async."""

import asyncio
from collections.abc import Mapping, Sequence
from concurrent.futures import Future, wait
from typing import Any

from .._log import warn_once
from .._permit import BasePermit, any_refunded, begin_refunds, running_loop
from .._types import Decision
from ._forms import PERMITS
from ._opaque import attached


class HandlerPermit:
    """Stands for the permit of each middleware that has seen a request. The middleware finishes them."""

    def __init__(self, permits: Sequence[BasePermit]) -> None:
        self._permits = permits

    @property
    def decision(self) -> Decision:
        """The decision of the innermost limit. It has no buckets if the request is not counted."""
        return next((permit.decision for permit in reversed(self._counted())), Decision(allowed=True))

    def refund(self, bucket: str, /, *buckets: str) -> Any:
        """Like Permit.refund. In an event loop, await the result. It gives nothing once the visitor has left."""
        self._warn_if_unseen("refund")
        may_block = running_loop() is None
        calls = begin_refunds(self._counted(), (bucket, *buckets), may_block)
        if not may_block:
            return any_refunded(calls)
        # A refund makes at most two calls. It takes longer only if the middleware's event loop is blocked.
        done, _ = wait(calls, sum(3 * permit._client._timeout for permit in self._permits))
        return any(call.result() for call in done)

    def finish(self, status: int) -> Any:
        """Like Permit.finish, for an outcome that the response does not show. In an event loop, await the result."""
        self._warn_if_unseen("finish")
        may_block = running_loop() is None
        ends = []
        for permit in self._counted():
            has_slots = permit._held and permit.decision.hold
            if not permit._refunds and not has_slots:
                continue  # it has nothing to end
            permit._apply(status, may_block, permit._is_interrupted())
            permit._close()
            ends.append(permit._begin_finish(may_block))
        if not may_block:
            return _await_all(ends)
        wait(ends, sum(4 * permit._client._timeout for permit in self._permits))  # as in refund, and the release
        return None

    def _counted(self) -> list[BasePermit]:
        return [permit for permit in self._permits if hasattr(permit, "decision")]

    def _warn_if_unseen(self, method: str) -> None:
        if not self._permits:
            warn_once(f"permit_of: no middleware of weir has seen this request, so {method} does nothing; add one")


async def _await_all(ends: Sequence[Future[None]]) -> None:
    for end in ends:
        await asyncio.shield(asyncio.wrap_future(end))


def permit_of(request: object) -> HandlerPermit:
    """Return the permit of a framework's request or WebSocket, a WSGI environ, or an ASGI scope."""
    places = [getattr(request, name, None) for name in ("scope", "environ", "env", "META")]
    permits: list[BasePermit] = []
    for place in (*places, request):
        if isinstance(place, Mapping):
            permits += attached(place.get("asgi.scope", {}), PERMITS, ())  # a2wsgi runs a WSGI application under ASGI
            permits += attached(place, PERMITS, ())
    return HandlerPermit(list(dict.fromkeys(permits)))
