"""A node that hangs, and callers that give up."""

import asyncio
import json
import os
import signal
import subprocess
import sys
from typing import Any

import pytest
from harness import ALLOWED, HERE, PATIENCE, Fake, Node, repetition, response, set_clock

from weir_client import AsyncClient, AwayError, Client
from weir_client._calls._nodes import Nodes, Steps
from weir_client._transport._http import Response

SKIPPED = "no weir node has answered lately"


class Simulation:
    """A client's view of one node, under a clock that only timeouts and the test move."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now = 1000.0
        set_clock(monkeypatch, lambda: self.now)
        self._nodes: Nodes[Any] = Client("http://node.invalid", when_away="open")._sender()._queue.nodes

    def pass_test(self) -> None:
        self._nodes._health.nodes[0].passed_test = True

    def hang(self, calls: int) -> int:
        """Let concurrent calls time out, and return how many have reached the node."""
        started = under_way = self._start(calls)
        while under_way:
            self.now += under_way[0][1]
            under_way = [step for steps, _ in under_way if (step := self._step(steps, TimeoutError()))]
        return len(started)

    def answer(self, calls: int) -> int:
        """Answer concurrent calls, and return how many have reached the node."""
        started = self._start(calls)
        for steps, _ in started:
            answer = Response()
            answer.feed(response([ALLOWED]))
            with pytest.raises(StopIteration):
                steps.send(answer)
        return len(started)

    def _start(self, calls: int) -> list[tuple[Steps[Any, Any], float]]:
        made = [self._nodes.call("v1/check", [b"{}"], False, self.now, {}) for _ in range(calls)]
        return [step for steps in made if (step := self._step(steps, None))]

    def _step(self, steps: Steps[Any, Any], error: OSError | None) -> tuple[Steps[Any, Any], float] | None:
        try:
            return steps, (steps.throw(error) if error else next(steps))[3]
        except AwayError:
            return None


@pytest.fixture
def simulation(monkeypatch: pytest.MonkeyPatch) -> Simulation:
    return Simulation(monkeypatch)


def test_sequential_caller_waits_three_times_and_is_counted_after_a_test(simulation: Simulation) -> None:
    assert [simulation.hang(1) for _ in range(20)] == [1] * 3 + [0] * 17
    simulation.now += 1
    assert simulation.hang(10) == 0
    simulation.pass_test()
    assert simulation.hang(10) == 1
    simulation.now += 1
    assert simulation.answer(1) == 0
    simulation.pass_test()
    assert [simulation.answer(1), simulation.answer(10)] == [1, 10]


def test_calls_that_time_out_together_open_nothing(simulation: Simulation) -> None:
    assert [simulation.hang(10), simulation.answer(10)] == [10, 10]


def test_idle_client_forgets_that_a_node_hung(simulation: Simulation) -> None:
    assert [simulation.hang(1) for _ in range(3)] == [1, 1, 1]
    simulation.now += 1.6
    assert [simulation.hang(10), simulation.hang(10)] == [10, 0]
    simulation.now += 1.6
    assert simulation.answer(10) == 10


def test_second_try_uses_a_connection_that_has_answered_since(fake: Fake, connect: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr("weir_client._calls._nodes.PROVEN_AFTER", 0)
    weir, take = connect(fake.url), {"route": "GET /"}

    def reply(_: Any) -> bytes:
        if len(fake.calls) > 1:
            return response([ALLOWED])
        weir.decide_all([take])
        return b""

    fake.reply = reply
    weir.decide_all([take])
    assert [fake.ports.index(port) for port in fake.ports] == [0, 1, 1]


def test_late_503_is_retried_on_a_new_connection(fake: Fake, connect: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr("weir_client._calls._nodes.PROVEN_AFTER", 0)
    fake.reply = lambda _: b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n"
    with pytest.raises(AwayError):
        connect(fake.url).decide({"route": "GET /"})
    assert [fake.ports.index(port) for port in fake.ports] == [0, 1]


def test_stopped_node_delays_three_of_twenty_requests(binary: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("weir_client._calls._health.SKIP_TIME", PATIENCE)
    errors: list[AwayError] = []
    with Node(binary) as node:
        node._process.send_signal(signal.SIGSTOP)
        os.waitpid(node._process.pid, os.WUNTRACED)
        blocking = Client(node.url, when_away="open", timeout=0.04, on_away=errors.append)
        assert all(blocking.decide({}).away for _ in range(20))
        with_loops = AsyncClient(node.url, when_away="open", timeout=0.04, on_away=errors.append)
        assert all(asyncio.run(with_loops.decide({})).away for _ in range(20))  # a loop for each, as in a Celery task
    assert [str(error) == SKIPPED for error in errors] == ([False] * 3 + [True] * 17) * 2


@pytest.mark.parametrize("action", ["take", repetition("charge")])
def test_interrupted_greenlets_decide_nothing_for_others(action: str) -> None:
    script = [sys.executable, str(HERE / "greenlets.py"), action]
    result = subprocess.run(script, capture_output=True, text=True, timeout=PATIENCE)
    assert result.stderr == ""
    assert json.loads(result.stdout) == {"interrupted": 100, "refused": 100, "requests at the node": 200}
