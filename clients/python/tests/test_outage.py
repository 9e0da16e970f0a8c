"""How many requests of a worker wait while nodes hang, in simulated time. A worker serves one request at a time."""

from typing import Any

import pytest
from harness import ALLOWED, response, set_clock

from weir_client import AwayError, Client
from weir_client._calls._wire import CHECK
from weir_client._transport._http import Response

BUSY = 0.02  # seconds between the requests of a busy worker


class Worker:
    """Its nodes have names of one letter. Each text lists the nodes to which the field applies."""

    hang = hang_at_takes = refuse = reject_peeks = primary = takes = peeks = ""
    delay = 0.0

    def __init__(self, monkeypatch: pytest.MonkeyPatch, names: str = "abc", **options: Any) -> None:
        self.now = 1000.0
        self.errors: list[AwayError] = []
        self._names = names[::-1]  # the client then begins with a
        self._tests: list[tuple[float, Any, int]] = []  # under way, with their end
        set_clock(monkeypatch, lambda: self.now)
        monkeypatch.setattr("weir_client._calls._queue.monotonic", lambda: self.now)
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
            waited += self.now > began + self.delay
            self.sleep(pause)
        return waited, unanswered

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        for end, tests, index in self._tests:
            if end <= self.now:
                tests._test(index)
        self._tests = [test for test in self._tests if test[0] > self.now]

    def _begin_test(self, tests: Any, index: int) -> None:
        name = self._names[index]
        self.peeks += name
        self._tests.append((self.now + (self._weir._timeout if name in self.hang else self.delay), tests, index))

    def _answer(self, exchange: Any) -> Response:
        name = exchange._pool._address.host[0]
        is_peek = CHECK.encode() in exchange._message
        if name in self.refuse:
            raise ConnectionRefusedError
        if not is_peek:
            self.takes += name
            if name in self.hang + self.hang_at_takes or self.delay > exchange._attempt.limit:
                self.sleep(exchange._attempt.limit)
                raise TimeoutError
            self.sleep(self.delay)
        elif name in self.hang:
            raise TimeoutError
        answer = Response()
        answer.feed(response("no", 403, "text/html") if is_peek and name in self.reject_peeks else response([ALLOWED]))
        answer.hop = b"p p" if name == self.primary else b""
        return answer


@pytest.mark.parametrize(
    ("names", "refuse", "timeout", "pause"),
    [("abc", "", 1, BUSY), ("a", "", 1, BUSY), ("abc", "a", 1, BUSY), ("abc", "", 1, 0.8), ("abc", "", 5, 0.1)],
)
def test_waits_three_times_while_no_node_answers(
    monkeypatch: Any, names: str, refuse: str, timeout: float, pause: float
) -> None:
    worker = Worker(monkeypatch, names, timeout=timeout)
    worker.hang = "abc"
    worker.refuse = refuse
    assert worker.work(300, pause) == (3, 300)
    assert len(worker.errors) == 300


@pytest.mark.parametrize("primary", ["", "b"])
@pytest.mark.parametrize("pause", [BUSY, 1.2, 60])
def test_waits_once_for_one_hung_node(monkeypatch: Any, primary: str, pause: float) -> None:
    worker = Worker(monkeypatch)
    worker.primary = primary
    for _ in range(2):
        worker.hang = ""
        worker.work(60, pause)
        worker.hang = "b"
        assert worker.work(121, pause) == (1, 0)


@pytest.mark.parametrize("reject_peeks", ["", "abc"])
def test_requests_count_again_when_the_nodes_return(monkeypatch: Any, reject_peeks: str) -> None:
    worker = Worker(monkeypatch, when_away="closed")
    worker.hang = "abc"
    worker.primary = "b"
    worker.reject_peeks = reject_peeks
    worker.work(110, BUSY)
    worker.hang = ""
    assert worker.work(55, BUSY)[0] == 0
    assert worker.work(5, BUSY) == (0, 0)
    assert worker.takes.endswith("bbbbb")


def test_requests_count_again_if_tests_are_stuck(monkeypatch: Any) -> None:
    worker = Worker(monkeypatch, "a")
    monkeypatch.setattr("weir_client._calls._background.Tests._spawn", lambda *_: None)
    worker.hang = "a"
    worker.work(3, BUSY)
    worker.hang = ""
    assert worker.work(10, 0.8) == (0, 2)


def test_idle_worker_notices_that_the_nodes_return(monkeypatch: Any) -> None:
    worker = Worker(monkeypatch)
    worker.hang = "abc"
    assert worker.work(10, 2) == (10, 10)
    assert worker.work(200, BUSY) == (1, 200)
    worker.sleep(2)
    worker.hang = ""
    assert worker.work(10, BUSY) == (0, 0)


@pytest.mark.parametrize(
    ("delay", "hang_at_takes", "pause", "most"),
    [(0.4, "", BUSY, (75, 91)), (0.4, "", 1.2, (68, 68)), (0, "abc", BUSY, (184, 200)), (0, "b", 1.2, (199, 0))],
)
def test_misleading_tests_make_nothing_worse(
    monkeypatch: Any, delay: float, hang_at_takes: str, pause: float, most: tuple[int, int]
) -> None:
    """The tests are answered, but the retries time out. The bounds are the results of 0.11, which has no tests."""
    worker = Worker(monkeypatch)
    worker.delay = delay
    worker.hang_at_takes = hang_at_takes
    waited, unanswered = worker.work(200, pause)
    assert waited <= most[0] and unanswered <= most[1], (waited, unanswered)


def test_each_hidden_node_beside_a_primary_causes_one_warning(monkeypatch: Any, caplog: Any) -> None:
    worker = Worker(monkeypatch)
    worker.primary = "a"
    worker.work(1, 1)
    assert worker.peeks == "cb"
    for _ in range(2):
        worker.peeks = ""
        worker.hang = "bc"
        assert worker.work(62, 1) == (0, 0)
        assert [record.args[0] for record in caplog.records] == ["http://c.invalid", "http://b.invalid"]
        caplog.clear()
        worker.work(60, 1)
        worker.hang = ""
        worker.work(60, 1)
        assert (worker.peeks, caplog.messages) == ("cbcbcb", [])


def test_ring_without_timeouts_gets_no_tests(monkeypatch: Any) -> None:
    worker = Worker(monkeypatch)
    worker.refuse = "b"
    assert worker.work(100, 1) == (0, 0)
    assert worker.peeks == ""
