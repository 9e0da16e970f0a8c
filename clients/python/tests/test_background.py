"""Tests in the background, with real sockets and processes."""

import socket
import subprocess
import sys
from typing import Any

import pytest
from harness import ALLOWED, PATIENCE, Connect, Fake, eventually, host_of, response

FROM_PRIMARY = response([ALLOWED]).replace(b"\r\n", b"\r\nWeir-Hop: a a\r\n", 1)

# Both nodes have hung, and one is back. The other's test would take an hour. The process never counts as idle.
RECOVERS = """
import sys
model = sys.argv[1]
if model.endswith("gevent"):
    from gevent import monkey
    monkey.patch_all(thread=model != "half gevent", select=model != "blocking gevent")
import asyncio, os, time
from weir_client import AsyncClient, Client
from weir_client._calls import _health

weir = (AsyncClient if model == "loops" else Client)(sys.argv[2:], when_away="closed", timeout=3600, on_away=id)
_health.STALE_TIME = 3600
weir._health.note_timeout()
for node in weir._health.nodes:
    node.skip_until = time.monotonic()
    node.timeouts = _health.MAX_TIMEOUTS
if model == "fork" and os.fork():
    sys.exit(os.wait()[1] != 0)

def is_answered():
    return not (asyncio.run(in_a_loop()) if model == "loops" else weir.decide({})).away

async def in_a_loop():
    async with weir:
        return await weir.decide({})

print(is_answered())
while not is_answered():
    time.sleep(0.005)
"""


@pytest.mark.parametrize("model", ["threads", "loops", "fork", "gevent", "half gevent"])
def test_process_recovers_and_ends_while_a_test_is_under_way(fake: Fake, model: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as hung:
        command = [sys.executable, "-c", RECOVERS, model, f"http://{host_of(hung)}", fake.url]
        result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=True)
    assert result.stdout == "False\n"
    assert [line for line in result.stderr.splitlines() if "answers again" not in line] == []
    assert [call[0].get("action") for call in fake.calls] == ["peek", None]


def test_requests_retry_if_a_test_would_block_all_greenlets(fake: Fake) -> None:
    command = [sys.executable, "-c", RECOVERS, "blocking gevent", fake.url]
    subprocess.run(command, capture_output=True, timeout=PATIENCE, check=True)
    assert fake.calls == [[{}]]


def test_requests_count_if_dns_fails_and_then_the_primary_dies(connect: Connect, fake: Fake, monkeypatch: Any) -> None:
    def fail(*_: Any, **__: Any) -> None:
        raise socket.gaierror(socket.EAI_AGAIN, "no answer")

    find = socket.getaddrinfo
    monkeypatch.setattr("random.SystemRandom.randrange", lambda *_: 0)
    monkeypatch.setattr("socket.getaddrinfo", lambda _, *rest, **options: find("127.0.0.1", *rest, **options))
    replies = iter([FROM_PRIMARY, response([ALLOWED]), b"", response([ALLOWED])])
    fake.reply = lambda _: next(replies)
    weir = connect([f"http://{name}.invalid:{fake.server_port}" for name in "ba"])
    weir.decide({})
    eventually(lambda: weir._health.nodes[0].passed_test)
    monkeypatch.setattr("socket.getaddrinfo", fail)
    assert weir.decide({})
    assert [call[0].get("action") for call in fake.calls] == [None, "peek", None, None]
