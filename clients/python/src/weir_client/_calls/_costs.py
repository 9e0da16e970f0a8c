"""Costs and limits that JSON would turn into null, which means the default."""

import math
from collections.abc import Iterator, Mapping
from typing import Any

from .._log import warn_once
from .._types import JSON
from ._wire import encode

_TOO_MUCH = 2**53 - 1  # more than any limit


def encode_request(request: JSON) -> bytes:
    body = encode(request)
    if b"null" not in body:
        return body
    finite = with_finite_costs(request)
    return body if finite is request else encode(finite)


def with_finite_costs(request: JSON) -> JSON:
    """Warn of NaN and infinity. In a take or peek, replace an infinite cost with one that no bucket admits."""
    if not any(isinstance(number, float) and not math.isfinite(number) for number in _numbers(request)):
        return request
    warn_once("a cost or limit is NaN or infinite; check how you compute it")
    if request.get("action") not in (None, "", "take", "peek"):
        return request  # such a charge would lock the caller out
    return _replace_infinity(request)


def _numbers(request: JSON) -> Iterator[object]:
    yield request.get("cost")
    for name in ("costs", "limits"):
        if isinstance(values := request.get(name), Mapping):
            yield from values.values()
    for check in request.get("checks") or ():
        if isinstance(check, Mapping):
            yield check.get("cost")


def _replace_infinity(request: JSON) -> JSON:
    def finite(cost: Any) -> Any:
        return _TOO_MUCH if cost == math.inf else cost

    copy = dict(request)
    if "cost" in copy:
        copy["cost"] = finite(copy["cost"])
    if isinstance(costs := copy.get("costs"), Mapping):
        copy["costs"] = {name: finite(cost) for name, cost in costs.items()}
    if checks := copy.get("checks"):
        copy["checks"] = [_replace_infinity(check) for check in checks]
    return copy
