"""Which node gets a single request, after the headers Weir-Hop and Weir-Shared."""

import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from typing import Any

import pytest
from harness import ALLOWED, PATIENCE, Connect, Fake, eventually, response, set_clock

from weir_client._calls._hints import Hints
from weir_client._transport._http import Response

SEARCH = {"method": "GET", "path": "/orgs/acme/search"}
ALICE = {**SEARCH, "caller": {"account": "alice"}}


class Cluster:
    """The nodes a, b and c with a client. Without hints it asks them in that order. Time stands still."""

    weir: Any

    def __init__(self) -> None:
        self.first = self.shared = ""  # the owners of the first and of the shared bucket
        self.headers: dict[str, str] | None = None  # replaces those of all nodes
        self.broken = self.hanging = ""
        self.resume = threading.Event()
        self.now = 1000.0
        self.asked: list[str] = []
        self._accounts = itertools.count(1)

    def reply(self, name: str, requests: list[Any]) -> bytes:
        self.asked.append(name)
        if name == self.hanging:
            self.resume.wait(PATIENCE)
        hints = {}
        if self.first not in ("", name):
            hints["Weir-Hop"] = f"{name} {self.first}"
        if self.shared:
            hints["Weir-Shared"] = f"{name} {self.shared}"
        lines = "".join(f"\r\n{k}: {v}" for k, v in (hints if self.headers is None else self.headers).items())
        plain = response([ALLOWED] * len(requests), 500 if name == self.broken else 200)
        return plain.replace(b"\r\n", f"{lines}\r\n".encode(), 1)

    def thrice(self, call: Callable[[], object]) -> str:
        """Make three calls in a row, which brings the turn back to a. Return the nodes that got them."""
        self.asked.clear()
        for _ in range(3):
            call()
        return "".join(self.asked)

    def ask(self, request: dict[str, Any]) -> str:
        return self.thrice(lambda: self.weir.decide(request))

    def ask_as_strangers(self, request: dict[str, Any]) -> str:
        return self.thrice(lambda: self.weir.decide({**request, "caller": {"account": next(self._accounts)}}))


