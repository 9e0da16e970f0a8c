"""Tells a permit what the middleware sees of its request, and warns of wrong counts."""

import abc
import sys
from collections.abc import Callable, MutableMapping
from time import monotonic
from typing import Any

from .._base import BaseClient
from .._errors import RequestError, lacks_route_or_value
from .._log import warn_once
from .._permit import BasePermit
from .._permit._refunds import Refunds
from .._types import Decision, Request
from . import recover
from ._forms import EXCUSED, EXPLAINED, PERMITS
from ._grpc import fails_with_200, time_until_deadline
from ._opaque import attach, attached
from ._stacked import repeated_bucket

_SUSPICIOUS_REQUESTS = 2
_FORMS_FOR_ACCOUNTS = ("weir_client.fastapi", "weir_client.rest_framework")


def _has_form_for_accounts() -> bool:
    return any(name in sys.modules for name in _FORMS_FOR_ACCOUNTS)


class LoginWatch:
    """Warns if an application wants accounts, but requests with a login keep succeeding while they count by address."""

    def __init__(self, has_caller: bool, remedy: str) -> None:
        self._has_caller = has_caller
        self._remedy = remedy
        self._missed = 0

    def note_missed_login(self, remedy: str | None) -> None:
        if self._has_caller or _has_form_for_accounts():
            self._missed += 1
        if self._missed >= _SUSPICIOUS_REQUESTS:
            remedy = remedy or self._remedy
            warn_once(f"requests with a login succeed but count by address, so users share a count; {remedy}")


class BaseOutcome(abc.ABC):
    """Learns of a request's take, and then of its status."""

    _excused: RequestError | None = None  # weir's rejection of a request for which the application has no route
    is_anonymous = False
    remedy: str | None = None  # replaces that of LoginWatch
    stalls_others = False  # whether the request's unread body may block the other requests of its connection

    def __init__(
        self,
        client: BaseClient[Any],
        permit: BasePermit,
        logins: LoginWatch,
        meta: MutableMapping[str, Any],
        lacks_route: Callable[[], bool],
    ) -> None:
        self._client = client
        self.permit = permit
        self.meta = meta  # the environ, the scope or Django's META
        self._lacks_route = lacks_route
        self._logins = logins
        self._began = monotonic()
        self.outer: tuple[BasePermit, ...] = attached(meta, PERMITS, ())
        attach(meta, PERMITS, (*self.outer, permit))

    def note_take(self, request: Request, decision: Decision, asked_at: float) -> None:
        self.is_anonymous = request["caller"].get("account") in (None, "")
        self.permit.decision = decision
        self.permit._request = request
        if self.outer and (bucket := repeated_bucket(self.outer, request, decision)):
            fault = f"a request has passed weir's middleware twice, and counts twice in the bucket {bucket!r}"
            warn_once(f"{fault}; keep only the outer one")
        if decision.refundable:
            refunds = Refunds(request, decision, asked_at, self._has_left)
            refunds.fails_with_200 = fails_with_200(self._header)
            refunds.deadline = self.deadline()
            self.permit._open(refunds)

    def deadline(self) -> float:
        """Return when the visitor's own deadline may have passed."""
        return self._began + time_until_deadline(self._header)

    def watch(self, wake: Callable[[], None]) -> None:  # noqa: B027 - WSGI has no event for a disconnect
        """Call wake when the visitor of a request that waits for a slot leaves."""

    def note_override(self, method: str | None) -> None:
        """Warn of a method that has changed since the take, unless an inner limit has counted it."""
        counted = {permit._request.get("method") for permit in attached(self.meta, PERMITS, ()) if permit._request}
        # Routers may serve HEAD as GET. A request without a method has its route or buckets from details.
        if counted.isdisjoint((method, "HEAD", None)):
            warn_once(
                "a request's method has changed after the limit, so its route's limit may be evaded; "
                "run middleware that changes the method or path before weir's"
            )

    def recover(self, error: RequestError, request: Request, preflight: bool) -> Decision:
        """Return the decision for a request that weir has rejected, or raise the error."""
        # A dependency or throttle supplies values only on its routes, so other requests must lack them.
        is_excusable = lacks_route_or_value(error) if _has_form_for_accounts() else error.field == "route"
        if is_excusable and not preflight:
            if self._lacks_route():
                self._excused = error
                if error.field != "route":  # no limit applies to a route that the policy lacks
                    self.meta[EXCUSED] = str(error)
                return Decision(allowed=True)
            self._client._log_rejection(error)
        return recover(error, request, preflight)

    def settle(self, status: int) -> None:
        """Apply the status that the response is sent with."""
        if 200 <= status < 300:
            self._note_success()
        if self.permit._refunds:
            self.permit._apply(status)

    def _note_success(self) -> None:
        if error := self._excused:
            no_route = 'the policy lacks its route; add it, or "*"'
            cause = no_route if error.field == "route" else f"weir rejected it: {error}"
            self._client._error("route", f"a request was served uncounted, as {cause}")
        elif self.is_anonymous and self._has_login() and EXPLAINED not in self.meta:
            self._logins.note_missed_login(self.remedy)

    @abc.abstractmethod
    def _header(self, name: str) -> str:
        """Return the values of a request's header, whose name is in lower case."""

    @abc.abstractmethod
    def _has_left(self) -> bool:
        """Report whether the visitor is known to have disconnected."""

    @abc.abstractmethod
    def _has_login(self) -> bool:
        """Report whether the request seems to have credentials."""
