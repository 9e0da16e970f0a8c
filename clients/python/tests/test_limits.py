"""The storage, with the real limits, Flask-Limiter and slowapi."""

import asyncio
import os
import random
import subprocess
import sys
import time
from contextlib import closing
from typing import Any

import fastapi
import flask
import flask_limiter.commands
import limits
import pytest
import slowapi
from harness import HERE, PATIENCE, Fake, Node, repetition, response
from limits.errors import ConfigurationError, StorageError
from limits.storage import storage_from_string
from limits.strategies import MovingWindowRateLimiter
from starlette.testclient import TestClient

from weir_client import AwayError
from weir_client.limits import WeirStorage

DAY = 86400
STRATEGIES = ["fixed-window", "moving-window", "sliding-window-counter"]


@pytest.fixture
def uri(node: Node, dead: str, key: str) -> str:
    return f"weir://{dead},{node.host}?timeout={PATIENCE}&key_prefix={key}"


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_agrees_with_the_memory_storage(uri: str, strategy: str, monkeypatch: pytest.MonkeyPatch) -> None:
    model, weir = (limits.strategies.STRATEGIES[strategy](storage_from_string(u)) for u in ("memory://", uri))
    aio = limits.aio.strategies.STRATEGIES[strategy](storage_from_string(f"async+{uri}-aio"))  # type: ignore[abstract]
    choose, now = random.Random(1).choice, 1_800_000_000.0
    monkeypatch.setattr(time, "time", lambda: now)
    with closing(asyncio.new_event_loop()) as loop:
        for _ in range(60):
            if strategy == "sliding-window-counter":  # only its windows follow the client's clock
                now += choose([0, 0, 0, 675, 1350]) * 8
            args = choose(limits.parse_many("5/day;9 per 12 hours")), choose(["a/1/day", "é" * 300])
            name = choose(["hit", "hit", "hit", "hit", "hit", "test", "test", "clear"])
            cost = {} if name == "clear" else {"cost": choose([0, 1, 1, 2, 6])}
            want, got, pending = (getattr(limiter, name)(*args, **cost) for limiter in (model, weir, aio))
            assert want == got == loop.run_until_complete(pending)
            stats = (
                model.get_window_stats(*args),
                weir.get_window_stats(*args),
                loop.run_until_complete(aio.get_window_stats(*args)),
            )
            assert len({s.remaining for s in stats}) == 1
            if strategy == "sliding-window-counter":
                assert [s.reset_time for s in stats] == [pytest.approx(stats[0].reset_time, abs=1e-3)] * 3
    assert not weir.hit(limits.parse("5/year"), cost=10**12)


def test_plain_key_is_counted_read_and_cleared(uri: str) -> None:
    storage, script = WeirStorage(uri), WeirStorage(uri)
    assert [storage.incr("failures:alice", 900, amount) for amount in (1, 3, -2)] == [1, 4, 2]
    assert script.get("failures:alice") == 2
    script.clear("failures:alice")
    assert storage.get("failures:alice") == 0


def days_left(end: float) -> int:
    return round((end - time.time()) / DAY)


def test_only_elastic_expiry_moves_the_end_that_the_first_hit_has_set(uri: str) -> None:
    storage = WeirStorage(uri)
    assert days_left(storage.get_expiry("k")) == 0
    for count, (days, elastic, left) in enumerate([(100, False, 100), (200, False, 100), (300, True, 300)], 1):
        assert storage.incr("k", days * DAY, elastic_expiry=elastic) == count
        assert days_left(storage.get_expiry("k")) == left


def test_moving_window_resets_when_its_oldest_hit_returns(fake: Fake) -> None:
    def reply(calls: Any) -> bytes:
        is_full = calls[0]["checks"][0]["limit"] == 2
        rolling = {"allowed": not is_full, "used": 2, "retry_after": 30 * DAY * is_full, "reset_after": 90 * DAY}
        return response([{"allowed": not is_full, "checks": [rolling, {"allowed": True}][: len(calls[0]["checks"])]}])

    fake.reply = reply
    weir = MovingWindowRateLimiter(WeirStorage(fake.url.replace("http", "weir"), timeout=PATIENCE))
    stats = [weir.get_window_stats(limits.parse(limit)) for limit in ("2/year", "5/year")]
    assert [(days_left(s.reset_time), s.remaining) for s in stats] == [(30, 0), (30, 3)]


@pytest.mark.parametrize("strategy", ["fixed-window", "moving-window"])
def test_window_ends_when_it_says(uri: str, strategy: str) -> None:
    class Brief(limits.RateLimitItemPerSecond):
        def get_expiry(self) -> Any:
            return 0.05

    weir, limit = limits.strategies.STRATEGIES[strategy](WeirStorage(uri)), Brief(3)
    assert weir.hit(limit, cost=3)
    time.sleep(max(0, weir.get_window_stats(limit).reset_time - time.time()))
    assert weir.hit(limit, cost=3)


def flask_api(uri: str, **options: Any) -> tuple[Any, flask_limiter.Limiter]:
    app = flask.Flask(__name__)
    app.testing = True
    limiter = flask_limiter.Limiter(lambda: "ann", app=app, storage_uri=uri, **options)

    @app.get("/<int:status>")
    @limiter.limit(lambda: flask.request.args.get("plan", "2/year"), deduct_when=lambda r: r.status_code == 200)
    def view(status: int) -> tuple[str, int]:
        return "", status

    return app.test_client(), limiter


