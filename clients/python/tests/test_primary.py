"""Which node gets a call if one says that it is the primary, in simulated time."""

import asyncio
import re
from typing import Any

import pytest
from harness import ALLOWED, response, set_clock

from weir_client import AsyncClient
from weir_client._calls._nodes import Nodes, Steps
from weir_client._calls._wire import DECIDE
from weir_client._transport._http import Response


class Cluster:
    """A client's view of the nodes a, b and c, which it asks in that order until it finds the primary."""

    nodes: Nodes[Any]

    def __init__(self) -> None:
        self.now = 1000.0
        self.primary = "b"
        self.owner = self.broken = ""
        self._client = AsyncClient([f"http://{name}.invalid" for name in "cba"], when_away="open")

    async def enter_loop(self) -> None:
        self.nodes = self._client._sender()._queue.nodes

    def begin(self, requests: int = 2, once: bool = False) -> tuple[Steps[Any, Any], object, int]:
        steps = self.nodes.call(DECIDE, [b"{}"] * requests, once, self.now, {"route": "GET /"})
        return steps, next(steps)[0], requests

    def answer(self, steps: Steps[Any, Any], pool: object, requests: int) -> str:
        """Answer a call, and return the nodes that it has tried."""
        name = next("cba"[node.index] for node in self.nodes._nodes if node.pool is pool)
        if name == self.broken:
            return name + self.answer(steps, steps.throw(ConnectionError())[0], requests)
        header = {self.owner: "Weir-Shared", self.primary: "Weir-Hop"}.get(name, "Other")
        answer = Response()
        answer.feed(response([ALLOWED] * requests).replace(b"\r\n", f"\r\n{header}: {name} {name}\r\n".encode(), 1))
        with pytest.raises(StopIteration):
            steps.send(answer)
        return name

    def thrice(self, requests: int = 2, once: bool = False) -> str:
        return "".join(self.answer(*self.begin(requests, once)) for _ in range(3))


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Cluster:
    cluster = Cluster()
    monkeypatch.setattr("random.SystemRandom.randrange", lambda *_: 0)
    set_clock(monkeypatch, lambda: cluster.now)
    asyncio.run(cluster.enter_loop())
    return cluster


def test_every_call_prefers_the_primary_until_it_fails_or_stops_saying_so(cluster: Cluster) -> None:
    cluster.owner = "a"
    assert cluster.thrice(requests=1) == "aaa"
    assert cluster.thrice() == "abb"
    assert cluster.thrice(requests=1) == "bbb"
    assert cluster.thrice(once=True) == "bbb"
    cluster.broken = "b"
    assert cluster.thrice() == "baac"
    cluster.broken = ""
    cluster.now += 1
    assert cluster.thrice(once=True) == "aac"
    assert cluster.thrice() == "bbb"
    cluster.primary = ""
    assert cluster.thrice() == "bbc"
    cluster.primary = "a"
    assert cluster.thrice() == "aaa"


def test_only_overdue_calls_pile_up_at_the_primary(cluster: Cluster) -> None:
    cluster.thrice()
    calls = []
    for _ in range(15):
        calls.append(cluster.begin())
        cluster.now += 0.004
    assert re.fullmatch("bbb[ac]{12}", "".join(cluster.answer(*call) for call in calls))
    assert cluster.thrice() == "bbb"


def test_one_slow_call_at_another_node_leaves_the_primary_near(cluster: Cluster) -> None:
    call = cluster.begin()
    cluster.now += 0.02
    assert cluster.answer(*call) == "a"
    cluster.thrice()
    assert cluster.nodes.distance() == 0


def test_new_event_loop_knows_the_primary(cluster: Cluster) -> None:
    cluster.thrice()
    asyncio.run(cluster.enter_loop())
    assert cluster.thrice() == "bbb"
