import json
import tracemalloc
from typing import Any

import flask
import pytest
import werkzeug.test
from harness import HERE, Connect
from logins import run_example

from weir_client import AwayError, Client, Decision, Fallback, _fallback
from weir_client._calls import _alone
from weir_client._calls._queue import Queue
from weir_client.flask import Weir

SCENARIOS = json.loads((HERE / "../../scenarios.json").read_text())["fallback"]["scenarios"]


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_scenario(scenario: Any, connect: Connect, dead: str, monkeypatch: Any, caplog: Any) -> None:
    def call(_: Any, batch: Any) -> Any:
        batch[0].answers = [Decision(allowed=True) if step.get("answered") else AwayError("down")]
        yield from ()

    now = 0
    monkeypatch.setattr(Queue, "call", call)
    monkeypatch.setattr(_fallback, "monotonic_ns", lambda: now * 10**6)
    monkeypatch.setattr(_alone, "monotonic", lambda: now / 1000)
    weir = connect(f"http://{dead}", when_away="open", fallback=Fallback(limit=2, window=60), on_away=lambda _: None)
    for step in scenario["steps"]:
        now += step.get("after_ms", 0)
        caplog.clear()
        decision = weir.decide({"route": "GET /", "caller": step["caller"], "action": step.get("action", "take")})
        assert (decision.allowed, decision.away) == (not step["retry_after"], not step.get("answered"))
        if not decision:
            assert (decision.status, decision.body["retry_after"]) == (429, step["retry_after"])
            assert decision.headers == {"Retry-After": str(max(1, step["retry_after"]))}
        line = "weir answers again after {seconds}.0 s; "
        line += "this process allowed {allowed} and refused {refused} requests alone"
        assert caplog.messages == ([line.format(**step["logs"])] if "logs" in step else [])


@pytest.mark.repetition
def test_invented_callers_neither_refill_nor_lock_out() -> None:
    limiter = _fallback.LocalLimiter(Fallback(limit=1, window=1e7))
    assert limiter.take({"account": "abuser"}) is None
    tracemalloc.start()
    try:
        for number in range(170_000):
            assert limiter.take({"account": number}) is None
            if number % 39_000 == 0:
                assert limiter.take({"account": "abuser"}) is not None
        assert tracemalloc.get_traced_memory()[1] < 10e6
    finally:
        tracemalloc.stop()


def test_bad_values_are_errors() -> None:
    cases: Any = [(0, 1), (1.5, 1), ("1", 1), (1, 0), (1, "1m"), (1, float("nan")), (1, 1e9), (10**7, 1)]
    for limit, window in cases:
        with pytest.raises(ValueError, match=r"^fallback: "):
            Fallback(limit, window)
    with pytest.raises(ValueError, match='needs when_away="open"'):
        Client("http://127.0.0.1:1", when_away="closed", fallback=Fallback(1, 1))


def test_readme(dead: str, monkeypatch: Any) -> None:
    monkeypatch.setattr(_fallback, "monotonic_ns", lambda: 0)
    names = run_example("fallback", app=flask.Flask(__name__), Weir=Weir, nodes=f"http://{dead}")
    api = werkzeug.test.Client(names["application"])
    paths = ["/"] * 101 + ["/health"]
    statuses = [api.get(path, environ_base={"REMOTE_ADDR": "192.0.2.1"}).status_code for path in paths]
    assert statuses == [404] * 100 + [429, 200]
    assert names["unanswered"].collect()[0].samples[0].value == 101
    assert names["strict"].allowance("password", {}).status == 503
