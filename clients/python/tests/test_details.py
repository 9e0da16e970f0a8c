"""Every middleware uses each field that the option details returns, or fails the request."""

from collections.abc import Callable, Iterator
from typing import Any

import fastapi
import flask
import pytest
from harness import ALLOWED, PATIENCE, Fake, response
from starlette.testclient import TestClient

from weir_client import AsyncClient, Client, _log, asgi, wsgi
from weir_client.fastapi import limit
from weir_client.flask import Weir

Post = Callable[..., int]  # takes a path and the middleware's options, and returns the status
OWN = {"can_wait": True, "caller": {"ip": "127.0.0.1"}}


def post_to_fastapi(url: str, path: str, has_dependency: bool, options: dict[str, Any]) -> int:
    app = fastapi.FastAPI(dependencies=[fastapi.Depends(limit(lambda: None))] if has_dependency else [])
    weir = AsyncClient(url, when_away="raise", timeout=PATIENCE)
    app.add_middleware(asgi.WeirMiddleware, client=weir, **options)

    @app.post("/a/{number}")
    def handle(number: int) -> None:
        pass

    with TestClient(app) as visitor:
        try:
            return int(visitor.post(path, follow_redirects=False).status_code)
        finally:
            assert visitor.portal
            visitor.portal.call(weir.aclose)


def post_to_flask(url: str, path: str, has_extension: bool, options: dict[str, Any]) -> int:
    app: Any = flask.Flask(__name__)
    app.testing = True
    app.post("/a/<int:number>")(lambda number: "")
    with Client(url, when_away="raise", timeout=PATIENCE) as weir:
        if has_extension:
            Weir(app, client=weir, **options)
        else:
            app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, weir, **options)
        return int(app.test_client().post(path, buffered=True).status_code)


@pytest.fixture(params=["ASGI", "FastAPI", "WSGI", "Flask"])
def post(request: pytest.FixtureRequest, fake: Fake) -> Iterator[Post]:
    send = post_to_fastapi if request.param in ("ASGI", "FastAPI") else post_to_flask
    yield lambda path, **options: send(fake.url, path, request.param in ("FastAPI", "Flask"), options)
    _log.warn_once.cache_clear()


@pytest.mark.parametrize("path", ["/a/7", "/a/007"])  # the router reads both alike
@pytest.mark.parametrize(
    ("details", "sent"),
    [
        ({"path": "/b"}, {"method": "POST", "path": "/b"}),
        ({"method": "PUT", "path": "/b"}, {"method": "PUT", "path": "/b"}),
        ({"route": "GET /b"}, {"route": "GET /b"}),
        ({"buckets": ["b"]}, {"buckets": ["b"]}),
    ],
)
def test_details_choose_what_counts(post: Post, fake: Fake, path: str, details: Any, sent: Any, caplog: Any) -> None:
    assert post(path, details=lambda _: details) == 200
    assert fake.calls == [[OWN | sent]]
    assert [line for line in caplog.messages if "method" in line] == []


@pytest.mark.parametrize(("details", "method"), [({"method": "PUT"}, "PUT"), ({"path": None, "route": None}, "POST")])
def test_own_path_counts_without_another_target(post: Post, fake: Fake, details: Any, method: str) -> None:
    assert post("/a/7", details=lambda _: details) == 200
    assert fake.calls == [[OWN | {"method": method, "path": "/a/7"}]]


def test_other_options_add_to_details(post: Post, fake: Fake) -> None:
    details = {
        "caller": {"account": "ann", "flags": ["PRO"]},
        "params": {"org": "acme", "team": "red"},
        "costs": {"rows": 1, "bytes": 2},
    }
    options = {"caller": lambda _: {"account": "bob"}, "params": lambda _: {"team": 5}, "costs": lambda _: {"rows": 3}}
    assert post("/a/7", details=lambda _: details, **options) == 200
    [[sent]] = fake.calls
    assert sent["caller"] == {"account": "bob", "flags": ["PRO"], "ip": "127.0.0.1"}
    assert (sent["params"], sent["costs"]) == ({"org": "acme", "team": "5"}, {"rows": 3, "bytes": 2})


@pytest.mark.parametrize("other", [{"path": "/b"}, {"buckets": ["b"]}, {"method": "PUT"}])
def test_contradiction_fails_the_request(post: Post, fake: Fake, other: Any) -> None:
    with pytest.raises(ValueError, match=r"^details: "):
        post("/a/7", details=lambda _: {"route": "GET /b", **other})
    assert fake.calls == []


def test_redirect_stays_uncounted_under_a_route_of_details(fake: Fake) -> None:
    assert post_to_fastapi(fake.url, "/a/7/", False, {"details": lambda _: {"route": "GET /b"}}) == 307
    assert fake.calls == [[{"route": "GET /b", "caller": OWN["caller"], "action": "peek"}]]


def test_failed_login_counts_by_address_although_details_name_an_account(fake: Fake) -> None:
    def reject(_: object) -> None:
        raise fastapi.HTTPException(401)

    options = {"caller": reject, "details": lambda _: {"caller": {"account": "guessed", "ip": "192.0.2.1"}}}
    assert post_to_fastapi(fake.url, "/a/7", False, options) == 401
    assert [request["caller"] for call in fake.calls for request in call] == [{"ip": "192.0.2.1"}]


def test_two_middlewares_with_one_route_of_details_get_the_warning(fake: Fake, caplog: Any) -> None:
    def app(environ: Any, start_response: Any) -> list[bytes]:
        environ["REQUEST_METHOD"] = "PUT"  # the route of details makes that harmless
        start_response("200 OK", [])
        return []

    _log.warn_once.cache_clear()
    fake.reply = lambda _: response([ALLOWED | {"buckets": [{"bucket": "b", "allowed": True}]}])
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        inner = wsgi.WeirMiddleware(app, weir, details=lambda _: {"route": "GET /b"})
        outer = wsgi.WeirMiddleware(inner, weir, details=lambda _: {"route": "GET /b"})
        start: Any = lambda *_: None  # noqa: E731
        list(outer({"REQUEST_METHOD": "POST", "PATH_INFO": "/", "REMOTE_ADDR": "192.0.2.1"}, start))
    _log.warn_once.cache_clear()
    assert ["counts twice in the bucket 'b'" in line for line in caplog.messages] == [True]
