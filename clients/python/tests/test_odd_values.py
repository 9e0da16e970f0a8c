"""Values that JSON or a node cannot carry must not make a request cheap or free."""

import math
from collections.abc import Iterator
from typing import Any

import pytest
from harness import Connect, Fake, Node

from weir_client import RequestError, _log

WARNING = "a cost or limit is NaN or infinite; check how you compute it"


@pytest.fixture(autouse=True)
def forget_warnings() -> Iterator[None]:
    _log.warn_once.cache_clear()
    yield
    _log.warn_once.cache_clear()


def test_huge_value_is_rejected_and_no_outage(connect: Connect, node: Node, key: str) -> None:
    weir = connect(node.url, when_away="open")
    with pytest.raises(RequestError) as raised:
        weir.allowance("log_in", {"subject": {"account": "x" * (20 << 20)}})
    assert raised.value.status == 413
    assert [weir.allowance("log_in", {"subject": {"account": key}}).allowed for _ in range(2)] == [True, False]


def test_huge_value_is_not_sent(connect: Connect, fake: Fake) -> None:
    """A node hangs up while it is being sent, so its 413 may never be read."""
    weir, rest = connect(fake.url), len('[{"route":""}]')
    assert weir.decide({"route": "x" * ((4 << 20) - rest)})
    with pytest.raises(RequestError, match="more than 4194304 bytes of body"):
        weir.decide({"route": "x" * ((4 << 20) - rest + 1)})
    assert len(fake.calls) == 1


def test_infinite_cost_is_refused(connect: Connect, node: Node, key: str, caplog: Any) -> None:
    weir = connect(node.url)
    request = {"route": "GET /team", "params": {"org": key}, "caller": {"account": key}, "costs": {"rows": math.inf}}
    check = {"key": key, "limit": 10, "window": "300d", "cost": math.inf}
    decisions = [
        weir.decide(request),
        weir.decide(request | {"action": "peek"}),
        *weir.decide_all([request]),
        weir.check([check]),
        weir.reserve([check, {"key": f"{key}/tokens", "limit": 10, "window": "300d"}], 1).decision,
    ]
    assert [(d.allowed, any(result.never for result in (*d.buckets, *d.checks))) for d in decisions] == [
        (False, True)
    ] * 5
    assert caplog.messages == [WARNING]


@pytest.mark.parametrize(
    "fields",
    [{"cost": math.nan}, {"cost": -math.inf}, {"limits": {"login": math.nan}}, {"limits": {"login": math.inf}}],
)
def test_other_values_that_become_null_get_a_warning(connect: Connect, fake: Fake, fields: Any, caplog: Any) -> None:
    weir = connect(fake.url)
    weir.decide({"route": "POST /login", "cost": None, "limits": {"login": 5}})
    assert caplog.messages == []
    weir.decide({"route": "POST /login", **fields})
    assert caplog.messages == [WARNING]


def test_infinite_charge_makes_no_endless_debt(connect: Connect, fake: Fake, caplog: Any) -> None:
    connect(fake.url).decide({"route": "POST /login", "action": "charge", "cost": math.inf})
    assert (fake.calls, caplog.messages) == ([[{"route": "POST /login", "action": "charge", "cost": None}]], [WARNING])
