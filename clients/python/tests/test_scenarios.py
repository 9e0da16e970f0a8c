"""Runs clients/scenarios.json, which the clients for all languages share."""

import json
import socket
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest
from harness import HERE, Connect, Fake, response

from weir_client import AwayError, RequestError
from weir_client._transport._async_pool import AsyncPool
from weir_client._transport._http import Address
from weir_client._transport._pool import Exchange

SCENARIOS = json.loads((HERE / "../../scenarios.json").read_text())
Script = Callable[[list[str]], list[Any]]


@pytest.fixture
def script(fake: Fake, dead: str, monkeypatch: pytest.MonkeyPatch) -> Script:
    """Gives each call the next reply, and returns the requests. All faults but a hang occur on real sockets."""
    replies: list[Any] = []
    sent: list[Any] = []
    resolve = socket.getaddrinfo

    def getaddrinfo(host: str, *args: Any, **options: Any) -> Any:
        if host != "127.0.0.1":
            raise socket.gaierror("unknown name")
        return resolve(host, *args, **options)

    def intercept(post: Any) -> Any:
        def scripted(pool: Any, path: str, body: bytes, seconds: float, _attempt: Any) -> Any:
            sent.append({name: value for name, value in json.loads(body)[0].items() if name not in ("route", "mode")})
            url = fake.url
            match replies.pop(0):
                case {"answer": answer}:
                    fake.reply = lambda _: response([answer])
                case {"status": status, "type": content_type, "body": content}:
                    fake.reply = lambda _: response(content, status, content_type)
                case {"fault": "lost"}:
                    fake.reply = lambda _: b""
                case {"fault": "hang"}:
                    raise TimeoutError
                case {"fault": fault}:
                    url = {"refused": f"http://{dead}", "unresolved": "http://node.invalid"}[fault]
            pool.close()
            pool._address = Address(url, None, None)
            return post(pool, path, body, seconds)

        return scripted

    def exchange(*step: Any) -> Any:
        post = intercept(lambda *step: Exchange(*step).finish())
        return SimpleNamespace(finish=lambda: post(*step))

    def script(names: list[str]) -> list[Any]:
        replies[:], sent[:] = [SCENARIOS["replies"][name] for name in names], []
        return sent

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    monkeypatch.setattr("weir_client._calls._sender.Exchange", exchange)
    monkeypatch.setattr(AsyncPool, "post", intercept(AsyncPool.post))
    return script


def result_of(call: Callable[[Any], object], argument: object) -> str:
    try:
        call(argument)
    except AwayError:
        return "away"
    except RequestError:
        return "invalid"
    return "answer"


@pytest.mark.parametrize("case", SCENARIOS["failover"], ids=lambda case: "; ".join(case["replies"]))
def test_failover(connect: Connect, fake: Fake, script: Script, case: Any) -> None:
    for action in case["actions"]:
        sent, weir = script(case["replies"]), connect([fake.url] * case["addresses"])
        result = result_of(weir.decide, {"route": "GET /", "action": action})
        assert (result, len(sent)) == (case["result"], len(case["replies"])), action


@pytest.mark.parametrize("case", SCENARIOS["repeats"], ids=lambda case: "; ".join(case["replies"]))
def test_repeats(connect: Connect, fake: Fake, script: Script, case: Any) -> None:
    script(case["replies"])
    decision = connect([fake.url] * 2).decide({"route": "GET /", "action": case["action"]})
    assert (decision.degraded, decision.taken) == (case["degraded"], case["taken"])


@pytest.mark.parametrize("case", SCENARIOS["settling"], ids=lambda case: case["name"])
def test_settling(connect: Connect, fake: Fake, script: Script, case: Any) -> None:
    sent = script(case["replies"])
    reservation = connect([fake.url] * 2, when_away="open").reserve({"route": "GET /"}, case["estimate"])
    assert result_of(reservation.settle, case["used"]) == ("away" if case.get("fails") else "answer")
    reservation.settle(case["used"])
    assert sent == case["sent"]
