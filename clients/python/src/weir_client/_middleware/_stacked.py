"""Notices that two middlewares count one request.

Both count, because a handler may dispatch the parts of a batch with its own environ or scope, and those look alike.
"""

from collections.abc import Sequence

from .._permit import BasePermit
from .._types import Decision, Request

_CALLER_KEYS = ("account", "credential", "application", "ip")
_MAX_OUTER = 8  # how many of the latest permits are compared; a batch may have thousands


def repeated_bucket(outer: Sequence[BasePermit], request: Request, decision: Decision) -> str | None:
    """Return a bucket in which an outer middleware has counted the same path and caller."""
    for permit in outer[-_MAX_OUTER:]:
        if not permit._request or not _is_repeat(permit._request, request):
            continue
        counted = {result.bucket for result in permit.decision.buckets}
        for result in reversed(decision.buckets):  # global is the first
            if result.bucket in counted:
                return result.bucket
    return None


def _is_repeat(outer: Request, inner: Request) -> bool:
    if not _has_same_target(outer, inner):
        return False
    if any(outer["caller"].get(name) != inner["caller"].get(name) for name in _CALLER_KEYS):
        return False
    if outer.get("email") != inner.get("email"):
        return False
    params = inner.get("params", {})  # weir may have read a missing one from the path
    return all(params.get(name, value) == value for name, value in outer.get("params", {}).items())


def _has_same_target(outer: Request, inner: Request) -> bool:
    if "path" in outer and "path" in inner:
        return outer["path"].endswith(inner["path"])  # the inner one may lack a prefix
    return all(outer.get(name) == inner.get(name) for name in ("route", "buckets"))
