"""Requests and answers. Their fields are those of the HTTP API, which docs/api.md explains."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, Required, TypedDict

from ._errors import RequestError

JSON = Mapping[str, Any]
Action = Literal["take", "peek", "charge", "refund", "reset", "renew", "release"]


class Caller(TypedDict, total=False):
    """The sender of a request. Without an account, its address counts."""

    account: str | int | None
    credential: str
    application: str | int | None
    bot: bool
    flags: Sequence[str]
    ip: str | None


class Details(TypedDict, total=False):
    """What the middleware's option details may return.

    A route, buckets or a percent-encoded path counts in place of the request's own path, and method replaces its
    method. The options caller, params and costs add to the fields of the same name.
    """

    route: str
    buckets: Sequence[str]
    method: str
    path: str
    caller: Caller
    params: Mapping[str, str | int]
    costs: Mapping[str, int]
    when: Sequence[str]
    email: str | None
    cost: int
    limits: Mapping[str, int]
    billing_day: int
    mode: Literal["all"]
    locale: str | None
    accept_language: str | None
    test: Mapping[str, int]


class Request(Details, total=False):
    """A request to the API. It has a route, or buckets, or a method and a percent-encoded path."""

    action: Action
    hold: str
    reserved_at: str
    can_wait: bool
    preflight: bool
    undo: Sequence[str]
    receipts: Sequence[str]


class AllowanceRequest(TypedDict, total=False):
    """A request about a limit inside a handler."""

    action: Literal["take", "peek", "succeed", "fail", "issue", "impose", "reset"]
    subject: Mapping[str, str | int]
    params: Mapping[str, str | int]
    delay: str
    locale: str | None
    accept_language: str | None
    test: Mapping[str, int]


class Check(TypedDict, total=False):
    """A limit that is not in the policy. It has one of window, period, fixed, rolling and hold."""

    key: Required[str | int]
    limit: Required[int]
    window: str
    burst: int
    wait: str
    pause: str
    block_for: str | Sequence[str]
    fixed: str
    ends_in: str
    rolling: str
    period: str
    zone: str
    starts: str | int
    hold: str
    cost: int
    group: str | int


class CheckOptions(TypedDict, total=False):
    """The fields that apply to all checks of a call."""

    action: Action
    mode: Literal["all", "each"]
    hold: str
    reserved_at: str


class Refundable(TypedDict, total=False):
    """A bucket to which a permit gives a request's units back after one of the statuses."""

    bucket: Required[str]
    statuses: Required[Sequence[str]]  # such as 404, 5xx or handler
    within: float  # seconds until the units have returned by themselves; a period has none
    receipt: Required[str]  # opaque; a refund repeats it in receipts


@dataclass(kw_only=True)
class Result:
    """The state of one bucket, true if it allows the request. Times are in seconds."""

    allowed: bool
    bucket: str = ""
    limit: int = 0
    remaining: int = 0
    retry_after: float = 0
    reset_after: float = 0
    used: int = 0  # not of windows
    debt: int = 0
    never: bool = False
    enforced: bool = True

    def __bool__(self) -> bool:
        return self.allowed


@dataclass(kw_only=True)
class Decision:
    """Weir's answer, true if the request may go ahead. Otherwise send its status, headers and body.

    An answer to checks has no response, and has its results in checks instead of buckets.
    """

    allowed: bool
    reason: str = ""
    status: int = 0
    headers: dict[str, str] = field(default_factory=dict)
    body: Any = None
    effects: Sequence[str] = ()
    buckets: Sequence[Result] = ()
    checks: Sequence[Result] = ()
    degraded: bool = False
    taken: bool = False
    away: bool = False  # no node answered, so when_away or fallback has decided
    error: RequestError | None = None  # only from decide_all; other methods raise it
    reserved_at: str = ""
    hold: str = ""
    hold_for: float = 0
    delay: float = 0  # seconds until the turn of a request that can wait
    refundable: Sequence[Refundable] = ()
    # Seconds to wait after a refusal or a peek at slow mode. It is 0 if weir names no time, as for a check with never.
    retry_after: float = 0
    # Only for a peek at slow mode:
    next_allowed_at: str | None = None
    can_bypass: bool = False

    def __bool__(self) -> bool:
        return self.allowed


class RefusedError(Exception):
    """acquire was refused. It is no WeirError, so that code which goes ahead after an outage does not catch it."""

    def __init__(self, decision: Decision) -> None:
        super().__init__(decision)
        self.decision = decision

    def __str__(self) -> str:
        wait = self.decision.retry_after
        return f"the request was refused; try again in {wait} seconds" if wait else "the request was refused"
