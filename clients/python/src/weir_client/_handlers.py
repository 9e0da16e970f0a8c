"""Gives a handler the permits of its request, whether or not handler and middleware are both async."""

from collections.abc import Mapping, Sequence
from concurrent.futures import wait
from typing import Any

from ._forms import PERMITS
from ._middleware import warn_once
from ._opaque import attached
from ._permit import BasePermit, any_refunded, running_loop
from ._types import Decision


class HandlerPermit:
    """Stands for the permit of each middleware that has seen a request. The middleware finishes them."""

    def __init__(self, permits: Sequence[BasePermit]) -> None:
        self._permits = permits

    @property
    def decision(self) -> Decision:
        """The decision of the innermost limit. It has no buckets if the request is not counted."""
        decisions = (permit.decision for permit in reversed(self._permits) if hasattr(permit, "decision"))
        return next(decisions, Decision(allowed=True))

    def refund(self, bucket: str, /, *buckets: str) -> Any:
        """Like Permit.refund. In an event loop, await the result. It gives nothing once the visitor has left."""
        if not self._permits:
            warn_once("permit_of: no middleware of weir has seen this request, so refund does nothing; add one")
        may_block = running_loop() is None
        calls = [call for permit in self._permits for call in permit._begin_refund((bucket, *buckets), may_block)]
        if not may_block:
            return any_refunded(calls)
        # A refund makes at most two calls. It takes longer only if the middleware's event loop is blocked.
        done, _ = wait(calls, sum(3 * permit._client._timeout for permit in self._permits))
        return any(call.result() for call in done)


def permit_of(request: object) -> HandlerPermit:
    """Return the permit of a framework's request or WebSocket, a WSGI environ, or an ASGI scope."""
    places = [getattr(request, name, None) for name in ("scope", "environ", "env", "META")]
    permits: list[BasePermit] = []
    for place in (*places, request):
        if isinstance(place, Mapping):
            permits += attached(place.get("asgi.scope", {}), PERMITS, ())  # a2wsgi runs a WSGI application under ASGI
            permits += attached(place, PERMITS, ())
    return HandlerPermit(list(dict.fromkeys(permits)))
