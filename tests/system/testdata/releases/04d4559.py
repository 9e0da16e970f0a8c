"""A program written for the client of release 04d4559.

Its argument is the URL of a node with 04d4559.yaml, whose clock stands still.
"""

import asyncio
import sys
from wsgiref.types import StartResponse, WSGIEnvironment

import limits
import limits.storage
import limits.strategies
from werkzeug.test import Client as WSGIClient

import weir_client.limits  # noqa: F401 (it registers the scheme of the storage)
from weir_client import AsyncClient, Check, Client, wsgi

URL = sys.argv[1]
weir = Client([URL], when_away="raise", timeout=60, max_connection_age=3600)


def expect(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


def provider(key: str) -> list[Check]:
    return [{"key": key, "limit": 10, "window": "10h", "burst": 1, "wait": "90m"}]


def use_turns() -> None:
    expect(weir.wait(provider("free")).allowed, True)
    expect(weir.check(provider("free")).delay, 3600)
    weir.pause(provider("paused"), 7200)
    expect(weir.wait(provider("paused")).allowed, False)


async def use_async_turns() -> None:
    async with AsyncClient(URL, when_away="raise", timeout=60) as client:
        expect((await client.wait(provider("async"))).allowed, True)
        await client.pause(provider("async"), 7200)
        expect((await client.wait(provider("async"))).allowed, False)


def use_notices() -> None:
    def app(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
        start_response("200 OK", [])
        return []

    effects: list[str] = []
    limited = wsgi.WeirMiddleware(
        app,
        weir,
        caller=lambda _: {"account": "1"},
        params=lambda _: {"org": "acme"},
        details=lambda _: {"cost": 300},
        on_notice=lambda _, decision: effects.extend(decision.effects),
    )
    for _ in range(3):
        WSGIClient(limited).post("/chat").close()
    expect(effects, ["notify:monthly:50"])


def use_storage() -> None:
    """Its keys must not change, because processes with both clients share the counts during a rollout."""
    storage = limits.storage.storage_from_string(URL.replace("http", "weir") + "?timeout=60")
    for name, limiter in {
        "fixed": limits.strategies.FixedWindowRateLimiter(storage),
        "moving": limits.strategies.MovingWindowRateLimiter(storage),
    }.items():
        expect([limiter.hit(limits.parse("2/minute"), name) for _ in range(3)], [True, True, False])
    checks: list[Check] = [
        {"key": "LIMITS:LIMITER/fixed/2/1/minute", "limit": 9, "fixed": "60s"},
        {"key": "LIMITS:LIMITER/moving/2/1/minute", "limit": 9, "rolling": "60s"},
    ]
    expect([result.used for result in weir.check(checks, action="peek").checks], [3, 2])


with weir:
    use_turns()
    asyncio.run(use_async_turns())
    use_notices()
    use_storage()