@pytest.fixture
def new_cluster(connect: Connect, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """A cluster whose client knows no names."""
    cluster = Cluster()
    monkeypatch.setattr("random.SystemRandom.randrange", lambda *_: 0)
    set_clock(monkeypatch, lambda: cluster.now)
    with ExitStack() as stack:
        urls = {}
        for name in "abc":
            fake = stack.enter_context(Fake())
            stack.callback(fake.shutdown)
            fake.reply, urls[name] = partial(cluster.reply, name), fake.url
        cluster.weir = connect([urls[name] for name in "cba"])  # turns go backwards, failover forwards
        yield cluster
        cluster.weir.close()


@pytest.fixture
def cluster(new_cluster: Cluster) -> Cluster:
    """A cluster whose nodes have told their names."""
    new_cluster.first = "stranger"
    assert new_cluster.ask_as_strangers({"route": "GET /"}) == "abc"
    new_cluster.first = ""
    return new_cluster


def test_single_requests_follow_their_caller(cluster: Cluster) -> None:
    cluster.first = "b"
    assert cluster.ask(ALICE) == "abb"
    cluster.first = "c"
    assert cluster.ask(ALICE) == "bcc"
    cluster.broken = "c"
    assert cluster.ask(ALICE) == "cabb"


def test_new_callers_go_to_the_owner_of_the_shared_bucket(new_cluster: Cluster) -> None:
    cluster = new_cluster
    cluster.first, cluster.shared = "c", "b"
    assert cluster.ask_as_strangers(SEARCH) == "abb"  # b is unknown until it has answered
    assert cluster.ask_as_strangers({**SEARCH, "path": "/orgs/acme/search?q=1"}) == "bbb"
    assert cluster.ask(SEARCH) == "bbb"
    assert cluster.ask_as_strangers({**SEARCH, "path": "/orgs/other/search"}) == "abb"


def test_a_route_and_its_parameters_are_a_target_in_any_order(cluster: Cluster) -> None:
    cluster.shared, route = "c", "GET /:org/:repo"
    assert cluster.ask_as_strangers({"route": route, "params": {"org": 1, "repo": 2}}) == "acc"
    assert cluster.ask_as_strangers({"route": route, "params": {"repo": "2", "org": "1"}}) == "ccc"
    assert cluster.ask_as_strangers({"route": route, "params": {"org": 2, "repo": 1}}) == "acc"
    assert cluster.ask_as_strangers({"route": "PUT /:org/:repo", "params": {"org": 1, "repo": 2}}) == "acc"
    assert cluster.ask_as_strangers({"buckets": ["search"]}) == "abc"


def test_the_hint_of_the_caller_beats_that_of_the_target(cluster: Cluster) -> None:
    cluster.first, cluster.shared = "c", "b"
    assert cluster.ask_as_strangers(SEARCH) == "abb"
    assert cluster.ask(ALICE) == "bcc"
    assert cluster.ask({**SEARCH, "caller": {"account": None, "ip": "203.0.113.7"}}) == "bcc"
    assert cluster.ask({**SEARCH, "caller": {"account": "alice", "ip": "203.0.113.8"}}) == "ccc"


def test_a_caller_stays_at_the_asked_node_if_that_owns_its_bucket(cluster: Cluster) -> None:
    cluster.first, cluster.shared = "a", "c"
    assert cluster.ask(ALICE) == "aaa"
    assert cluster.ask_as_strangers(SEARCH) == "ccc"


def test_a_failed_owner_is_skipped_and_a_due_test_goes_before_a_hint(cluster: Cluster) -> None:
    cluster.shared = "c"
    assert cluster.ask_as_strangers(SEARCH) == "acc"
    cluster.broken = "c"
    assert cluster.ask_as_strangers(SEARCH) == "cabb"
    cluster.shared = "b"
    assert cluster.ask_as_strangers(SEARCH) == "abb"
    cluster.broken = ""
    cluster.now += 1
    assert cluster.ask_as_strangers(SEARCH) == "cbb"


@pytest.mark.parametrize(("distance", "silence", "third"), [(0, 0, "b"), (0.005, 0.019, "c"), (0.005, 0.021, "b")])
def test_calls_do_not_pile_up_at_an_owner_that_is_overdue(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch, distance: float, silence: float, third: str
) -> None:
    monkeypatch.setattr("weir_client._calls._nodes.Nodes.distance", lambda _: distance)
    cluster.first = "c"
    assert cluster.ask(ALICE) == "acc"
    cluster.hanging = "c"
    cluster.asked.clear()

    def begin_call(count: int) -> None:
        threads.submit(cluster.weir.decide, ALICE)
        eventually(lambda: len(cluster.asked) == count)

    with ThreadPoolExecutor() as threads:
        try:
            for count in (1, 2, 3):
                begin_call(count)
                cluster.now += silence / 2
        finally:
            cluster.resume.set()
    assert cluster.asked == ["c", "c", third]


def test_an_unknown_owner_clears_a_hint(cluster: Cluster) -> None:
    cluster.first, cluster.shared = "b", "c"
    assert cluster.ask(ALICE) == "abb"
    cluster.first = "stranger"
    assert cluster.ask(ALICE) == "bcc"
    cluster.shared = "stranger"
    assert cluster.ask(ALICE) == "cbc"


def test_malformed_and_missing_headers_change_nothing(cluster: Cluster) -> None:
    cluster.first, cluster.shared = "b", "c"
    assert cluster.ask(ALICE) == "abb"
    for value in (None, "", "a", "a ", "a  a", "a a a", "a\ta"):
        cluster.headers = {} if value is None else {"Weir-Hop": value, "Weir-Shared": value}
        assert cluster.ask(ALICE) == "bbb", value
        assert cluster.ask_as_strangers(SEARCH) == "ccc", value
        assert cluster.ask({"route": "GET /", "caller": {"account": "bob"}}) == "abc", value


def test_old_nodes_give_hints_only_for_callers(cluster: Cluster) -> None:
    cluster.first = "b"
    assert cluster.ask(ALICE) == "abb"
    assert cluster.ask_as_strangers(SEARCH) == "abc"


def test_only_single_decisions_that_may_be_repeated_use_and_give_hints(cluster: Cluster) -> None:
    cluster.first = cluster.shared = "b"
    assert cluster.thrice(lambda: cluster.weir.decide_all([ALICE])) == "abb"
    cluster.first = cluster.shared = "c"
    assert cluster.ask({**ALICE, "action": "charge"}) == "abc"
    assert cluster.thrice(lambda: cluster.weir.decide_all([ALICE, ALICE])) == "abc"
    assert cluster.thrice(lambda: cluster.weir.allowance("login", ALICE)) == "abc"
    assert cluster.ask(ALICE) == "bcc"


def test_invalid_requests_reach_a_node(cluster: Cluster) -> None:
    assert cluster.ask({"caller": None, "path": 7}) == "abc"
    assert cluster.ask({"caller": "a", "route": ["b"], "params": "c"}) == "abc"
    assert cluster.ask({"caller": {"account": []}, "route": "GET /", "params": {1: [], "a": None}}) == "abc"


def owned() -> Response:
    answer = Response()
    answer.shared = b"a a"
    return answer


def test_a_colliding_caller_is_unknown() -> None:
    hints, one, other = Hints(2), (0x01001234, None), (0xFF001234, None)
    hints.learn(0, one, owned())
    assert (hints.owner(one), hints.owner(other)) == (0, None)
    hints.learn(1, other, owned())
    assert (hints.owner(one), hints.owner(other)) == (None, 1)


def test_nodes_beyond_index_254_get_no_hints() -> None:
    hints, keys = Hints(300), (0x01000000, None)
    for node, owner in ((0, 0), (254, 254), (255, None), (256, None)):
        hints.learn(node, keys, owned())
        assert hints.owner(keys) == owner
