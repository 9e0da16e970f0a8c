"""The storage before, during and after the upgrade of a cluster to fixed and rolling."""

import json
import time
import urllib.request
from typing import Any

import limits
import pytest
from harness import PATIENCE, Fake, Node, response
from limits.strategies import STRATEGIES

from weir_client import RequestError
from weir_client._calls import _upgrade
from weir_client._stores import _counters
from weir_client.limits import WeirStorage

YEAR = 360 * 86400  # as limits defines it
LIMIT = limits.parse("5/year")
OLD_NODE = {"status": 400, "detail": "unknown member", "field": "checks[0].fixed"}
OLD_MEMBER = {"status": 400, "detail": 'the node "a" cannot count this; upgrade it first', "field": "checks[0]"}


class Cluster:
    """Forwards calls to a real node. While it has a problem, it rejects fixed and rolling with that."""

    def __init__(self, fake: Fake, node: Node, prefix: str) -> None:
        self.problem: object = OLD_NODE
        self.now = 0.0
        self.storage = WeirStorage(fake.url.replace("http", "weir"), timeout=PATIENCE, key_prefix=prefix)
        self._node = node
        fake.reply = self._reply

    def upgrade(self) -> None:
        self.problem = None
        self.now += _upgrade.RETRY_INTERVAL

    def _reply(self, calls: Any) -> bytes:
        if self.problem and any(check.keys() & {"fixed", "rolling"} for check in calls[0]["checks"]):
            return response([{"error": self.problem}])
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(f"{self._node.url}/v1/check", json.dumps(calls).encode(), headers)
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            return response(answer.read().decode())


@pytest.fixture
def cluster(fake: Fake, node: Node, key: str, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    cluster = Cluster(fake, node, key)
    for module in (_counters, _upgrade):
        monkeypatch.setattr(module, "monotonic", lambda: cluster.now)
    return cluster


def kinds(fake: Fake) -> list[str]:
    """Return the kinds of checks in each call so far."""
    return ["+".join("period" if "period" in c else "fixed" for c in call["checks"]) for [call] in fake.calls]


@pytest.mark.parametrize("problem", [OLD_NODE, OLD_MEMBER])
def test_counts_in_periods_warns_once_and_tries_again(cluster: Cluster, fake: Fake, problem: Any, caplog: Any) -> None:
    cluster.problem = problem
    for count, cluster.now in enumerate((0, 9, 10), 1):
        assert cluster.storage.incr("k", YEAR) == count
    assert kinds(fake) == ["fixed+period", "period", "period", "fixed+period", "period"]
    assert [(r.levelname, "until all nodes are upgraded" in r.message) for r in caplog.records] == [("WARNING", True)]
    with pytest.raises(ValueError, match="upgrade the nodes"):
        cluster.storage.get("k")


def test_other_rejections_are_raised(cluster: Cluster) -> None:
    cluster.problem = {"status": 400, "detail": "too long", "field": "checks[0].fixed"}
    with pytest.raises(RequestError, match="too long"):
        cluster.storage.incr("k", YEAR)


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_upgrade_refills_nothing(cluster: Cluster, strategy: str) -> None:
    weir = STRATEGIES[strategy](cluster.storage)
    for _ in range(2):
        weir.clear(LIMIT)
        assert weir.hit(LIMIT, cost=3)
        assert weir.get_window_stats(LIMIT).remaining == 2
    cluster.upgrade()
    assert weir.get_window_stats(LIMIT).remaining == 2
    assert [weir.hit(LIMIT) for _ in range(3)] == [True, True, False]
    assert weir.get_window_stats(LIMIT).remaining == 0
    weir.clear(LIMIT)
    assert weir.get_window_stats(LIMIT).remaining == 5


def test_carried_count_ends_with_its_period(cluster: Cluster) -> None:
    cluster.storage.incr("k", YEAR)
    cluster.upgrade()
    assert cluster.storage.incr("k", YEAR) == 2
    assert round(cluster.storage.get_expiry("k") / 3600) == (time.time() // YEAR + 1) * YEAR / 3600


def test_periods_are_read_only_while_one_may_be_running(cluster: Cluster, fake: Fake) -> None:
    cluster.problem = None
    for cluster.now in (0, 959, 960):
        cluster.storage.incr("k", 900)
    assert kinds(fake) == ["fixed+period", "fixed+period", "fixed"]


def test_counts_in_periods_again_after_a_rollback(cluster: Cluster, fake: Fake) -> None:
    cluster.problem = None
    for count, cluster.now in enumerate((0, 2 * YEAR), 1):
        assert cluster.storage.incr("k", YEAR) == count
    cluster.problem = OLD_MEMBER
    assert [cluster.storage.incr("k", YEAR) for _ in range(2)] == [1, 2]
    assert kinds(fake) == ["fixed+period", "fixed", "fixed", "fixed", "period", "period"]
