"""How many requests of a worker wait while nodes hang, in simulated time. A worker serves one request at a time."""

import json
import re
from typing import Any

import pytest
from harness import ALLOWED, HERE, response, set_clock

from weir_client import AwayError, Client
from weir_client._calls._health import ClusterHealth
from weir_client._calls._wire import CHECK
from weir_client._transport._http import Response

SCENARIOS = json.loads((HERE / "../../scenarios.json").read_text())["outages"]["scenarios"]
BUSY = 0.02  # seconds between the requests of a busy worker


class Worker:
    """Its nodes have names of one letter. The section outages of scenarios.json explains the fields."""

    hang = hang_at_takes = refuse = late = primary = peeks = takes = tested = ""
    delay = late_by = 0  # milliseconds
    load = 0.0  # of one core

    def __init__(self, monkeypatch: pytest.MonkeyPatch, names: str = "abc", **options: Any) -> None:
        self.now = 1000.0
        self.errors: list[AwayError] = []
        self._names = names[::-1]  # the client then begins with a
        self._tests: list[tuple[float, float, Any, int]] = []  # under way, with their start and end
        self._test_ends = 0.0
        set_clock(monkeypatch, lambda: self.now)
        monkeypatch.setattr("weir_client._calls._queue.monotonic", lambda: self.now)
        monkeypatch.setattr("weir_client._calls._distance.monotonic", lambda: self.now)
        monkeypatch.setattr("weir_client._calls._distance.process_time", lambda: self.now * self.load)
        monkeypatch.setattr("random.SystemRandom.randrange", lambda *_: 0)
        monkeypatch.setattr("weir_client._transport._pool.Exchange.finish", lambda exchange: self._answer(exchange))
        monkeypatch.setattr("weir_client._calls._background.Tests._spawn", lambda *test: self._begin_test(*test))
        urls = [f"http://{name}.invalid" for name in self._names]
        self._weir = Client(urls, **{"when_away": "open", "on_away": self.errors.append, **options})

    def work(self, requests: int, pause: float) -> tuple[int, int]:
        """Serve requests with a pause after each. Return how many took longer than an answer, and how many got none."""
        waited = unanswered = 0
        for _ in range(requests):
            began = self.now
            unanswered += self._weir.decide({"route": "GET /"}).away
            waited += self.now > began + self.delay / 1000
            self.sleep(pause)
        return waited, unanswered

    def sleep(self, seconds: float) -> None:
        """Run the tests that end meanwhile, each with the clock set back to its start."""
        until = self.now + seconds
        for start, end, tests, index in self._tests:
            if end <= until:
                self.now = start
                self._test_ends = end
                tests._test(index)
        self.now = until
        self._tests = [test for test in self._tests if test[1] > until]

    def _delay_of(self, name: str) -> float:
        return (self.delay + (self.late_by if name in self.late else 0)) / 1000

    def _begin_test(self, tests: Any, index: int) -> None:
        name = self._names[index]
        self.tested += name
        hangs = self.peeks == "hang" if self.peeks else name in self.hang
        seconds = self._weir._timeout if hangs else self._delay_of(name)
        if self.peeks != "lost":
            self._tests.append((self.now, self.now + seconds, tests, index))

    def _answer(self, exchange: Any) -> Response:
        name = exchange._pool._address.host[0]
        if name in self.refuse:
            raise ConnectionRefusedError
        answer = Response()
        answer.feed(self._peek() if CHECK.encode() in exchange._message else self._take(name, exchange))
        answer.hop = b"p p" if name == self.primary else b""
        return answer

    def _peek(self) -> bytes:
        times_out = self._test_ends >= self.now + self._weir._timeout
        self.now = self._test_ends
        if times_out:
            raise TimeoutError
        if self.peeks == "error":
            raise LookupError("the context has no tenant")
        return response("no", int(self.peeks), "text/html") if self.peeks else response([ALLOWED])

    def _take(self, name: str, exchange: Any) -> bytes:
        limit = exchange._attempt.limit
        self.takes += name
        if name in self.hang + self.hang_at_takes or self._delay_of(name) > limit:
            self.sleep(limit)
            raise TimeoutError
        self.sleep(self._delay_of(name))
        return response([ALLOWED] * exchange._message.count(b"route"))


@pytest.mark.parametrize("case", SCENARIOS, ids=lambda case: case["name"])
def test_scenario(monkeypatch: Any, caplog: Any, case: Any) -> None:
    worker = Worker(monkeypatch, case["nodes"], timeout=case.get("timeout", 1000) / 1000)
    for step in case["steps"]:
        vars(worker).update(step.get("set", {}), takes="", tested="")
        worker.errors.clear()
        caplog.clear()
        waited, unanswered = worker.work(step["requests"], step["pause"] / 1000)
        got = step | {"waited": waited, "unanswered": unanswered, "takes": worker.takes, "tests": len(worker.tested)}
        got["warned"] = "".join(sorted(re.findall(r"http://(.)\S* (?:is slow|beside the primary)", caplog.text)))
        assert got == got | {"warned": ""} | step
        assert len(worker.errors) == unanswered


@pytest.mark.parametrize(
    ("delay", "hang_at_takes", "pause", "most"),
    [(400, "", BUSY, (75, 91)), (400, "", 1.2, (68, 68)), (0, "abc", BUSY, (184, 200)), (0, "b", 1.2, (199, 0))],
)
def test_misleading_tests_make_nothing_worse(
    monkeypatch: Any, delay: int, hang_at_takes: str, pause: float, most: tuple[int, int]
) -> None:
    """The tests are answered, but the retries time out. The bounds are those of a client without tests."""
    worker = Worker(monkeypatch)
    worker.delay = delay
    worker.hang_at_takes = hang_at_takes
    waited, unanswered = worker.work(200, pause)
    assert waited <= most[0] and unanswered <= most[1], (waited, unanswered)


@pytest.mark.parametrize(("load", "size"), [(0.9, 1), (0, 2)])
def test_busy_process_and_late_batches_keep_the_primary(monkeypatch: Any, load: float, size: int) -> None:
    worker = Worker(monkeypatch)
    worker.primary = "a"
    worker.work(1, BUSY)
    worker.load = load
    worker.delay = 160
    for _ in range(9):
        worker._weir.decide_all([{"route": "GET /"}] * size)
    assert worker.takes == "a" * 10


def test_calls_that_are_late_together_make_no_node_slow() -> None:
    health = ClusterHealth(3, 1)
    node = health.nodes[0]
    health.pace.note_round_trip(0)
    verdicts = []
    for sent in (1, 1, 1, 2, 3):
        health.pace.note(node, sent, sent + 0.16, is_excused=False)
        verdicts.append(health.pace.is_slow(node.late, sent + 0.2))
    assert verdicts == [False, False, False, False, True]
