"""Asks the full nodes in its argument, as onFullNodes in full_node_test.go says."""

import sys
from collections.abc import Callable
from typing import Literal

from weir_client import Client, RefusedError

ADDRESS = "203.0.113.7"

weir = Client(sys.argv[1].split(","), when_away="closed", timeout=60)
degraded: list[bool] = []


def log_in(is_right: bool) -> bool:
    try:
        with weir.acquire({"route": "POST /login", "caller": {"ip": ADDRESS}}) as permit:
            degraded.append(permit.decision.degraded)
            return not is_right or permit.refund("logins")
    except RefusedError as refused:
        degraded.append(refused.decision.degraded)
        return False


def guess() -> bool:
    passed = log_in(False)
    log_in(True)
    return passed


def reserve() -> bool:
    reservation = weir.reserve({"buckets": ["tokens"], "caller": {"ip": ADDRESS}}, 500)
    reservation.settle(10)
    degraded.append(reservation.decision.degraded)
    return reservation.decision.allowed


def attempt(action: Literal["fail", "succeed"]) -> bool:
    decision = weir.allowance("log_in", {"subject": {"ip": ADDRESS}})
    degraded.append(decision.degraded)
    if decision.allowed:
        weir.allowance("log_in", {"action": action, "subject": {"ip": ADDRESS}})
    return decision.allowed


def passes_of_60(ask: Callable[[], bool]) -> int:
    return sum(ask() for _ in range(60))


logins = passes_of_60(lambda: log_in(True))
guesses = passes_of_60(guess)
reservations = passes_of_60(reserve)
successes = passes_of_60(lambda: attempt("fail") and attempt("succeed"))
print(f"{logins=} {guesses=} {reservations=} {successes=} exact={degraded.count(False)}")
weir.close()
