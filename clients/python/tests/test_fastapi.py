"""How the middleware finds FastAPI's routes. test_versions runs this file with the oldest and the newest versions."""

import asyncio
import sys
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import fastapi
import httpx
import pytest
from harness import PATIENCE, Node

from weir_client import AsyncClient, RequestError, _log, asgi
from weir_client._middleware._forms import has_dependency
from weir_client.fastapi import limit

POLICY = """
version: 1
buckets:
  user: {limit: 2, window: 300d}
  own: {limit: 2, window: 300d, key: [account]}
  running: {limit: 1, hold: 1h}
routes: {GET /own: [own], GET /app/own.txt: [own], POST /upload: [running], "*": [user]}
"""
IS_OLDEST = fastapi.__version__.startswith("0.110.")


def account(request: fastapi.Request) -> Any:
    return {"account": request.headers["User"]}


BY_ACCOUNT = [fastapi.Depends(limit(account))]


@pytest.fixture
def node(binary: str, tmp_path: Path) -> Iterator[Node]:
    _log.warn_once.cache_clear()
    (tmp_path / "limits.yaml").write_text(POLICY)
    with Node(binary, policy=tmp_path / "limits.yaml") as node:
        yield node


class Api:
    """Limits an application, and calls it in this process. The oldest TestClient does not work with today's httpx."""

    def __init__(self, app: fastapi.FastAPI, node: Node) -> None:
        self._app = app
        self._weir = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
        app.add_middleware(asgi.WeirMiddleware, client=self._weir)

    def send(self, line: str, user: str = "a", **options: Any) -> httpx.Response:
        async def call() -> httpx.Response:
            api = httpx.AsyncClient(transport=httpx.ASGITransport(self._app), base_url="http://api")
            async with self._weir, api:
                return await api.request(*line.split(), headers={"User": user}, **options)

        return asyncio.run(call())

    def statuses(self, line: str, users: str) -> list[int]:
        return [self.send(line, user).status_code for user in users]


@pytest.mark.parametrize("path", ["/page", "/own", "/router/page", "/mount/router/page"])
def test_head_counts_as_get_does(node: Node, path: str, caplog: Any) -> None:
    app, mounted, router = fastapi.FastAPI(), fastapi.FastAPI(), fastapi.APIRouter(dependencies=BY_ACCOUNT)
    router.get("/page")(lambda: "")
    for own in ("/page", "/own"):
        app.post(own)(lambda: "")
        app.get(own, dependencies=BY_ACCOUNT)(lambda: "")
    app.include_router(router, prefix="/router")
    mounted.include_router(router, prefix="/router")
    app.mount("/mount", mounted)
    api = Api(app, node)
    assert api.statuses(f"GET {path}", "aaa") == [200, 200, 429]
    assert api.statuses(f"HEAD {path}", "ab") == ([405, 405] if IS_OLDEST else [429, 200])
    assert api.statuses(f"GET {path}", "bb") == [200, 200 if IS_OLDEST else 429]
    assert IS_OLDEST or caplog.messages == []


def test_handler_for_head_is_counted_before_it_runs(node: Node, caplog: Any) -> None:
    app, runs = fastapi.FastAPI(), []
    app.get("/page", dependencies=BY_ACCOUNT)(lambda: "")
    app.head("/page")(lambda: runs.append("HEAD"))
    api = Api(app, node)
    assert api.statuses("HEAD /page", "abc") == [200, 200, 429]
    assert (runs, caplog.messages) == (["HEAD"] * 2, [])


@pytest.mark.parametrize("method", ["GET", "HEAD"])
def test_head_is_not_excused_like_an_unknown_path(node: Node, method: str) -> None:
    app = fastapi.FastAPI()
    app.get("/own")(lambda: pytest.fail("the handler has run uncounted"))
    with pytest.raises(RequestError, match=r"caller\.account"):
        Api(app, node).send(f"{method} /own")


def frontend(files: Path, place: str, dependencies: list[Any]) -> fastapi.FastAPI:
    """Serves /app/page.txt and /app/own.txt from files, beside a route that redirects."""
    for name in ("page.txt", "own.txt"):
        (files / name).write_text("file")
    app = fastapi.FastAPI(dependencies=dependencies if place == "app" else [])
    app.get("/app/items/")(lambda: "")
    if place == "app":
        app.frontend("/app", directory=files)
        return app
    router = fastapi.APIRouter(dependencies=dependencies if place == "router" else [])
    router.frontend("/", directory=files)
    app.include_router(router, prefix="/app", dependencies=dependencies if place == "include" else [])
    return app


