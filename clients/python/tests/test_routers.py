"""What routers make of a path, with the real frameworks. test_versions runs this file with their oldest versions."""

import asyncio
import uuid
from collections.abc import Iterator
from contextlib import nullcontext
from typing import Any

import django
import fastapi
import flask
import flask_cors
import flask_limiter
import httpx
import pytest
import slowapi
import werkzeug.test
from django import test
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.exceptions import ImproperlyConfigured
from django.core.wsgi import get_wsgi_application
from harness import HERE, PATIENCE, Node
from limits.strategies import STRATEGIES
from manual import example

import weir_client.limits  # noqa: F401
from weir_client import AsyncClient, Client, asgi, wsgi
from weir_client._log import warn_once
from weir_client.flask import Weir

ORIGIN = "https://app.example"
CLASS = "weir_client.django.WeirMiddleware"
USUAL = ["django.middleware.locale.LocaleMiddleware", "django.middleware.common.CommonMiddleware"]
SITE = {
    "ROOT_URLCONF": "django_site",
    "ALLOWED_HOSTS": ["*"],
    "MIDDLEWARE": USUAL,
    "LANGUAGE_CODE": "en",
    "LANGUAGES": [("en", "English"), ("de", "German")],
    "CORS_ALLOWED_ORIGINS": [ORIGIN],
    "REST_FRAMEWORK": {"DEFAULT_AUTHENTICATION_CLASSES": [], "UNAUTHENTICATED_USER": None},
}


@pytest.fixture(scope="module")
def node(binary: str) -> Iterator[Node]:
    with Node(binary, policy=HERE / "routers.yaml") as node:
        yield node


@pytest.fixture
def weir(node: Node) -> Iterator[Client]:
    with Client(node.url, when_away="raise", timeout=PATIENCE) as client:
        yield client


@pytest.fixture
def site(weir: Client, key: str) -> Iterator[None]:
    if not settings.configured:
        settings.configure(LOGGING_CONFIG=None)
    django.setup()
    with test.override_settings(**SITE, WEIR={"client": weir, "caller": lambda _: {"account": key}}):
        yield


class Api:
    """Calls a WSGI or ASGI application in this process."""

    def __init__(self, app: Any, is_async: bool = False, client: AsyncClient | None = None) -> None:
        self._app, self._is_async, self._client = app, is_async, client

    def send(self, line: str, **options: Any) -> httpx.Response:
        method, path = line.split()
        if self._is_async:
            return asyncio.run(self._send(method, f"http://api{path}", options))
        return httpx.Client(transport=httpx.WSGITransport(self._app)).request(method, f"http://api{path}", **options)

    def statuses(self, *lines: str, **options: Any) -> list[int]:
        return [self.send(line, **options).status_code for line in lines]

    async def _send(self, method: str, url: str, options: Any) -> httpx.Response:
        async with self._client or nullcontext():
            return await httpx.AsyncClient(transport=httpx.ASGITransport(self._app)).request(method, url, **options)


def around_asgi(app: Any, node: Node, key: str) -> Api:
    client = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    return Api(asgi.WeirMiddleware(app, client, caller=lambda _: {"account": key}), True, client)


@pytest.fixture(params=["around wsgi", "around asgi", "class wsgi", "class asgi", "class first"])
def with_django(request: pytest.FixtureRequest, site: None, node: Node, weir: Client, key: str) -> Api:
    match request.param:
        case "around wsgi":
            return Api(wsgi.WeirMiddleware(get_wsgi_application(), weir, caller=lambda _: {"account": key}))
        case "around asgi":
            return around_asgi(get_asgi_application(), node, key)
    settings.MIDDLEWARE = [CLASS, *USUAL] if request.param == "class first" else [*USUAL, CLASS]
    return Api(get_asgi_application(), True) if request.param == "class asgi" else Api(get_wsgi_application())


