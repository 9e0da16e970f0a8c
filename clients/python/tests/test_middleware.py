import asyncio
import hashlib
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from typing import Any

import fastapi
import flask
import httpx
import pytest
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import re_path
from harness import ALLOWED, PATIENCE, Connect, Fake, Node, response
from starlette.middleware.gzip import GZipMiddleware
from starlette.testclient import TestClient, WebSocketDenialResponse
from werkzeug.middleware.dispatcher import DispatcherMiddleware

from weir_client import AsyncClient, Client, Request, RequestError, asgi, wsgi

PREFLIGHT = {"Origin": "https://app.example", "Access-Control-Request-Method": "POST"}
METHODS = ["GET", "POST", "OPTIONS"]
urlpatterns = [re_path("", lambda _: HttpResponse("ok"))]
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], LOGGING_CONFIG=None)


@pytest.fixture(params=["fastapi", "flask", "django"])
def serve(request: pytest.FixtureRequest, key: str) -> Iterator[Connect]:
    """Creates an application that answers every path, and returns a client that calls it in this process."""

    def serve(url: str, **options: Any) -> Any:
        options = {"caller": lambda _: {"account": key}, **options}
        app: Any
        if request.param == "fastapi":
            app = fastapi.FastAPI()
            app.add_api_route("/{path:path}", lambda: "ok", methods=METHODS)
            weir = AsyncClient(url, when_away="closed", timeout=PATIENCE)
            app.add_middleware(asgi.WeirMiddleware, client=weir, **options)
            return stack.enter_context(TestClient(app, client=("203.0.113.7", 1)))
        if request.param == "flask":
            app = flask.Flask(__name__)
            app.add_url_rule("/<path:path>", "all", lambda path: "ok", methods=METHODS)
        else:
            app = get_wsgi_application()
        app = wsgi.WeirMiddleware(
            app, stack.enter_context(Client(url, when_away="closed", timeout=PATIENCE)), **options
        )
        return httpx.Client(transport=httpx.WSGITransport(app, remote_addr="203.0.113.7"), base_url="http://testserver")

    with ExitStack() as stack:
        yield serve


def test_limits_by_method_and_path(serve: Connect, node: Node) -> None:
    api = serve(node.url)
    answers = [api.post(path) for path in ("/login", "/%6cogin", "/login?again")]
    assert [(a.status_code, a.headers["X-Left"]) for a in answers] == [(200, "1"), (200, "0"), (429, "0")]
    assert (answers[2].json()["code"], answers[2].headers["Content-Type"]) == ("RATE_LIMITED", "application/json")
    assert [api.get(f"/items/{i}").status_code for i in ("a", "a%3F", "a%25", "a", "%0A")] == [200, 200, 200, 429, 400]
    assert api.head("/items/a").status_code == 429


def test_params_and_costs(serve: Connect, node: Node, key: str) -> None:
    api = serve(
        node.url, params=lambda _: {"org": key * 20}, costs=lambda _: {"rows": 4}, details=lambda _: {"email": 5}
    )
    answers = [api.get("/team", headers={"Accept-Language": "de," * 1000}) for _ in range(3)]
    assert [a.status_code for a in answers] == [200, 200, 503]


def test_faults_of_the_application_do_not_pass(serve: Connect, node: Node) -> None:
    with pytest.raises(RequestError, match="org"):
        serve(node.url, params=lambda _: {"org": ""}).get("/team")
    with pytest.raises(ValueError, match="rows"):
        serve(node.url, costs=lambda _: {"rows": None}).get("/team")
    with pytest.raises(RequestError, match="route"):
        serve(node.url).options("/unlisted")
    assert serve(node.url, caller=None).options("/unlisted", headers=PREFLIGHT).status_code == 200


def test_notice_reaches_the_application(serve: Connect, fake: Fake) -> None:
    seen: list[list[str]] = []
    api = serve(fake.url, on_notice=lambda _, d: seen.append(list(d.effects)))
    fake.reply = lambda _: response([ALLOWED])
    assert (api.get("/a").text.strip('"'), seen) == ("ok", [])
    fake.reply = lambda _: response([ALLOWED | {"effects": ["notify:monthly:80"]}])
    assert (api.get("/a").text.strip('"'), seen) == ("ok", [["notify:monthly:80"]])


def test_request_and_revocation(serve: Connect, fake: Fake) -> None:
    revoked: list[int] = []
    refusal = {
        "allowed": False,
        "status": 420,
        "body": [],
        "effects": ["revoke_session"],
        "headers": {"content-type": "a/b"},
    }
    fake.reply = lambda _: response([ALLOWED | refusal])
    params = {"token": b"secret", "id": 0, "absent": None}
    api = serve(fake.url, caller=None, params=lambda _: params, revoke_session=lambda _, d: revoked.append(d.status))
    answer = api.get("/a%20b?secret", headers={"X-Forwarded-For": "198.51.100.1"})
    assert (answer.status_code, answer.headers["Content-Type"], answer.text, revoked) == (420, "a/b", "[]", [420])
    sent = {"token": hashlib.sha256(b"secret").hexdigest(), "id": "0"}
    request = {"method": "GET", "path": "/a%20b", "caller": {"ip": "203.0.113.7"}, "params": sent, "can_wait": True}
    assert fake.calls == [[request]]


