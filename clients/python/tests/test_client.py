import socket
import ssl
import threading
from pathlib import Path
from typing import Any

import pytest
import trustme
from harness import ALLOWED, PATIENCE, RESTART_IP, Connect, Fake, Node, host_of, response, set_clock

from weir_client import AwayError, Check, Client, RequestError
from weir_client.limits import WeirStorage


def test_decide(connect: Connect, node: Node, key: str) -> None:
    weir, request = connect(node.url), {"route": "POST /login", "caller": {"account": key}}
    assert weir.decide(request).headers == {"X-Left": "1"}
    allowed, invalid, refused = weir.decide_all([request, request | {"route": "GET /nowhere"}, request])
    assert (bool(allowed), bool(invalid), bool(refused)) == (True, False, False)
    assert (type(invalid.error), invalid.error.field) == (RequestError, "route")
    assert (refused.status, refused.body["code"], refused.buckets[-1].bucket) == (429, "RATE_LIMITED", "login")
    with pytest.raises(RequestError):
        weir.decide_all([request] * 1001)


def test_allowance(connect: Connect, node: Node, key: str) -> None:
    weir = connect(node.url)
    assert [weir.allowance("log_in", {"subject": {"account": key}}).allowed for _ in range(2)] == [True, False]


def test_actions(connect: Connect, node: Node, key: str) -> None:
    weir, checks = connect(node.url), [{"key": key, "limit": 10, "window": "300d", "cost": 6}]
    results = [weir.check(checks, action=a).checks[0] for a in ("take", "peek", "charge", "refund", "reset")]
    assert [(r.remaining, r.debt) for r in results] == [(4, 0), (4, 0), (0, 2), (4, 0), (10, 0)]


def test_settle_corrects_costs_and_frees_slots(connect: Connect, node: Node, key: str) -> None:
    weir, request = connect(node.url), {"route": "POST /chat", "caller": {"account": key}, "costs": {"prompt": 7}}
    reservation = weir.reserve(request, {"output": 500})
    assert reservation
    assert not weir.reserve(request, {"output": 1})
    for used in (5, {"prompt": 1}, {"output": -1}, {"output": float("nan")}, {"output": None}):
        with pytest.raises(ValueError, match="used"):
            reservation.settle(used)
    reservation.settle({"output": 120})
    assert [b.used for b in weir.decide(request | {"action": "peek"}).buckets[-3:]] == [7, 120, 0]


def test_reserve_checks(connect: Connect, node: Node, key: str) -> None:
    weir = connect(node.url)
    checks = [
        {"key": key, "limit": 100, "period": "360d"},
        {"key": key, "limit": 100, "window": "300d", "cost": 1},
        {"key": key, "limit": 100, "hold": "1h"},
    ]
    reservation = weir.reserve(checks, 20)
    assert [c.remaining for c in reservation.decision.checks] == [80, 99, 99]
    reservation.settle(30)
    assert [c.remaining for c in weir.check(checks, action="peek").checks] == [70, 99, 100]


def test_keep_releases_after_an_error(connect: Connect, node: Node, key: str) -> None:
    weir, checks = connect(node.url), [{"key": key, "limit": 1, "hold": "1h"}]
    with pytest.raises(KeyError), weir.keep(checks, weir.check(checks)):
        assert weir.check(checks).reason == "concurrency"
        raise KeyError
    assert weir.check(checks)


def test_keep_renews_after_a_failure(connect: Connect, fake: Fake) -> None:
    renewed = threading.Event()

    def reply(_: Any) -> bytes:
        if len(fake.calls) == 1:
            return response([ALLOWED | {"hold": "h", "hold_for": 0.003}])
        if len(fake.calls) == 5:
            renewed.set()
        return b"" if len(fake.calls) in (2, 3) else response([ALLOWED])

    fake.reply, weir = reply, connect(fake.url)
    with weir.keep({"route": "r"}, weir.decide({"route": "r"})):
        assert renewed.wait(PATIENCE)
    assert fake.calls[1:5] == [[{"route": "r", "action": "renew", "hold": "h"}]] * 4
    assert [{"route": "r", "action": "release", "hold": "h"}] in fake.calls


@pytest.mark.parametrize(("when_away", "status", "words"), [("open", 0, "uncounted"), ("closed", 503, "are refused")])
def test_unreachable(connect: Connect, dead: str, caplog: Any, when_away: str, status: int, words: str) -> None:
    weir = connect(f"http://{dead}", when_away=when_away)
    decision = weir.decide({"route": "r"})
    assert (decision.allowed, decision.status, decision.away) == (not status, status, True)
    assert weir.check([{"key": "k", "limit": 1, "window": "1s"}]).checks[0].allowed == (not status)
    [line] = caplog.messages
    assert line.startswith(f"no weir node answered: http://{dead}: ") and line.endswith(words)
    with pytest.raises(AwayError):
        weir.decide({"route": "r", "action": "reset"})


def test_silent_node_times_out(connect: Connect) -> None:
    errors: list[AwayError] = []
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert (
            connect(f"http://{host_of(silent)}", timeout=0.05, when_away="open", on_away=errors.append).decide({}).away
        )
    assert ["timed out" in str(error) for error in errors] == [True]