@pytest.mark.parametrize(
    ("method", "paths", "want"),
    [
        pytest.param("POST", "/de/login/ /en/login/ /de/login/", [200, 200, 429], id="language prefix"),
        pytest.param("POST", "/de/konto/1/passwort/ /en/account/1/password/ " * 2, [200, 200, 429, 429], id="gettext"),
        pytest.param("GET", "/items/7 /items/7/ " * 3, [301, 200, 301, 200, 429, 429], id="APPEND_SLASH"),
        pytest.param("POST", "/login/ /en/login/ " * 3, [302, 200, 302, 200, 429, 429], id="redirect to a language"),
        pytest.param("GET", "/items/7/ /items/7.json /items/7.json/ /items/8.json", [200, 200, 429, 200], id="suffix"),
        pytest.param("GET", "/things/7/ /things/7.json /things/7.json/", [200, 200, 429], id="suffix of a router"),
        pytest.param("GET", "/items/7/ /items/07/ /items/007.json", [200, 200, 429], id="leading zeros"),
        pytest.param("GET", "/files/7.a /files/7.b /files/7.c /files/07", [200] * 4, id="other dots stay"),
        pytest.param("POST", "/de/signup/ /en/signup/", [200, 429], id="policy with a language"),
        pytest.param("GET", "/export.json /export.json /export/", [200, 429, 200], id="policy with a suffix"),
        pytest.param("GET", "/items/x /items/x /items/x", [404, 404, 429], id="unknown path"),
    ],
)
def test_django(with_django: Api, method: str, paths: str, want: list[int]) -> None:
    assert with_django.statuses(*(f"{method} {path}" for path in paths.split())) == want


def test_django_test_client_is_limited_by_its_user(site: None, weir: Client, key: str) -> None:
    settings.MIDDLEWARE = ["corsheaders.middleware.CorsMiddleware", *USUAL, "django_site.authenticate", CLASS]
    settings.WEIR = {"client": weir, "caller": "django_site.caller"}
    users = [key, key, key, f"{key}2", ""]
    answers = [test.Client().post("/de/login/", headers={"X-User": user, "Origin": ORIGIN}) for user in users]
    assert [f"{a.status_code} {a['X-Left']}" for a in answers] == ["200 1", "200 0", "429 0", "200 1", "200 1"]
    assert (answers[2].json()["code"], answers[2]["Access-Control-Allow-Origin"]) == ("RATE_LIMITED", ORIGIN)


def test_django_settings_of_the_readme(site: None, node: Node) -> None:
    code = example("django")
    names: dict[str, Any] = {"MIDDLEWARE": [*USUAL, "django_site.authenticate"]}
    exec(code.replace("127.0.0.1:8080", node.host).replace("when_away", f"timeout={PATIENCE}, when_away"), names)
    settings.MIDDLEWARE, settings.WEIR = names["MIDDLEWARE"], names["WEIR"]
    assert [test.Client().post("/de/login/", headers={"X-User": "ann"}).status_code for _ in range(3)] == [
        200,
        200,
        429,
    ]


def has_free_slot(weir: Client, key: str) -> bool:
    return weir.decide({"route": "GET /work/:kind", "caller": {"account": key}, "action": "peek"}).allowed


def test_django_holds_a_slot_until_the_last_byte(site: None, weir: Client, key: str) -> None:
    settings.MIDDLEWARE = [CLASS]
    api = test.Client(raise_request_exception=False)
    assert [api.get(f"/work/{kind}").status_code for kind in ("plain", "broken", "plain")] == [200, 500, 200]
    assert [has_free_slot(weir, key) for _ in api.get("/work/stream")] == [False, False]
    assert [has_free_slot(weir, key) for _ in api.get("/work/download")] == [True]
    abandoned = api.get("/work/stream")
    assert not has_free_slot(weir, key)
    abandoned.close()
    assert has_free_slot(weir, key)


@pytest.mark.parametrize("is_async", [False, True])
def test_django_releases_the_slot_of_a_stream_that_becomes_a_304(site: None, is_async: bool) -> None:
    settings.MIDDLEWARE = ["django.middleware.http.ConditionalGetMiddleware", CLASS]
    api = Api(get_asgi_application() if is_async else get_wsgi_application(), is_async)
    assert api.statuses(*["GET /work/download"] * 5, headers={"If-None-Match": '"ab"'}) == [304] * 5


