"""Uploads that wait for a slot on a connection of HTTP/2, with a scripted node and server."""

import asyncio

import pytest
from harness import PATIENCE
from test_slot_queue import ADMITTED, PLACED, REFUSED, asks, script

from weir_client import AsyncClient, asgi

CHUNK = 16 << 10
NO_HURRY = {**PLACED, "ask_in": 3600}  # only a waiter that is woken asks again


def upload(fake, size, **fields):
    """Posts a body, and returns the status and the bytes that the handler has read.

    Like Hypercorn, the server buffers ten messages, and ends a response by adding a disconnect to them.
    """
    statuses, lengths = [], []

    async def handler(scope, receive, send):
        while (message := await receive())["more_body"]:
            lengths.append(len(message["body"]))
        await send({"type": "http.response.start", "status": 200})
        await send({"type": "http.response.body"})

    async def main():
        messages = asyncio.Queue(10)

        async def read_connection():
            for _ in range(size // CHUNK):
                await messages.put({"type": "http.request", "body": bytes(CHUNK), "more_body": True})
            await messages.put({"type": "http.request", "body": b"", "more_body": False})

        async def send(message):
            if "status" in message:
                statuses.append(message["status"])
            else:
                await messages.put({"type": "http.disconnect"})

        scope = {"type": "http", "http_version": "2", "method": "POST", "path": "/", "headers": [], **fields}
        async with asyncio.timeout(PATIENCE), AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            reading = asyncio.create_task(read_connection())
            await asgi.WeirMiddleware(handler, weir)(scope, messages.get, send)
            reading.cancel()

    asyncio.run(main())
    return *statuses, sum(lengths)


def can_wait(fake):
    return [ask.get("can_wait", False) for ask in asks(fake) if "action" not in ask]


@pytest.mark.parametrize(("last", "want"), [(REFUSED, (429, 0)), (ADMITTED, (200, 2 << 20))])
@pytest.mark.parametrize("fields", [{}, {"http_version": "3"}, {"starlette.max_body_size": 100}])
def test_body_beyond_the_read_ahead_has_its_last_try_at_once(fake, fields, last, want):
    script(fake, lambda ask: NO_HURRY if ask.get("can_wait") else last)
    assert (upload(fake, 2 << 20, **fields), can_wait(fake)) == (want, [True, False])


@pytest.mark.parametrize(("version", "size"), [("2", 240 << 10), ("1.1", 2 << 20)])
def test_upload_that_stalls_no_other_waits(fake, version, size):
    script(fake, lambda _: {**PLACED, "ask_in": 0.001} if len(fake.calls) < 4 else ADMITTED)
    assert (upload(fake, size, http_version=version), can_wait(fake)) == ((200, size), [True] * 4)


def test_refusal_without_a_wait_does_not_block_the_connection(fake):
    script(fake, lambda _: REFUSED)
    assert upload(fake, 2 << 20) == (429, 0)
