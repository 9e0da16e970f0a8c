"""Rare ways in which a request ends. tests/clients runs the usual ones on real servers."""

import asyncio
import threading
from contextlib import suppress
from types import SimpleNamespace
from typing import Any

import pytest
import werkzeug.test
from asgiref.sync import async_to_sync, sync_to_async
from harness import PATIENCE

from weir_client import AsyncClient, AwayError, Client, Decision, Refundable, asgi, wsgi
from weir_client._calls._queue import Queue
from weir_client._middleware import _django_asgi

REFUNDABLE: list[Refundable] = [
    {"bucket": "month", "statuses": ["4xx", "5xx"], "receipt": "M"},
    {"bucket": "sockets", "statuses": ["101"], "within": 1e6, "receipt": "S"},
    {"bucket": "drained", "statuses": ["4xx", "5xx"], "within": 0, "receipt": "D"},
]


@pytest.fixture
def refunds(monkeypatch: Any) -> list[Any]:
    """Takes are refundable, and refunds get no answer."""
    sent: list[Any] = []

    def call(_: Any, batch: Any) -> Any:
        [request] = batch[0].requests
        batch[0].answers = [Decision(allowed=True, refundable=REFUNDABLE, reserved_at="then")]
        if "undo" in request:
            sent.append((request["undo"], request["reserved_at"]))
            batch[0].answers = [AwayError("lost")]
        yield from ()

    monkeypatch.setattr(Queue, "call", call)
    return sent


def test_lost_refund_is_logged_once_and_changes_no_response(refunds: list[Any], dead: str, caplog: Any) -> None:
    app = wsgi.WeirMiddleware(werkzeug.Response("text", 401), Client(f"http://{dead}", when_away="raise"))
    assert [werkzeug.test.Client(app).get("/").text for _ in range(2)] == ["text"] * 2
    assert refunds == [(["month"], "then")] * 2
    assert caplog.messages == ["a refund has failed, so its request may stay counted: lost"]


@pytest.mark.parametrize("chunks", [0, 1])
def test_generator_is_refunded_only_before_its_first_chunk(refunds: list[Any], dead: str, chunks: int) -> None:
    def app(_: Any, start_response: Any) -> Any:
        start_response("200 OK", [])
        yield from [b"text"] * chunks
        raise KeyError

    with pytest.raises(KeyError):
        werkzeug.test.Client(wsgi.WeirMiddleware(app, Client(f"http://{dead}", when_away="raise"))).get(buffered=True)
    assert len(refunds) == 1 - chunks


@pytest.mark.parametrize(
    ("steps", "want"),
    [("accept close", ["sockets"]), ("close", ["month"]), ("", ["month"]), ("receive", None), ("cancel", None)],
)
def test_websocket(refunds: list[Any], dead: str, steps: str, want: Any) -> None:
    async def app(_: Any, receive: Any, send: Any) -> None:
        for step in steps.split():
            if step == "cancel":
                raise asyncio.CancelledError
            await (receive() if step == "receive" else send({"type": f"websocket.{step}"}))

    async def server(*_: Any) -> Any:
        return {"type": "websocket.disconnect"}

    limited = asgi.WeirMiddleware(app, AsyncClient(f"http://{dead}", when_away="raise"))
    with suppress(asyncio.CancelledError):
        asyncio.run(limited({"type": "websocket", "path": "/", "headers": []}, server, server))
    assert refunds == ([(want, "then")] if want else [])


def test_status_survives_a_cancellation_by_django() -> None:
    began, may_answer = threading.Event(), threading.Event()
    settled: list[int] = []
    outcome: Any = SimpleNamespace(settle=settled.append, may_refund=lambda: True)
    ended = threading.Event()

    def view(_: object) -> object:
        began.set()
        may_answer.wait(PATIENCE)
        return SimpleNamespace(status_code=401)

    def middleware() -> None:
        try:
            _django_asgi.respond_with_grace(async_to_sync(sync_to_async(view)), None, outcome)  # as Django nests them
        finally:
            ended.set()

    async def leave() -> None:
        request = asyncio.ensure_future(sync_to_async(middleware)())
        await asyncio.to_thread(began.wait, PATIENCE)
        request.cancel()
        may_answer.set()
        await asyncio.to_thread(ended.wait, PATIENCE)
        with pytest.raises(asyncio.CancelledError):
            await request

    asyncio.run(leave())
    assert (settled, outcome.is_cancelled) == ([401], True)
