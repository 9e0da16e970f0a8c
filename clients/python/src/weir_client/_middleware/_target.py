"""Chooses the path that counts, and notices requests that the router will only redirect. It does no I/O."""

from collections.abc import Sequence
from typing import NamedTuple

from .._calls._wire import Answer
from .._errors import RequestError
from .._types import Decision, Details, Request
from ._details import chooses_target
from ._paths import escape

REDIRECTS = (301, 302, 307, 308)

_UNLISTED = "/weir-client-unlisted"  # shows what the policy does with a path that it does not list


class Target(NamedTuple):
    """A request's path as the client wrote it, and as the application's router reads it."""

    written: bytes
    plain: bytes
    redirects: bool = False
    has_rule: bool = False  # Flask's router has matched it

    def under(self, details: Details | None) -> Target:
        """Return the target without its written path if details choose what counts, so that none replaces theirs."""
        return self._replace(written=self.plain) if chooses_target(details) else self


class Choice:
    """Decides how a request counts, from the answers to its peeks. Most requests need none.

    The plain path counts, unless the policy has a route of its own for the written one, such as /:lang/login.

    A request that the router will redirect is deferred if it is within its limits. It then counts only if it gets
    another answer after all, since a hook that checks passwords may run before the router.
    """

    def __init__(self, request: Request, target: Target, may_defer: bool) -> None:
        self._request = request
        self._may_defer = may_defer and target.redirects
        self.peeks: list[Request] = []
        if target.written != target.plain:
            paths = [request["path"], escape(target.written), _UNLISTED]
            self.peeks = [{**request, "path": path, "action": "peek"} for path in paths]
        elif self._may_defer:
            self.peeks = [{**request, "action": "peek"}]

    def conclude(self, answers: Sequence[Answer]) -> tuple[Request, bool]:
        """Return the request for weir, and whether it is deferred."""
        if not answers:
            return self._request, False
        request, answer = self._request, answers[0]
        if len(answers) > 1:
            plain, written, unlisted = map(_route_of, answers)
            if written not in (plain, unlisted, None):
                request = {**request, "path": self.peeks[1]["path"]}
                answer = answers[1]
        is_allowed = isinstance(answer, Decision) and answer.allowed
        return request, self._may_defer and is_allowed


def _route_of(answer: Answer) -> object:
    """Return what tells routes apart: their buckets, or the field that they lack. It is None if weir has failed."""
    if isinstance(answer, Decision):
        return [result.bucket for result in answer.buckets]
    return answer.field if isinstance(answer, RequestError) else None


def was_served(method: str, status: int) -> bool:
    """Report whether a handler has served a deferred request, so that the router is not what it seems."""
    return status < 300 and method != "OPTIONS"
