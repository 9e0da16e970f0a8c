"""The requests with which both clients wait for a turn and pause."""

import re
from collections.abc import Mapping, Sequence

from .._calls._wire import CHECK, DECIDE, duration
from .._types import JSON, Check, Decision, Request

_SECONDS = {"ms": 0.001, "mil": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400, "w": 604800}
_MAX_CHECKS = 1000
_TOLERANCE = 1  # seconds by which the answers about a window and its gate may differ


def turn_request(request: Request | Sequence[Check]) -> tuple[str, JSON]:
    """Return the path and body of a take that may be answered with a delay."""
    if isinstance(request, Mapping):
        return DECIDE, {**request, "can_wait": True}
    return CHECK, {"checks": request}


def pause_request(checks: Sequence[Check], seconds: float) -> JSON:
    """Return the charge that pauses the windows among the checks."""
    windows = _windows(checks)
    if not windows:
        raise ValueError("checks: only a check with a window can be paused")
    capacity = max(_MAX_CHECKS - len(windows), 0)
    paused = windows + _gates(windows)[:capacity]
    return {"checks": [{**check, "cost": 0, "pause": duration(seconds)} for check in paused], "action": "charge"}


def without_gates(pause: Decision, checks: Sequence[Check]) -> Decision:
    pause.checks = pause.checks[: len(_windows(checks))]
    return pause


def gate_request(checks: Sequence[Check]) -> JSON:
    """Return a peek at the gates, and then at their windows."""
    windows = [{name: value for name, value in check.items() if name != "wait"} for check in _windows(checks)]
    return {"checks": [*_gates(checks), *windows], "action": "peek", "mode": "each"}


def is_paused(peek: Decision) -> bool:
    """A reset ends a window's pause, but leaves its gate closed. So the window must stay in use for as long."""
    half = len(peek.checks) // 2
    pairs = zip(peek.checks[:half], peek.checks[half:], strict=True)
    return any(not gate.allowed and gate.retry_after <= window.reset_after + _TOLERANCE for gate, window in pairs)


def _windows(checks: Sequence[Check]) -> list[Check]:
    return [check for check in checks if check.get("window")]


def _gates(checks: Sequence[Check]) -> list[Check]:
    """A peek at a window cannot tell a pause from a queue, so a pause also closes a bucket from which nobody takes.

    All clients give it this window, which sets it apart from the application's own buckets.
    """
    windows = _windows(checks)
    return [
        {"key": check["key"], "group": check.get("group", ""), "limit": 1, "window": "999983ms"} for check in windows
    ]


def requeue_request(checks: Sequence[Check], turn: Decision) -> JSON:
    """Return the take of a new turn, within what is left of the wait."""
    windows = (check for check in checks if check.get("wait"))
    return {"checks": [{**check, "wait": duration(_seconds(check["wait"]) - turn.delay)} for check in windows]}


def renew_turn(turn: Decision, checks: Sequence[Check], again: Decision) -> float:
    """Update a turn with the answer to that take, and return the further delay."""
    results = iter(again.checks)
    turn.checks = [next(results) if check.get("wait") else old for check, old in zip(checks, turn.checks, strict=True)]
    turn.allowed = again.allowed
    turn.reason = again.reason
    turn.retry_after = again.retry_after
    turn.degraded |= again.degraded
    turn.delay += again.delay
    return again.delay


def _seconds(text: str) -> float:
    """Read a duration that a node has accepted, such as "1m30s" or "2 minutes". Ignore units below a millisecond."""
    return sum(float(n) * _SECONDS[unit] for n, unit in re.findall(r"([\d.]+)\s*(ms|mil|[smhdw])", text.lower()))
