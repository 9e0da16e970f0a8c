"""Nodes that are late."""

import asyncio
import json
import math
import threading
from typing import Any

import pytest
from harness import HERE, PATIENCE, Fake, response

from weir_client import Client
from weir_client._calls._health import MAX_TIMEOUTS
from weir_client._transport._async_pool import AsyncPool
from weir_client._transport._http import Address, Response
from weir_client._transport._patience import Attempt, Pings
from weir_client._transport._pool import Exchange, Pool

PINGS = json.loads((HERE / "../../scenarios.json").read_text())["pings"]


@pytest.mark.parametrize("line", PINGS["timelines"], ids=lambda line: line["name"])
def test_timeline_of_pings(monkeypatch: pytest.MonkeyPatch, line: dict[str, Any]) -> None:
    now = min(line.get("other_ping", 0), 0)
    pinged: list[int] = []
    monkeypatch.setattr("weir_client._transport._patience.monotonic", lambda: now)

    def ping(pings: Pings, _: float) -> None:
        answer = PINGS["answers"].get(line["answers"][min(len(pinged), len(line["answers"]) - 1)])
        pinged.append(now)
        if answer:
            body = answer["body"]
            pong = Response()
            pong.feed(f"HTTP/1.1 {answer['status']} X\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            pings.note(now, pong)

    shared = Pings()
    attempt = Attempt(shared, 0, line["share"], 1000)
    while True:
        if now == line.get("other_ping"):
            shared.sent = now
            ping(shared, 1000)
        if now == line.get("other_answer"):
            shared.heard = now
        if now >= attempt.extend(now, ping):
            break
        now = max(now + 25, 0)
    assert (pinged, now) == (line["pinged"], line["ends"])


@pytest.mark.parametrize(
    ("answer", "waited", "pinged"),
    [
        ({"patience": 1}, 100, [20]),
        ({"patience": 7}, 100, [20]),
        ({"patience": 0.75}, 75, [20, 45, 55, 65]),
        ({"patience": 0}, 50, [20, 30, 40]),
        ({"patience": "1"}, 50, [20, 30, 40]),
        ([], 50, [20, 30, 40]),
    ],
)
def test_waits_as_the_ping_says(monkeypatch: pytest.MonkeyPatch, answer: Any, waited: int, pinged: list[int]) -> None:
    now, sent = 0, []
    monkeypatch.setattr("weir_client._transport._patience.monotonic", lambda: now)

    def ping(pings: Pings, _: float) -> None:
        sent.append(now)
        pong = Response()
        pong.feed(response(answer))
        pings.note(now, pong)

    attempt = Attempt(Pings(), 0, share=50, left=100)
    while now < attempt.extend(now, ping):
        now += 5
    assert (now, sent, attempt.is_queued()) == (waited, pinged, waited == 100)


class Patient(Attempt):
    """Pings after the first step, and lets the node answer once that is answered and the share is over."""

    def __init__(self, over: threading.Event) -> None:
        super().__init__(Pings(), 0, PATIENCE, PATIENCE)
        self.over, self.steps = over, 0

    def extend(self, passed: float, start_ping: Any) -> float:
        self.steps += 1
        if self.steps == 1:
            start_ping(self._pings, PATIENCE)
        if self.steps > 20 and self._pings.answer[1] == 1:
            self.over.set()
        return passed + PATIENCE


@pytest.mark.parametrize("blocking", [True, False])
def test_pools_ping_and_wait_beyond_the_share(fake: Fake, blocking: bool) -> None:
    over, address = threading.Event(), Address(fake.url, None, None)
    fake.pong = lambda: response({"patience": 1})
    fake.reply = lambda late: response([not late or over.wait(PATIENCE)])

    async def post() -> Response:
        pool = AsyncPool(address)
        await pool.post("v1/decide", b"[]", PATIENCE)  # connects
        answer = await pool.post("v1/decide", b"[{}]", 0.01, Patient(over))
        pool.close()
        return answer

    pool = Pool(address)
    answer = Exchange(pool, "v1/decide", b"[{}]", 0.01, Patient(over)).finish() if blocking else asyncio.run(post())
    pool.close()
    assert answer.body == b"[true]"


def test_charge_tries_a_node_that_has_hung(fake: Fake, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("weir_client._calls._health.SKIP_TIME", math.inf)
    with Client(fake.url, when_away="open", timeout=PATIENCE) as client:
        client._health.nodes[0].timeouts = MAX_TIMEOUTS
        client._health.nodes[0].skip_until = math.inf
        client._health.nodes[0].tested = 0  # so that no test is due
        assert client.decide({}).away
        client.decide({"action": "charge", "cost": 5})
    assert fake.calls == [[{"action": "charge", "cost": 5}]]


@pytest.mark.parametrize(("heard", "answered", "limit"), [(45, -1, 60), (10, -1, 50), (45, 30, 50)])
def test_waits_while_only_pings_lag(monkeypatch: pytest.MonkeyPatch, heard: int, answered: int, limit: int) -> None:
    monkeypatch.setattr("weir_client._transport._patience.monotonic", lambda: 50)
    attempt = Attempt(Pings(answer=(answered, 0), heard=heard), 0, 50, 100)
    assert attempt.extend(50, lambda *_: None) == limit


@pytest.mark.parametrize(("patience", "waits"), [(1, True), (0.75, False)])
def test_overloaded_node_vouches_for_the_others(patience: float, waits: bool) -> None:
    other = Pings()
    answer = Response()
    answer.feed(response({"patience": patience}))
    Pings(others=[other]).note(0, answer)
    assert other.lag(3600) is waits
