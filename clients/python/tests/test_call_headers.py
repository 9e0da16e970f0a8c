"""The headers by which a node gives all tries of a call the same slots."""

import os
import random

import httpx
import pytest
from harness import ALLOWED, PATIENCE, response

from weir_client import Client

REQUEST = {"route": "GET /stream", "caller": {"account": "ann"}}
CHECKS = [{"key": "k", "limit": 1, "hold": "1h"}]
TAKES = {
    "decide": lambda weir: weir.decide(REQUEST),
    "decide_all": lambda weir: weir.decide_all([REQUEST]),
    "check": lambda weir: weir.check(CHECKS),
    "reserve": lambda weir: weir.reserve(REQUEST, 1),
}


def values(fake, name):
    return [headers[name] for headers in fake.headers]


@pytest.mark.parametrize("method", TAKES)
def test_tries_of_a_call_share_its_name_and_say_that_they_are_retries(connect, fake, method):
    weir = connect(fake.url)
    fake.reply = lambda _: b"" if len(fake.calls) == 1 else response([ALLOWED])
    TAKES[method](weir), TAKES[method](weir)
    first, retry, other = values(fake, "Weir-Call")
    assert first == retry != other
    assert values(fake, "Weir-Retry") == [None, "true", None]


def test_try_after_one_that_no_node_has_decided_is_no_retry(connect, fake):
    busy = response({"status": 503, "detail": "too many connections"}, 503, "application/problem+json")
    fake.reply = lambda _: busy if len(fake.calls) == 1 else response([ALLOWED])
    connect(fake.url).decide(REQUEST)
    assert values(fake, "Weir-Retry") == [None, None]


def test_permit_takes_no_lease_because_a_blocked_process_would_lose_it(connect, fake):
    fake.reply = lambda _: response([{**ALLOWED, "hold": "h", "hold_for": 3600}])
    with connect(fake.url).acquire(REQUEST):
        pass
    assert values(fake, "Weir-Renews") == [None, None]


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_forked_workers_with_one_seed_name_their_calls_differently(fake):
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        weir.decide(REQUEST)
        for _ in range(2):
            if (child := os.fork()) == 0:
                try:
                    random.seed(1)
                    weir.decide(REQUEST)
                finally:
                    os._exit(0)
            os.waitpid(child, 0)
    assert len(set(values(fake, "Weir-Call"))) == 3


def test_retry_after_a_lost_answer_gets_the_only_slot_again(connect, fake, node, key):
    def forward(requests):
        headers = {name: value for name, value in fake.headers[-1].items() if name.startswith("Weir-")}
        answer = httpx.post(f"{node.url}/v1/check", json=requests, headers=headers, timeout=PATIENCE)
        return b"" if len(fake.calls) == 1 else response(answer.text)

    fake.reply = forward
    weir, checks = connect(fake.url), [{"key": key, "limit": 1, "hold": "1h"}]
    with weir.acquire(checks):
        assert not weir.check(checks)
    assert weir.check(checks)
