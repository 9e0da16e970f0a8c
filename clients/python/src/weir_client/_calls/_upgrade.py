"""Notices that a cluster is too old for a request, so that the middleware and the storage can do without it."""

import math
from time import monotonic

from .._errors import RequestError

RETRY_INTERVAL = 10.0  # seconds
UNKNOWN = ("unknown member", "unknown field")  # the details with which nodes reject a field

_NEW_FIELDS = ("can_wait", "fixed", "rolling")


def needs_upgrade(error: RequestError) -> bool:
    """Report whether the node that answered, or another member, lacks can_wait, fixed or rolling."""
    if error.detail in UNKNOWN:
        return error.field.rpartition(".")[2] in _NEW_FIELDS
    return error.detail.endswith("upgrade it first")


class Feature:
    """Something that older nodes reject. After a rejection, callers leave it out for a while."""

    def __init__(self) -> None:
        self._rejected_at = -math.inf

    def is_worth_trying(self) -> bool:
        return not 0 <= monotonic() - self._rejected_at < RETRY_INTERVAL

    def postpone(self, error: RequestError) -> None:
        """Note that the cluster lacks the feature. Raise the error unless a request without it may succeed."""
        if needs_upgrade(error):
            self._rejected_at = monotonic()
        elif error.field != "can_wait":  # only the buckets of this request cannot wait together
            raise error