@pytest.mark.parametrize("is_hidden", [False, True])
def test_wsgi_middleware_warns_if_a_wrapper_hides_flask(weir: Client, key: str, is_hidden: bool, caplog: Any) -> None:
    warn_once.cache_clear()
    app = flask.Flask(__name__)
    app.get("/work/<int:id>")(lambda id: "ok")
    inner = (lambda *call: app.wsgi_app(*call)) if is_hidden else app.wsgi_app  # as OpenTelemetry wraps it
    api = Api(wsgi.WeirMiddleware(inner, weir, caller=lambda _: {"account": key}))
    assert (api.statuses("GET /work/none"), caplog.messages) == ([404], [])
    assert api.statuses("GET /work/7", "GET /work/07") == [200, 200]
    assert ["use weir_client.flask.Weir" in message for message in caplog.messages] == [True] * is_hidden


def test_django_holds_the_slot_of_a_stream_whose_request_is_closed(site: None, weir: Client, key: str) -> None:
    settings.MIDDLEWARE = [CLASS]
    response = test.Client().get("/work/stream")
    response.wsgi_request.close()
    assert [has_free_slot(weir, key) for _ in response] == [False, False]
    assert has_free_slot(weir, key)


def test_django_holds_a_slot_for_an_asynchronous_stream(site: None, weir: Client, key: str) -> None:
    settings.MIDDLEWARE = [CLASS]

    async def stream() -> list[bool]:
        return [has_free_slot(weir, key) async for _ in await test.AsyncClient().get("/work/async")]

    assert asyncio.run(stream()) == [False, False]
    assert has_free_slot(weir, key)


@pytest.mark.filterwarnings("ignore:StreamingHttpResponse must consume synchronous iterators")
def test_django_under_asgi_releases_the_slot_of_a_stream_that_raises(site: None, weir: Client, key: str) -> None:
    settings.MIDDLEWARE = [CLASS]

    async def is_free_afterwards() -> bool:
        transport = httpx.ASGITransport(get_asgi_application())
        async with httpx.AsyncClient(transport=transport, base_url="http://testserver") as api:
            with pytest.raises(KeyError):
                await api.get("/work/broken-stream")
            return has_free_slot(weir, key)

    assert asyncio.run(is_free_afterwards())


@pytest.mark.parametrize(("options", "words"), [({}, "must be a weir_client.Client"), ({"calller": id}, "'calller'")])
def test_django_names_a_wrong_setting(site: None, options: object, words: str) -> None:
    settings.MIDDLEWARE, settings.WEIR = [CLASS], options
    with pytest.raises(ImproperlyConfigured, match=words):
        get_wsgi_application()


@pytest.fixture(params=["flask", "fastapi added", "fastapi wrapped"])
def with_slashes(request: pytest.FixtureRequest, node: Node, weir: Client, key: str) -> Api:
    """Serves /login/ and /shop/login/. Before its router, a hook answers with the status in the header X-Answer."""
    app: Any
    if request.param == "flask":
        app = flask.Flask(__name__)
        for path in ("/login/", "/shop/login/"):
            app.add_url_rule(path, path, lambda: "ok", methods=["POST"])
        app.before_request(lambda: ("", int(status)) if (status := flask.request.headers.get("X-Answer")) else None)
        return Api(wsgi.WeirMiddleware(app.wsgi_app, weir, caller=lambda _: {"account": key}))

    async def hook(request: Any, call_next: Any) -> Any:
        status = request.headers.get("X-Answer")
        return fastapi.Response(status_code=int(status)) if status else await call_next(request)

    app, shop, router = fastapi.FastAPI(), fastapi.FastAPI(), fastapi.APIRouter()
    router.post("/login/")(lambda: "ok")
    app.include_router(router)
    shop.include_router(router)
    app.mount("/shop", shop)
    app.middleware("http")(hook)
    if request.param == "fastapi wrapped":
        return around_asgi(app, node, key)
    client = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    app.add_middleware(asgi.WeirMiddleware, client=client, caller=lambda _: {"account": key})
    return Api(app, True, client)


