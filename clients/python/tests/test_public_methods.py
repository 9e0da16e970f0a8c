"""Applications mock and override the clients' public methods, so the other parts must call those."""

import asyncio
from typing import Any
from unittest.mock import AsyncMock

import flask
import pytest
from harness import PATIENCE, Fake, Node
from starlette.responses import Response
from test_permits import REQUEST, TAKE, script, sent
from test_routers import Api

from weir_client import AsyncClient, Client, Decision, Request, asgi, wsgi
from weir_client.flask import Weir
from weir_client.limits import AsyncWeirStorage, WeirStorage

STREAM: Request = {"route": "GET /stream", "caller": {"account": "public"}}


def record(kind: type, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    called: list[str] = []

    def wrap(name: str, method: Any) -> Any:
        def wrapper(*args: Any, **options: Any) -> Any:
            called.append(name)
            return method(*args, **options)

        return wrapper

    for name in ("decide", "decide_all", "check", "keep"):
        monkeypatch.setattr(kind, name, wrap(name, getattr(kind, name)))
    return called


def test_parts_call_the_methods_of_client(node: Node, key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    called = record(Client, monkeypatch)
    with Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
        Api(wsgi.WeirMiddleware(flask.Response(), weir, caller=lambda _: {"account": key})).send("GET /stream")
        app = flask.Flask(__name__)
        app.get("/stream")(lambda: "")
        Weir(app, client=weir, caller=lambda _: {"account": key})
        Api(app).send("GET /stream")
        weir.acquire(STREAM).finish(200)
        weir.acquire([{"key": key, "limit": 1, "hold": "1h"}]).finish(200)
    WeirStorage(f"weir://{node.host}?timeout={PATIENCE}").incr(f"LIMITER/{key}/5/1/minute", 60)
    assert called == ["decide", "keep"] * 3 + ["check", "keep", "check"]


def test_parts_call_the_methods_of_async_client(node: Node, key: str, monkeypatch: pytest.MonkeyPatch) -> None:
    called = record(AsyncClient, monkeypatch)
    weir = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)

    async def main() -> None:
        async with weir, weir.acquire(STREAM), weir.acquire([{"key": key, "limit": 1, "hold": "1h"}]):
            await AsyncWeirStorage(f"async+weir://{node.host}?timeout={PATIENCE}").incr(f"LIMITER/{key}/5/1/minute", 60)

    Api(asgi.WeirMiddleware(Response(), weir, caller=lambda _: {"account": key}), True, weir).send("GET /stream")
    asyncio.run(main())
    assert called == ["decide", "keep"] * 2 + ["check", "keep", "check"]


def test_mock_of_decide_answers_the_middleware(dead: str) -> None:
    weir: Any = AsyncClient(f"http://{dead}", when_away="closed")
    weir.decide = AsyncMock(return_value=Decision(allowed=True))
    assert Api(asgi.WeirMiddleware(Response(), weir), True).statuses("GET /") == [200]


def test_take_that_is_cancelled_inside_an_override_is_undone_as_it_was_sent(fake: Fake) -> None:
    class Tenant(AsyncClient):
        async def decide(self, request: Request) -> Decision:
            await asyncio.create_task(super().decide({**request, "params": {"org": "acme"}}))
            raise asyncio.CancelledError

    async def main() -> None:
        async with Tenant(fake.url, when_away="raise", timeout=PATIENCE) as weir, weir.acquire(REQUEST):
            pytest.fail("the work has run")

    script(fake, TAKE)
    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())
    assert [refund["params"] for refund in sent(fake, "refund")] == [{"org": "acme"}]
