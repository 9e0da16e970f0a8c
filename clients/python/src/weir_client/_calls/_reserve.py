"""The requests that follow a take: settling, renewing and releasing."""

import threading
from collections.abc import Mapping, Sequence

import orjson

from .._types import JSON, Check, Decision, Request
from ._costs import encode_request
from ._wire import CHECK, DECIDE, units

Costs = int | Mapping[str, int]


def snapshot(request: Request | Sequence[Check]) -> tuple[str, JSON]:
    """Return the path and a copy of the body, because the caller may change its request before it settles."""
    if isinstance(request, Mapping):
        return DECIDE, orjson.loads(encode_request(request))
    return CHECK, orjson.loads(encode_request({"checks": list(request)}))


def with_hold(request: JSON, action: str, decision: Decision) -> JSON:
    """Return the request that renews or releases the slots of a decision."""
    return {**_without_costs(request), "action": action, "hold": decision.hold}


def _without_costs(request: JSON) -> JSON:
    return {name: value for name, value in request.items() if name not in ("cost", "costs", "mode")}


def _is_estimated(check: JSON) -> bool:
    return check.get("cost") is None and not check.get("hold")


class Estimate:
    """A request whose costs are known only afterwards."""

    def __init__(self, request: Request | Sequence[Check], estimate: Costs) -> None:
        self.path, self.request = snapshot(request)
        self._named = isinstance(estimate, Mapping)
        if self._named and self.path == CHECK:
            raise TypeError("estimate: checks have a single cost")
        # Even a bucket in debt allows a cost of 0.
        self._costs = {name: cost or 1 for name, cost in self._by_name("estimate", estimate).items()}
        self._settled = threading.Lock()  # acquired once, and never released

    def take(self) -> JSON:
        request = {**self.request, "action": "take", "mode": "all"}
        if self.path == CHECK:
            return request | {"checks": [c | self._costs if _is_estimated(c) else c for c in request["checks"]]}
        return request | ({"costs": (request.get("costs") or {}) | self._costs} if self._named else self._costs)

    def settle(self, decision: Decision, used: Costs) -> list[JSON] | None:
        """Return the charge and refund to send, or None if the take was refused or is settled already."""
        actual = self._by_name("used", used)
        if unknown := actual.keys() - self._costs.keys():
            raise ValueError(f"used.{min(unknown)}: has no estimate; reserve 0 if it is unknown")
        if not decision.allowed or not self._settled.acquire(blocking=False):
            return None
        changes: dict[str, dict[str, int]] = {"charge": {}, "refund": {}}
        for name, estimate in self._costs.items():
            excess = actual.get(name, estimate) - (0 if decision.away else estimate)
            if excess > 0:
                changes["charge"][name] = excess
            elif excess < 0 and (decision.taken or not decision.degraded):
                changes["refund"][name] = -excess
        period = {"reserved_at": decision.reserved_at} if decision.reserved_at else {}
        return [
            {**request, **period, "action": action}
            for action, costs in changes.items()
            if costs and (request := self._with_only(costs))
        ]

    def _with_only(self, costs: dict[str, int]) -> JSON | None:
        if self.path == CHECK:
            checks = [check | costs for check in self.request["checks"] if _is_estimated(check)]
            return {"checks": checks} if checks else None
        request = _without_costs(self.request)
        return {**request, "costs": costs} if self._named else {**request, **costs}

    def _by_name(self, what: str, costs: Costs) -> dict[str, int]:
        if not self._named:
            return {"cost": units(what, costs)}
        if not isinstance(costs, Mapping):
            raise ValueError(f"{what}: must be a mapping of costs, like the estimate")
        return {name: units(f"{what}.{name}", cost) for name, cost in costs.items()}
