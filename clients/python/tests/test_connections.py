"""How the clients open, reuse and replace connections."""

import asyncio
import select
import socket
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

import pytest
from harness import ALLOWED, PATIENCE, Connect, Fake, response

from weir_client import AsyncClient, Client

REFUSED = response([ALLOWED | {"allowed": False}])
Resolve = Callable[..., None]


@pytest.fixture
def resolve(monkeypatch: pytest.MonkeyPatch) -> Resolve:
    """Gives every name the addresses of these local ports."""
    monkeypatch.setattr("weir_client._transport._names.LATE_AFTER", PATIENCE)  # on a busy machine, too

    def resolve(*ports: int) -> None:
        def getaddrinfo(*_: Any, flags: int = 0, **__: Any) -> Any:
            if flags:
                raise socket.gaierror("not a numeric address")
            return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.1", port)) for port in ports]

        monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)

    return resolve


@pytest.fixture
def hanging() -> Iterator[int]:
    """A port at which connecting hangs, because its backlog is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        yield full.getsockname()[1]


def test_tries_the_next_address_of_a_name(connect: Connect, hanging: int, fake: Fake, resolve: Resolve) -> None:
    resolve(hanging, fake.server_port)
    assert connect("http://weir.test").decide({"action": "charge"})  # which gets only one try


def test_retry_goes_to_another_address(connect: Connect, fake: Fake, resolve: Resolve) -> None:
    with Fake() as broken, ExitStack() as stack:
        stack.callback(broken.shutdown)
        broken.reply = lambda _: b""
        resolve(broken.server_port, fake.server_port)
        assert connect("http://weir.test").decide({})
    assert (len(broken.calls), len(fake.calls)) == (1, 1)


@pytest.mark.parametrize(("options", "age"), [({}, 60), ({"max_connection_age": 10}, 10)])
def test_busy_connection_is_replaced_at_its_maximum_age(
    connect: Connect, fake: Fake, resolve: Resolve, monkeypatch: pytest.MonkeyPatch, options: Any, age: int
) -> None:
    now = 0.0
    for module in ("_http", "_pool", "_async_pool"):
        monkeypatch.setattr(f"weir_client._transport.{module}.monotonic", lambda: now, raising=False)
    with Fake() as new, ExitStack() as stack:
        stack.callback(new.shutdown)
        resolve(fake.server_port)
        weir = connect("http://weir.test", **options)
        for share in (0, 0.4, 0.79, 1):
            now = share * age
            weir.decide({})
            resolve(new.server_port)
    assert (len(fake.calls), len(new.calls)) == (3, 1)


@pytest.mark.parametrize("extra", [REFUSED, REFUSED[:9], b"junk"], ids=["whole", "part", "junk"])
def test_bytes_behind_an_answer_end_the_connection(connect: Connect, fake: Fake, extra: bytes) -> None:
    fake.reply, weir = lambda _: response([ALLOWED]) + extra, connect(fake.url)
    assert [(d.allowed, d.degraded) for d in (weir.decide({}), weir.decide({}))] == [(True, False)] * 2
    assert len(set(fake.ports)) == 2


def disturb(fake: Fake, repeat: bool, client_side: Any) -> None:
    """Repeat an answer on the idle connection or close it, and wait until that has reached the client's socket."""
    if repeat:
        fake.connections[0].sendall(REFUSED)
    else:
        fake.connections[0].shutdown(socket.SHUT_WR)
    assert select.select([client_side], [], [], PATIENCE)[0]


@pytest.mark.parametrize("repeat", [True, False], ids=["repeated answer", "closed"])
def test_disturbed_idle_connection_is_not_used(fake: Fake, repeat: bool) -> None:
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        weir.decide({})
        disturb(fake, repeat, weir._sender()._queue.nodes._nodes[0].pool._idle[0][0])
        decision = weir.decide({})
    assert (decision.allowed, decision.degraded) == (True, False)


@pytest.mark.parametrize("repeat", [True, False], ids=["repeated answer", "closed"])
@pytest.mark.parametrize("turns", [0, 1, 2])
def test_disturbed_idle_connection_is_not_used_by_a_busy_loop(fake: Fake, repeat: bool, turns: int) -> None:
    async def main() -> Any:
        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            await weir.decide({})
            transport = weir._sender()._queue.nodes._nodes[0].pool._idle[0][0].transport
            call = asyncio.create_task(weir.decide({}))
            for _ in range(turns):
                await asyncio.sleep(0)
            disturb(fake, repeat, transport.get_extra_info("socket"))
            return await call

    decision = asyncio.run(main())
    assert (decision.allowed, decision.degraded) == (True, False)