def test_fails_closed(serve: Connect, dead: str) -> None:
    answer = serve(f"http://{dead}").post("/login")
    assert (answer.status_code, answer.headers["Retry-After"]) == (503, "1")


def test_root_path_and_websockets(node: Node, key: str) -> None:
    app, weir = fastapi.FastAPI(), AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    app.add_middleware(asgi.WeirMiddleware, client=weir, caller=lambda _: {"account": key})
    app.post("/login")(lambda: "ok")
    app.router.add_websocket_route("/items/1", lambda socket: socket.accept())
    with TestClient(app, root_path="/shop") as api:
        assert [api.post(path).status_code for path in ("/login", "/shop/login", "/shop/login")] == [200, 200, 429]
        with pytest.raises(WebSocketDenialResponse) as denial, api.websocket_connect("/items/1"):
            api.websocket_connect("/items/1").__enter__()
        assert denial.value.status_code == 429


@pytest.mark.parametrize("end", ["complete", "failure", "disconnect"])
def test_wsgi_holds_a_slot_while_it_streams(node: Node, key: str, end: str) -> None:
    peek: Request = {"route": "GET /stream", "caller": {"account": key}, "action": "peek"}
    weir = Client(node.url, when_away="raise", timeout=PATIENCE)

    def app(*_: Any) -> Iterator[bytes]:
        if end == "failure":
            raise KeyError
        return (weir.decide(peek).reason.encode() for _ in range(2))

    limited: Any = wsgi.WeirMiddleware(app, weir, caller=lambda _: {"account": key})
    with suppress(KeyError):
        body = limited({"REQUEST_METHOD": "GET", "PATH_INFO": "/stream"}, None)
        if end == "complete":
            assert list(body) == [b"concurrency"] * 2
        body.close()
    assert weir.decide(peek)


@pytest.mark.parametrize("error", [None, OSError, asyncio.CancelledError])
def test_asgi_holds_a_slot_while_it_streams(node: Node, key: str, error: type[BaseException] | None) -> None:
    peek: Request = {"route": "GET /stream", "caller": {"account": key}, "action": "peek"}
    weir, free = AsyncClient(node.url, when_away="raise", timeout=PATIENCE), []

    async def observe(_: object = None) -> Any:
        free.append((await weir.decide(peek)).allowed)

    async def app(scope: Any, receive: Any, send: Any) -> None:
        await send({"type": "http.response.body", "more_body": True})
        if error:
            raise error
        await send({"type": "http.response.body"})
        await observe()  # a background task

    async def main() -> None:
        limited = asgi.WeirMiddleware(app, weir, caller=lambda _: asyncio.sleep(0, peek["caller"]))
        async with weir:
            with suppress(OSError, asyncio.CancelledError):
                await limited({"type": "http", "path": "/stream", "headers": []}, asyncio.Future, observe)
            await observe()

    asyncio.run(main())
    assert free == ([False, True] if error else [False, True, True, True])


def test_asgi_passes_on_messages_and_keeps_the_slot_after_a_disconnect(node: Node, key: str) -> None:
    peek: Request = {"route": "GET /stream", "caller": {"account": key}, "action": "peek"}
    weir = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    incoming: asyncio.Queue[Any] = asyncio.Queue()
    body, gone = {"type": "http.request", "body": b"1"}, {"type": "http.disconnect"}
    received: list[Any] = []

    async def app(scope: Any, receive: Any, send: Any) -> None:
        incoming.put_nowait(body)
        assert not await weir.decide(peek)
        incoming.put_nowait(gone)
        received.extend([await receive() for _ in range(3)])
        assert not await weir.decide(peek)

    async def main() -> None:
        limited = asgi.WeirMiddleware(app, weir, caller=lambda _: peek["caller"])
        async with weir:
            await limited({"type": "http", "path": "/stream", "headers": []}, incoming.get, incoming.put)

    asyncio.run(main())
    assert received == [body, gone, gone]


@pytest.mark.parametrize("root", ["", "/shop"])
def test_path_includes_the_mount(node: Node, key: str, root: str) -> None:
    app, items = fastapi.FastAPI(), fastapi.FastAPI()
    weir = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    items.add_middleware(asgi.WeirMiddleware, client=weir, caller=lambda _: {"account": key})
    items.post("/")(lambda: "ok")
    app.mount("/login", items)
    with TestClient(app, root_path=root) as api:
        assert [api.post(f"{root}/login/").status_code for _ in range(3)] == [200, 200, 429]


def test_request_with_a_body_is_no_preflight(serve: Connect, node: Node) -> None:
    api, headers = serve(node.url, caller=None, costs=lambda _: {"unknown": 1}), PREFLIGHT
    assert api.options("/login", headers=headers).status_code == 200
    with pytest.raises(RequestError):
        api.request("OPTIONS", "/login", headers=headers, content=b"password=guess")


