"""Reads the headers of gRPC, gRPC-Web and Connect. Several values of one header are joined by commas."""

import math
import re
from collections.abc import Callable

_CONTENT_TYPE = re.compile(r"(^|,)\s*application/(grpc|connect\+)", re.IGNORECASE)
_TIMEOUT = re.compile(r"([0-9]{1,10})([HMSmun])")
_SECONDS = {"H": 3600, "M": 60, "S": 1, "m": 1e-3, "u": 1e-6, "n": 1e-9}
_HEAD_START = 0.1  # seconds by which the clock of the caller or a framework may have started earlier


def fails_with_200(header: Callable[[str], str]) -> bool:
    return bool(_CONTENT_TYPE.search(header("content-type")))


def time_until_deadline(header: Callable[[str], str]) -> float:
    """Return the seconds after which the caller's own deadline may have passed."""
    timeout = math.inf
    for name, unit in ("grpc-timeout", ""), ("connect-timeout-ms", "m"):
        if text := header(name):
            timeout = min(timeout, _seconds(text + unit))
    return 0.9 * timeout - _HEAD_START  # a share alone is no margin, because the caller can choose a short timeout


def _seconds(text: str) -> float:
    """A malformed timeout is 0, because a framework may still make sense of it."""
    match = _TIMEOUT.fullmatch(text)
    return int(match[1]) * _SECONDS[match[2]] if match else 0
