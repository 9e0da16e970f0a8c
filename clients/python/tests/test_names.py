"""The clients keep their nodes while DNS fails. tests/clients repeats this with the system's resolver."""

import asyncio
import os
import socket
import threading
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from typing import Any

import pytest
from harness import PATIENCE, Connect, Fake, eventually, response

from weir_client import AsyncClient, AwayError, Client, RequestError, WeirError

SERVFAIL = socket.gaierror(socket.EAI_AGAIN, "Temporary failure in name resolution")
NXDOMAIN = socket.gaierror(socket.EAI_NONAME, "Name or service not known")
NODATA = socket.gaierror(socket.EAI_NODATA, "No address associated with hostname")
DAY = 24 * 3600


class DNS:
    """Stands for getaddrinfo. An answer is a local port, or an error. While it is silent, look-ups wait."""

    def __init__(self, answer: int | OSError) -> None:
        self.answer = answer
        self.lookups = 0
        self.now = 0.0
        self.speaks = threading.Event()
        self.speaks.set()

    def __call__(self, _host: str, port: int, *_: Any, flags: int = 0, **__: Any) -> Any:
        if flags:
            raise NXDOMAIN
        self.lookups += 1
        self.speaks.wait(PATIENCE)
        if isinstance(self.answer, OSError):
            raise self.answer
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", ("127.0.0.1", self.answer or port))]

    def settle(self) -> None:
        """End the silence, and wait for the look-ups."""
        self.speaks.set()
        eventually(lambda: all(thread.name != "weir-lookup" for thread in threading.enumerate()))


@pytest.fixture
def dns(fake: Fake, monkeypatch: pytest.MonkeyPatch) -> Iterator[DNS]:
    dns = DNS(fake.server_port)
    monkeypatch.setattr(socket, "getaddrinfo", dns)
    monkeypatch.setattr("weir_client._transport._names.monotonic", lambda: dns.now)
    yield dns
    dns.settle()


@pytest.fixture
def other() -> Iterator[Fake]:
    with Fake() as other:
        yield other
        other.shutdown()


@pytest.fixture
def weir(connect: Connect, dns: DNS) -> Any:
    """A client that has had an answer, and opens a connection for each call."""
    weir = connect("http://weir.test", max_connection_age=1e-9)
    weir.decide({})
    return weir


@pytest.mark.parametrize("is_silent", [False, True])
def test_new_connections_open_while_dns_fails(weir: Any, dns: DNS, fake: Fake, is_silent: bool, caplog: Any) -> None:
    dns.answer = SERVFAIL
    if is_silent:
        dns.speaks.clear()
    for action in ["take", "charge"] * 3:
        assert not weir.decide({"action": action}).degraded
    assert len(fake.calls) == len(set(fake.connections)) == 7
    cause = "the look-up is late" if is_silent else ""
    assert [f"the last addresses of weir.test: {cause}" in message for message in caplog.messages] == [True]


def test_late_lookup_brings_a_new_address(weir: Any, dns: DNS, fake: Fake, other: Fake) -> None:
    dns.speaks.clear()
    dns.answer = other.server_port
    weir.decide({})
    dns.settle()
    dns.speaks.clear()
    weir.decide({})
    assert (len(fake.calls), len(other.calls)) == (2, 1)