def test_failed_node_is_skipped(connect: Connect, fake: Fake, node: Node, key: str, monkeypatch: Any) -> None:
    fake.reply, weir = lambda _: b"", connect([fake.url, node.url])
    for now, calls in ((1e9, 1), (1e9 + 0.9, 1), (1e9 + 1, 2)):
        set_clock(monkeypatch, lambda now=now: now)
        assert all(weir.check([{"key": key, "limit": 12, "window": "300d"}]) for _ in range(4))
        assert len(fake.calls) == calls


def test_invalid_request_does_not_fail_open(connect: Connect, node: Node, caplog: Any) -> None:
    weir = connect(node.url, when_away="open")
    for _ in range(2):
        with pytest.raises(RequestError) as caught:
            weir.decide({"route": "GET /nowhere", "caller": {"account": 1}})
    assert (caught.value.status, caught.value.field) == (400, "route")
    assert caplog.messages == [f"weir rejected a request: {caught.value}"]


def test_token_tls_and_restart(connect: Connect, binary: str, tmp_path: Path, key: str, caplog: Any) -> None:
    ca, tls, pem, tokens = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), tmp_path / "pem", tmp_path / "tokens"
    ca.configure_trust(tls)
    ca.cert_pem.write_to_path(tmp_path / "ca")
    ca.issue_cert(RESTART_IP).private_key_and_cert_chain_pem.write_to_path(pem)
    token, checks = f"{key}/{key}+=", [{"key": "k", "limit": 9, "window": "300d"}]
    tokens.write_text(f"decide {token}\n")
    with Node(binary, f"--tls-cert={pem}", f"--tls-key={pem}", f"--tokens-file={tokens}", ip=RESTART_IP) as node:
        url = f"https://{node.host}"
        with pytest.raises(RequestError) as caught:
            connect(url, tls=tls, token="wrong", when_away="open").check(checks)
        remedy = "set the option token to one of role decide from the nodes' --tokens-file"
        assert (caught.value.status, caplog.messages) == (401, [f"weir rejected the token: {caught.value}; {remedy}"])
        with pytest.raises(AwayError, match="CERTIFICATE_VERIFY_FAILED"):
            connect(url, token=token).check(checks)
        assert WeirStorage(f"weirs://:{token}@{node.host}?ca_file={tmp_path}/ca&timeout={PATIENCE}").incr("k", 60) == 1

        weir = connect(url, tls=tls, token=token + "\r\n")
        assert [weir.check(checks).checks[0].remaining for _ in range(2)] == [8, 7]
        node.stop()
        node.start()  # a charge on the old connection would be lost
        assert weir.check(checks, action="charge").checks[0].remaining == 8


@pytest.mark.parametrize(
    "template",
    [
        b"HTTP/1.1 200 OK\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n27\r\n%b\r\n0\r\n\r\n",
        b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.0 200 OK\r\n\r\n%b",
    ],
)
def test_reads_answers_of_proxies_and_newer_nodes(connect: Connect, fake: Fake, template: bytes) -> None:
    fake.reply = lambda _: template % b'[{"allowed":true,"buckets":[],"new":1}]'
    assert connect(fake.url).decide({})


@pytest.mark.parametrize("reply", [b"-ERR\r\n", *map(response, ["[]", "[1]", "null", '{"a":1}', '[{"allowed":"no"}]'])])
def test_other_servers_give_no_decision(connect: Connect, fake: Fake, reply: bytes) -> None:
    fake.reply = lambda _: reply
    with pytest.raises(AwayError, match="the answer is not"):
        connect(fake.url).decide({})


@pytest.mark.parametrize(
    ("name", "value"),
    [
        *(("nodes", url) for url in ("", "host:8080", "http://a:secret@host", "http://a..b", "http://a/\r\nX: y")),
        ("token", "decide secret"),
        ("timeout", 0),
        ("max_connection_age", 0),
        ("tls", "ca.pem"),
        ("on_away", "open"),
        ("when_away", "throw"),
    ],
)
def test_invalid_options(name: str, value: Any) -> None:
    options: Any = {"nodes": "http://host", "when_away": "open", name: value}
    with pytest.raises(ValueError, match=f"^{name}: (?!.*secret)"):
        Client(**options)


def test_settles_in_the_period_of_the_reservation(connect: Connect, fake: Fake) -> None:
    fake.reply = lambda _: response([ALLOWED | {"reserved_at": "then"}])
    request: Any = {"params": {"org": "acme"}}
    reservation = connect(fake.url).reserve(request, 5)
    request["params"]["org"] = "changed"
    reservation.settle(7)
    assert fake.calls[1] == [{"params": {"org": "acme"}, "action": "charge", "cost": 2, "reserved_at": "then"}]


@pytest.mark.parametrize("block_for", ["300d", ["300d", "366d"]])
def test_block_for(connect: Connect, node: Node, key: str, block_for: str | list[str]) -> None:
    weir = connect(node.url)
    check: Check = {"key": key, "limit": 1, "window": "1d", "block_for": block_for}
    assert [round(weir.check([check]).checks[0].retry_after / 86400) for _ in range(2)] == [0, 300]
    weir.check([check], action="refund")
    assert not weir.check([check])
    weir.check([check], action="reset")
    assert weir.check([check])
