"""Combines the option details with what the middleware itself knows of a request, so that no field is dropped."""

from typing import Any, cast

from .._types import Caller, Details

_TARGET_FIELDS = ("route", "buckets", "path", "method")


def chooses_target(details: Details | None) -> bool:
    """Report whether details name what counts, in place of the request's own path."""
    return details is not None and any(details.get(name) is not None for name in ("route", "buckets", "path"))


def with_details(own: dict[str, Any], details: Details) -> dict[str, Any]:
    """Add details to the request's own method and path. Raise ValueError if one of their fields has no effect."""
    given = {name: value for name, value in details.items() if value is not None or name not in _TARGET_FIELDS}
    if "route" not in given and "buckets" not in given:
        return own | given
    if len(given.keys() & _TARGET_FIELDS) > 1:
        raise ValueError("details: return only one of route, buckets and path, and no method beside route or buckets")
    return given


def merged_caller(of_details: Caller | None, of_option: Caller | None) -> Caller | None:
    """Return the fields of both callers. The option wins where it has a value."""
    if not of_details:
        return of_option
    present = {name: value for name, value in (of_option or {}).items() if value not in (None, "")}
    return cast(Caller, {**of_details, **present})