@pytest.mark.parametrize("line", ["POST /login", "POST /shop/login"])
def test_redirect_for_a_slash_counts_once(with_slashes: Api, line: str) -> None:
    assert with_slashes.statuses(*[line] * 3, follow_redirects=True) == [200, 200, 429]


def test_answer_in_place_of_a_redirect_counts(with_slashes: Api) -> None:
    assert with_slashes.statuses(*["POST /login"] * 3, headers={"X-Answer": "401"}) == [401, 401, 429]


def test_redirects_count_once_one_was_served_instead(with_slashes: Api) -> None:
    assert with_slashes.statuses("POST /login", headers={"X-Answer": "200"}) == [200]
    assert with_slashes.statuses("POST /login", follow_redirects=True) == [429]


def test_cors_extensions(site: None, dead: str) -> None:
    closed, app = Client(f"http://{dead}", when_away="closed"), flask.Flask(__name__)
    flask_cors.CORS(app, origins=[ORIGIN])
    for cors in (wsgi.flask_cors(app), wsgi.django_cors()):
        answer = Api(wsgi.WeirMiddleware(app, closed, cors=cors)).send("GET /", headers={"Origin": ORIGIN})
        assert (answer.status_code, answer.headers["Access-Control-Allow-Origin"]) == (503, ORIGIN)


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_limiter_libraries(node: Node, key: str, strategy: str) -> None:
    options: Any = {"storage_uri": f"weir://{node.host}?timeout={PATIENCE}", "strategy": strategy}
    first = flask.Flask(__name__)
    first.get("/")(flask_limiter.Limiter(lambda: key, app=first, **options).limit("2/year")(lambda: ""))

    def view(request: fastapi.Request) -> None: ...

    second = fastapi.FastAPI()
    second.get("/")(slowapi.Limiter(lambda: key, **options).limit("2/year")(view))
    assert [api.statuses(*["GET /"] * 3) for api in (Api(first), Api(second, True))] == [[200, 200, 429]] * 2


@pytest.mark.parametrize("convert", [lambda _: object(), str, lambda _: uuid.uuid4().int], ids=["object", "str", "int"])
@pytest.mark.parametrize(("rule", "ids"), [("<id>", "a a a b"), ("<int:id>", "7 007 %D9%A7 8")])
def test_flask_hook_may_replace_view_args(weir: Client, key: str, convert: Any, rule: str, ids: str) -> None:
    app = flask.Flask(__name__)
    app.get(f"/items/{rule}")(lambda id: "")
    loaded = []  # so that no two objects have one address

    @app.before_request
    def load() -> None:
        values: Any = flask.request.view_args
        values["id"] = convert(values["id"])
        loaded.append(values["id"])

    Weir(app, client=weir, caller=lambda _: {"account": key})
    assert [werkzeug.test.Client(app).get(f"/items/{id}").status_code for id in ids.split()] == [200, 200, 429, 200]


def test_outer_middleware_sees_the_context_of_a_throttled_view(site: None) -> None:
    settings.MIDDLEWARE = [*USUAL, CLASS]
    assert Api(get_asgi_application(), True).send("GET /german").headers["Content-Language"] == "de"


def test_django_loads_no_user_that_the_view_has_not_loaded(site: None) -> None:
    settings.MIDDLEWARE = ["django.contrib.sessions.middleware.SessionMiddleware", CLASS]
    settings.SESSION_ENGINE = "django.contrib.sessions.backends.cache"
    answer = Api(get_wsgi_application()).send("GET /token")
    assert (answer.status_code, answer.headers.get("Vary")) == (200, None)


def test_redirect_is_free_although_another_host_serves_the_path(node: Node, key: str) -> None:
    app = fastapi.FastAPI()
    for host, path in ("old", "/items/7"), ("api", "/items/7/"):
        part = fastapi.FastAPI()
        part.get(path)(lambda: "")
        app.host(host, part)
    api = around_asgi(app, node, key)
    assert api.statuses("GET /items/7", headers={"Host": "old"}) == [200]
    assert api.statuses("GET /items/7", "GET /items/7/", "GET /items/7/") == [307, 200, 429]