if not IS_OLDEST:

    @pytest.mark.parametrize("place", ["app", "router", "include"])
    @pytest.mark.parametrize("line", ["GET /app/page.txt", "HEAD /app/page.txt", "GET /app/own.txt"])
    def test_frontend_counts_by_account(node: Node, tmp_path: Path, place: str, line: str, caplog: Any) -> None:
        api = Api(frontend(tmp_path, place, BY_ACCOUNT), node)
        assert api.statuses(line, "abcdaa") == [200] * 5 + [429]
        assert caplog.messages == []

    def test_frontend_without_the_dependency_counts_by_address(node: Node, tmp_path: Path, caplog: Any) -> None:
        api = Api(frontend(tmp_path, "app", []), node)
        assert api.statuses("GET /app/page.txt", "abc") == [200, 200, 429]
        assert caplog.messages == []

    def test_redirect_before_a_frontend_is_free(node: Node, tmp_path: Path) -> None:
        api = Api(frontend(tmp_path, "app", BY_ACCOUNT), node)
        assert api.statuses("GET /app/items", "aaa") == [307] * 3

    def calls_to_find_last_route(routes_in_other_routers: int) -> int:
        app = fastapi.FastAPI()
        for number, routes in enumerate([routes_in_other_routers] * 24 + [20]):
            router = fastapi.APIRouter(prefix=f"/part{number}", dependencies=BY_ACCOUNT)
            for route in range(routes):
                router.get(f"/route{route}/{{id}}")(lambda id: "")
            app.include_router(router)
        scope = {"type": "http", "method": "GET", "path": "/part24/route19/7", "headers": []}
        assert has_dependency(app, scope)  # fills FastAPI's caches
        events: list[str] = []
        sys.setprofile(lambda frame, event, argument: events.append(event))
        try:
            has_dependency(app, scope)
        finally:
            sys.setprofile(None)
        return events.count("call")

    def test_search_skips_the_routes_of_other_routers() -> None:
        assert calls_to_find_last_route(20) == calls_to_find_last_route(1)

    @pytest.mark.parametrize("is_chunked", [False, True])
    @pytest.mark.parametrize("has_limit", [False, True])
    @pytest.mark.parametrize(("size", "want"), [(1000, 200), (1001, 413)])
    def test_route_with_a_slot_keeps_its_own_max_body_size(
        node: Node, is_chunked: bool, has_limit: bool, size: int, want: int
    ) -> None:
        async def upload(request: fastapi.Request) -> None:
            assert len(await request.body()) == size

        def yielding(inner: Any) -> Any:
            async def serve(*call: Any) -> None:
                await asyncio.sleep(0)
                await inner(*call)

            return serve

        async def chunks() -> AsyncIterator[bytes]:
            yield b"x" * size

        app = fastapi.FastAPI(max_body_size=10)
        app.post("/upload", max_body_size=1000, dependencies=BY_ACCOUNT if has_limit else [])(upload)
        app.add_middleware(yielding)
        answer = Api(app, node).send("POST /upload", content=chunks() if is_chunked else b"x" * size)
        assert answer.status_code == want


def test_login_fails_closed_with_a_client_of_its_own(node: Node) -> None:
    async def statuses(url: str) -> list[int]:
        app = fastapi.FastAPI()
        usual = AsyncClient(url, when_away="open", timeout=PATIENCE if url == node.url else 1)
        strict = AsyncClient(url, when_away="closed", timeout=PATIENCE if url == node.url else 1)
        app.add_middleware(asgi.WeirMiddleware, client=usual)
        app.post("/upload", dependencies=[fastapi.Depends(limit(lambda: None, client=strict))])(lambda: "welcome")
        app.post("/page", dependencies=[fastapi.Depends(limit(lambda: None))])(lambda: "page")
        async with usual, strict, httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://api") as api:
            return [(await api.post(path)).status_code for path in ("/upload", "/upload", "/page")]

    assert asyncio.run(statuses(node.url)) == [200, 200, 200]  # the first has released its slot
    assert asyncio.run(statuses("http://127.0.0.1:1")) == [503, 503, 200]