@pytest.mark.filterwarnings("ignore:The `root_path` parameter")
@pytest.mark.parametrize("framework", ["fastapi", "wrapped", "django"])
def test_prefix_of_the_application(node: Node, key: str, framework: str, monkeypatch: pytest.MonkeyPatch) -> None:
    app: Any = fastapi.FastAPI(root_path="/x")
    app.post("/login")(lambda: "ok")
    if framework == "wrapped":
        app = GZipMiddleware(app)
    elif framework == "django":
        monkeypatch.setattr(settings, "FORCE_SCRIPT_NAME", "/x")
        app = get_asgi_application()
    weir = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    api = TestClient(asgi.WeirMiddleware(app, weir, caller=lambda _: {"account": key}))
    assert [api.post(path).status_code for path in ("/x/login", "/login", "/x/login")] == [200, 200, 429]


def test_test_client_has_an_address(node: Node) -> None:
    app, weir = fastapi.FastAPI(), AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    app.add_middleware(asgi.WeirMiddleware, client=weir)
    app.get("/items/{id}")(lambda: "ok")
    assert [TestClient(app).get("/items/anonymous").status_code for _ in range(2)] == [200, 429]


def test_missing_address_is_logged(serve: Connect, node: Node, caplog: pytest.LogCaptureFixture) -> None:
    assert serve(node.url, caller=lambda _: {"ip": "unix"}).post("/login").status_code == 403
    [line] = [record.message for record in caplog.records if record.name == "weir_client"]
    assert "option caller" in line


def test_unprintable_paths_are_counted(serve: Connect, node: Node) -> None:
    api = serve(node.url)
    for value in ("a%0Ab", "%00"):
        first, second = (api.get(f"/items/{value}") for _ in range(2))
        assert (first.headers.get("X-Left"), second.status_code) == ("0", 429)
    assert api.post("/login%0A").status_code == 400


@pytest.mark.parametrize(("kind", "statuses"), [("int", [200, 429, 429, 200]), ("string", [200] * 4)])
def test_flask_spellings_of_a_number(node: Node, key: str, kind: str, statuses: list[int]) -> None:
    app: Any = flask.Flask(__name__)
    with Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
        app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, weir, caller=lambda _: {"account": key})
        app.add_url_rule(f"/items/<{kind}:number>", "item", lambda number: "ok")
        assert [app.test_client().get(f"/items/{i}").status_code for i in ("7", "007", "%D9%A7", "8")] == statuses
        assert app.test_client().get(environ_overrides={"PATH_INFO": "/items/\xff"}).headers["X-Left"] == "0"
        assert app.test_client().post("/login").status_code == 404


def test_flask_spellings_of_a_number_under_a_subdomain(node: Node, key: str) -> None:
    app: Any = flask.Flask(__name__, subdomain_matching=True)
    app.config["SERVER_NAME"] = "shop.example"
    app.add_url_rule("/items/<int:number>", "item", lambda number: "ok", subdomain="api")
    with Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
        app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, weir, caller=lambda _: {"account": key})
        assert [app.test_client().get(f"/items/{i}", subdomain="api").status_code for i in ("7", "007")] == [200, 429]


@pytest.mark.parametrize(("dispatches", "calls"), [(False, 0), (True, 1)])
def test_preflight_is_uncounted_only_if_flask_answers_it(fake: Fake, dispatches: bool, calls: int) -> None:
    app: Any = flask.Flask(__name__)
    app.post("/<path:path>")(lambda path: "ok")
    if dispatches:
        app.wsgi_app = DispatcherMiddleware(app.wsgi_app, {"/other": get_wsgi_application()})
    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, weir)
        assert app.test_client().options("/other/x", headers=PREFLIGHT).status_code == 200
    assert len(fake.calls) == calls


@pytest.mark.parametrize(
    ("router", "path", "want"),
    [
        ("asgi_router", "/x/shop/login", "/login"),  # Litestar
        ("asgi_router", "/shoplogin//", "/login"),
        ("asgi_http_class", "/shoplogin", "/login"),  # Quart
        ("other", "/shoplogin", "/shoplogin"),
    ],
)
def test_prefix_as_other_routers_remove_it(fake: Fake, router: str, path: str, want: str) -> None:
    app = fastapi.Response()
    setattr(app, router, None)
    weir = AsyncClient(fake.url, when_away="raise", timeout=PATIENCE)
    TestClient(asgi.WeirMiddleware(app, weir), root_path="/shop").post(path)
    assert fake.calls[0][0]["path"] == want


def test_refusal_of_text_is_sent_as_it_is(serve: Connect, fake: Fake) -> None:
    api = serve(fake.url)
    for content_type, body in (("text/plain; charset=utf-8", "zu früh"), ("application/problem+json", '"zu früh"')):
        refusal = {"allowed": False, "status": 429, "headers": {"content-type": content_type}, "body": "zu früh"}
        fake.reply = lambda _, refusal=refusal: response([ALLOWED | refusal])  # type: ignore[misc]
        answer = api.post("/login")
        assert (answer.headers["Content-Type"], answer.text) == (content_type, body)