def slow_api(uri: str, **options: Any) -> tuple[Any, slowapi.Limiter]:
    app: Any = fastapi.FastAPI()
    limiter = app.state.limiter = slowapi.Limiter(
        lambda request: request.query_params["plan"], storage_uri=uri, **options
    )
    app.add_exception_handler(429, slowapi._rate_limit_exceeded_handler)

    @limiter.limit(lambda key: key, cost=lambda request: 1 + (request.path_params["status"] == "404"))
    async def view(request: fastapi.Request, status: int) -> fastapi.Response:
        return fastapi.Response(status_code=status)

    app.get("/{status}")(view)
    return TestClient(app), limiter


def test_flask_limiter(uri: str, caplog: Any) -> None:
    api, limiter = flask_api(uri, headers_enabled=True)
    answers = [api.get(path) for path in ("/200", "/404", "/200", "/200", "/200?plan=9/year")]
    assert [a.status_code for a in answers] == [200, 404, 200, 429, 200]
    assert [a.headers["X-RateLimit-Remaining"] for a in answers] == ["1", "1", "0", "0", "8"]
    assert days_left(int(answers[3].headers["X-RateLimit-Reset"])) == 360
    limiter.limiter.clear(limits.parse("2/year"), "ann", "view")
    assert api.get("/200").status_code == 200
    limiter.reset()
    assert caplog.messages == ["This storage type does not support being reset"]


def test_slowapi(uri: str) -> None:
    app: Any = fastapi.FastAPI()
    limiter = app.state.limiter = slowapi.Limiter(
        lambda request: request.url.query, storage_uri=uri, headers_enabled=True
    )
    app.add_exception_handler(429, slowapi._rate_limit_exceeded_handler)

    @limiter.limit(lambda key: "9/year" if key == "pro" else "4/year", cost=2)
    async def view(request: fastapi.Request) -> fastapi.Response:
        return fastapi.Response()

    app.get("/")(view)
    answers = [TestClient(app).get(f"/?{plan}") for plan in ("free", "free", "free", "pro")]
    assert [a.status_code for a in answers] == [200, 200, 429, 200]
    assert [a.headers["X-RateLimit-Remaining"] for a in answers] == ["2", "0", "0", "7"]


@pytest.mark.parametrize("strategy", [STRATEGIES[0], *map(repetition, STRATEGIES[1:])])
@pytest.mark.parametrize("library", ["flask-limiter", "slowapi"])
def test_library_answers_as_with_its_memory_storage(uri: str, library: str, strategy: str, monkeypatch: Any) -> None:
    def answers(storage: str) -> list[tuple[int, str | None]]:
        choose, build = random.Random(2).choice, flask_api if library == "flask-limiter" else slow_api
        with build(storage, strategy=strategy, headers_enabled=True)[0] as api:
            responses = [api.get(f"/{choose([200, 200, 404])}?plan={choose([0, 3, 7])}/year") for _ in range(16)]
        return [(r.status_code, r.headers.get("X-RateLimit-Remaining")) for r in responses]

    monkeypatch.setattr(time, "time", lambda: 1_800_000_000.0)
    want = answers("memory://")
    assert {status for status, _ in want} == {200, 404, 429}
    assert answers(uri) == want


def test_library_chooses_the_fallback(uri: str, dead: str) -> None:
    away = f"weir://{dead}"
    assert (WeirStorage(uri).check(), WeirStorage(away).check()) == (True, False)
    with pytest.raises(AwayError):
        flask_api(away)[0].get("/200")
    with pytest.raises(StorageError):
        WeirStorage(away, wrap_exceptions=True).incr("k", 1)
    for option, statuses in (("swallow_errors", [200, 200, 200]), ("in_memory_fallback_enabled", [200, 200, 429])):
        api, _ = flask_api(away, **{option: True})
        assert [api.get("/200").status_code for _ in statuses] == statuses


@pytest.mark.parametrize(
    "rest",
    ["", "host/0", "host/ns/", "one/ns/shop,two/ns/shop", "host:port", "host?socket_timeout=1", "host?ca_file=missing"],
)
def test_invalid_uri(rest: str) -> None:
    with pytest.raises(ConfigurationError, match=r"^weir: (?!.*secret)"):
        storage_from_string(f"weir://:secret@{rest}")


def test_flask_limiter_prints_its_configuration(uri: str) -> None:
    result = flask_api(uri)[0].application.test_cli_runner().invoke(flask_limiter.commands.cli, ["config"])
    assert (result.exception, "OK" in result.output) == (None, True)


OLD_LIMITS = """
import sys, limits, slowapi, weir_client.limits
from starlette.requests import Request

print(limits.__version__[0])
for strategy in limits.strategies.STRATEGIES:
    limiter = slowapi.Limiter(lambda: strategy, storage_uri=sys.argv[1], strategy=strategy, swallow_errors=True)
    view = limiter.limit("2/year")(lambda request: print(200))
    for _ in range(3):
        try:
            view(request=Request({"type": "http", "path": "/", "headers": []}))
        except slowapi.errors.RateLimitExceeded:
            print(429)
"""


@pytest.mark.repetition
@pytest.mark.parametrize(("version", "strategies"), [("3", 3), ("4", 4)])
def test_slowapi_with_older_limits(uri: str, version: str, strategies: int) -> None:
    path = os.pathsep.join([str(HERE / f"../.venv/limits-{version}"), *sys.path])  # from scripts/python-env
    output = subprocess.check_output([sys.executable, "-c", OLD_LIMITS, uri], env={"PYTHONPATH": path}, text=True)
    assert output.split() == [version] + ["200", "200", "429"] * strategies


def test_different_limits_for_one_key_count_apart(node: Node, key: str) -> None:
    limiter = limits.strategies.FixedWindowRateLimiter(storage_from_string(f"weir://{node.host}?timeout={PATIENCE}"))
    assert all(limiter.hit(limits.parse("100/day"), key) for _ in range(5))
    assert [limiter.hit(limits.parse("5/day"), key) for _ in range(6)] == [True] * 5 + [False]