@pytest.mark.parametrize("hangs", [False, True])
def test_charge_follows_a_node_that_has_moved_while_dns_is_slow(
    connect: Connect, dns: DNS, fake: Fake, hangs: bool, caplog: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("weir_client._transport._dial.TIMEOUT_STEPS", 1000)
    weir = connect("http://weir.test", max_connection_age=1e-9)

    def answer_late() -> None:
        eventually(lambda: bool(caplog.messages))
        threading.Timer(0.03, dns.speaks.set).start()

    with Fake() as old, ExitStack() as stack:
        dns.answer = old.server_port
        weir.decide({})
        old.shutdown()
        if hangs:  # a full backlog
            old.socket.listen(0)
            stack.enter_context(socket.create_connection(("127.0.0.1", old.server_port)))
        else:
            old.socket.close()
        dns.answer = fake.server_port
        dns.speaks.clear()
        threading.Thread(target=answer_late).start()
        assert not weir.decide({"action": "charge"}).degraded
    assert len(fake.calls) == 1


def test_address_of_a_missing_name_serves_for_two_minutes_after_weirs_answer(weir: Any, dns: DNS) -> None:
    dns.answer = NXDOMAIN
    for dns.now in 120, 240, 360:
        assert weir.decide({})
        dns.settle()
    dns.now += 121
    for dns.answer in NXDOMAIN, SERVFAIL:
        with pytest.raises(AwayError, match=dns.answer.strerror):
            weir.decide({})


@pytest.mark.parametrize("status", [200, 403, 404, 500, None])
def test_missing_name_loses_its_address_to_a_stranger(connect: Connect, dns: DNS, fake: Fake, status: Any) -> None:
    weir = connect("http://weir.test")
    for dns.answer in fake.server_port, NXDOMAIN:
        weir.close()
        assert weir.decide({})
        dns.settle()
    fake.reply = lambda _: response({}, status) if status else b"SSH-2.0\r\n"
    with pytest.raises(WeirError):
        weir.decide({})
    with pytest.raises(AwayError, match=NXDOMAIN.strerror):
        weir.decide({})
    assert len(fake.calls) == 3


def test_404_of_a_proxy_is_an_outage_only_for_a_path_that_weir_has_answered(weir: Any, fake: Fake) -> None:
    fake.reply = lambda _: response("404 page not found", 404, "text/plain")
    with pytest.raises(AwayError):
        weir.decide({})
    with pytest.raises(RequestError):
        weir.check([])
    replies = [response("", 403), response({"status": 404, "detail": "no"}, 404, "application/problem+json")]
    fake.reply = lambda _: replies.pop()
    while replies:
        with pytest.raises(RequestError):
            weir.decide({})


def test_no_data_keeps_the_addresses(weir: Any, dns: DNS) -> None:
    dns.answer = NODATA
    for dns.now in 1000, 2000:
        assert weir.decide({})
        dns.settle()


def test_fresh_answer_serves_whatever_the_clock_says(connect: Connect, dns: DNS, monkeypatch: Any) -> None:
    def frozen() -> float:  # freezegun leaves other threads the real clock
        return 0 if threading.current_thread().name == "weir-lookup" else 2 * DAY

    monkeypatch.setattr("weir_client._transport._names.monotonic", frozen)
    assert connect("http://weir.test").decide({})


def test_last_addresses_serve_for_a_day(connect: Connect, dns: DNS, monkeypatch: pytest.MonkeyPatch) -> None:
    now = 0
    monkeypatch.setattr("weir_client._transport._names.monotonic", lambda: now)
    weir = connect("http://weir.test", max_connection_age=1e-9)
    for now in 0, DAY // 2, DAY:  # noqa: B007
        assert weir.decide({})
        dns.answer = SERVFAIL
    now += 1
    with pytest.raises(AwayError, match="Temporary failure"):
        weir.decide({})


def test_connections_wait_again_once_dns_has_recovered(
    weir: Any, dns: DNS, fake: Fake, other: Fake, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("weir_client._transport._names.LATE_AFTER", PATIENCE)
    for dns.answer in SERVFAIL, fake.server_port, other.server_port:
        weir.decide({})
        dns.settle()
    assert (len(fake.calls), len(other.calls)) == (3, 1)


def test_ports_of_a_host_share_one_lookup(connect: Connect, dns: DNS, fake: Fake, other: Fake) -> None:
    dns.answer = 0
    weir = connect([f"http://weir.test:{node.server_port}" for node in (fake, other)], max_connection_age=1e-9)
    weir.decide({})
    dns.speaks.clear()
    for _ in range(5):
        weir.decide({})
    dns.settle()
    assert (len(fake.calls), len(other.calls), dns.lookups) == (3, 3, 2)


def test_lookup_may_outlast_its_event_loop(dns: DNS, caplog: Any) -> None:
    weir = AsyncClient("http://weir.test", when_away="raise", timeout=PATIENCE)

    async def decide() -> bool:
        async with weir:
            return bool(await weir.decide({}))

    for _ in range(3):
        assert asyncio.run(decide())
        dns.speaks.clear()
    dns.settle()
    assert (dns.lookups, len(caplog.messages)) == (2, 1)


@pytest.mark.filterwarnings("ignore:.*fork")
def test_child_inherits_addresses_but_no_running_lookup(dns: DNS, other: Fake) -> None:
    with Client("http://weir.test", when_away="raise", timeout=PATIENCE, max_connection_age=1e-9) as weir:
        weir.decide({})
        dns.speaks.clear()
        weir.decide({})
        if (child := os.fork()) == 0:
            with suppress(BaseException):
                dns.speaks = threading.Event()
                dns.answer = other.server_port
                weir.decide({})
                dns.settle()
                weir.decide({})
            os._exit(0)
        os.waitpid(child, 0)
    assert len(other.calls) == 1
