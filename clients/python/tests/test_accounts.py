"""Each user gets a count wherever Flask or FastAPI authenticates, or else one warning names the remedy."""

import re
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import fastapi
import flask
import pytest
from flask.views import MethodView
from flask_httpauth import HTTPBasicAuth
from harness import PATIENCE, Node
from logins import run_example
from manual import ROOT, example
from starlette.testclient import TestClient
from werkzeug.local import LocalProxy

from weir_client import AsyncClient, Client, _log, asgi
from weir_client.fastapi import limit
from weir_client.flask import Weir

SHARED = [200, 200, 429, 429]
POLICY = """
buckets:
  user: {limit: 2, window: 300d}
  own: {limit: 2, window: 300d, key: [account]}
  org: {limit: 1, window: 300d, key: [params.org]}
routes: {GET /own: [own], "GET /orgs/:org": [org], "*": [user]}
"""


@pytest.fixture
def node(binary: str, tmp_path: Path) -> Iterator[Node]:
    _log.warn_once.cache_clear()
    [lockout] = re.findall(r"`(password: .*?)`", (ROOT / "docs/recipes/login.md").read_text())
    (tmp_path / "limits.yaml").write_text(f"version: 1\nallowances:\n  {lockout}{POLICY}")
    with Node(binary, policy=tmp_path / "limits.yaml") as node:
        yield node


@pytest.fixture
def weir(node: Node) -> Iterator[Client]:
    with Client(node.url, when_away="raise", timeout=PATIENCE) as client:
        yield client


def statuses(api: Any, path: str, users: str = "abcd") -> list[int]:
    return [api.get(path, auth=(user, "right")).status_code for user in users]


def only_warning(caplog: Any) -> str:
    [message] = [record.getMessage() for record in caplog.records if record.name == "weir_client"]
    return str(message)


def authenticate() -> None:
    flask.g.user = getattr(flask.request.authorization, "username", None) or flask.request.args["session"]


def flask_site(weir: Client) -> dict[str, Any]:
    auth = HTTPBasicAuth()
    auth.verify_password(lambda name, _: name or None)
    api = flask.Blueprint("api", __name__)
    api.get("/api", endpoint="page")(lambda: "")
    names = {"app": flask.Flask(__name__), "api": api, "auth": auth, "authenticate": authenticate}
    return run_example("blueprint", Weir=Weir, weir=weir, g=flask.g, **names)


@pytest.mark.parametrize("path", ["/api", "/reports", "/class", "/nested"])
def test_flask_counts_behind_blueprints_and_decorators(weir: Client, path: str, caplog: Any) -> None:
    site = SimpleNamespace(**flask_site(weir))
    view: Any = type("Page", (MethodView,), {"get": site.auth.login_required(site.limiter.limit(lambda _: ""))})
    site.app.add_url_rule("/class", view_func=view.as_view("class"))
    inner = flask.Blueprint("inner", __name__)
    inner.before_request(authenticate)
    inner.get("/nested", endpoint="page")(lambda: "")
    outer = site.limiter.limit(flask.Blueprint("outer", __name__))
    outer.register_blueprint(site.limiter.limit(inner))
    site.app.register_blueprint(outer)
    site.app.register_blueprint(site.api)
    assert statuses(site.app.test_client(), path, "abcdaa") == [200] * 5 + [429]
    assert [site.app.test_client().get(path).status_code == 429 for _ in range(3)] == [False, False, True]
    assert caplog.messages == []


def test_flask_warns_of_a_decorator_without_limit(weir: Client, caplog: Any) -> None:
    site = flask_site(weir)
    site["app"].get("/early")(site["auth"].login_required(lambda: ""))
    assert statuses(site["app"].test_client(), "/early") == SHARED
    assert "@limiter.limit" in only_warning(caplog)


def test_flask_warns_of_a_blueprint_without_limit(weir: Client, caplog: Any) -> None:
    app, early = flask_site(weir)["app"], flask.Blueprint("early", __name__)
    early.before_request(authenticate)
    early.get("/early", endpoint="page")(lambda: "")
    app.register_blueprint(early)
    assert [app.test_client().get(f"/early?session={user}").status_code for user in "abcd"] == SHARED
    assert "limiter.limit(blueprint)" in only_warning(caplog)


def test_visitor_without_its_key_never_passes(weir: Client, binary: str, tmp_path: Path, caplog: Any) -> None:
    def status_with(client: Client) -> int:
        site = flask_site(client)
        site["app"].get("/own")(site["auth"].login_required(lambda: ""))
        return int(site["app"].test_client().get("/own").status_code)

    assert status_with(weir) == 500
    assert "optional: true" in only_warning(caplog)
    (tmp_path / "optional.yaml").write_text(example("optional", "yaml"))
    with Node(binary, policy=tmp_path / "optional.yaml") as node:
        assert status_with(Client(node.url, when_away="raise", timeout=PATIENCE)) == 401


def test_lockout_hides_the_right_password(weir: Client) -> None:
    checked = []

    def is_right(_: str, password: str) -> bool:
        checked.append(password)
        return password == "right"

    def answer(password: str) -> object:
        response = site["app"].test_client().get("/reports", auth=("ann", password))
        return response.status_code, response.headers.get("X-RateLimit-Bucket"), set(response.headers.keys())

    site = flask_site(weir)
    names = {"request": flask.request, "abort": flask.abort, "is_right": is_right}
    run_example("passwords", auth=site["auth"], weir=weir, **names)
    assert statuses(site["app"].test_client(), "/reports", "a") == [200]
    guesses = [answer("wrong") for _ in range(100)]
    assert answer("right") == guesses[-1]
    assert checked == ["right"] + ["wrong"] * 5


@pytest.mark.parametrize(("password", "expected"), [("wrong", {401: 5, 429: 95}), ("right", {200: 100})])
def test_lockout_of_concurrent_passwords(weir: Client, password: str, expected: dict[int, int]) -> None:
    all_are_checked = threading.Barrier(100, timeout=PATIENCE)

    def is_right(_: str, password: str) -> bool:
        all_are_checked.wait()
        return password == "right"

    app, auth = flask.Flask(__name__), HTTPBasicAuth()
    run_example("passwords", auth=auth, weir=weir, request=flask.request, abort=flask.abort, is_right=is_right)
    app.get("/")(auth.login_required(lambda: ""))
    with ThreadPoolExecutor(100) as pool:
        answers = pool.map(lambda _: app.test_client().get("/", auth=("ann", password)).status_code, range(100))
        assert Counter(answers) == expected


def test_concurrent_right_password_gets_the_same_refusal_as_a_wrong_one(weir: Client) -> None:
    all_are_checked, wrong_ones_are_answered = threading.Barrier(10, timeout=PATIENCE), threading.Event()

    def is_right(_: str, password: str) -> bool:
        all_are_checked.wait()
        return password == "right" and wrong_ones_are_answered.wait(PATIENCE)

    def answer(password: str) -> object:
        response = app.test_client().get("/", auth=("ann", password))
        return response.status_code, tuple(response.headers), response.data

    app, auth = flask.Flask(__name__), HTTPBasicAuth()
    run_example("passwords", auth=auth, weir=weir, request=flask.request, abort=flask.abort, is_right=is_right)
    app.get("/")(auth.login_required(lambda: ""))
    with ThreadPoolExecutor(10) as pool:
        right = pool.submit(answer, "right")
        wrong = Counter(pool.map(answer, ["wrong"] * 9))
        wrong_ones_are_answered.set()
        assert wrong[right.result()] == 4


def test_stranger_spends_nothing_of_an_organisation(weir: Client) -> None:
    members = {"a": SimpleNamespace(org="acme")}
    user: Any = LocalProxy(lambda: members.get(getattr(flask.request.authorization, "username", "")))
    app = run_example("organisation", Weir=Weir, app=flask.Flask(__name__), weir=weir, current_user=user)["app"]
    app.get("/orgs/<org>")(lambda org: ("", 200 if user else 403))
    assert statuses(app.test_client(), "/orgs/acme", "eaa") == [403, 200, 429]


def account(request: fastapi.Request) -> Any:
    return {"account": request.headers["Authorization"]}


BY_ACCOUNT = limit(account)


def fastapi_site(node: Node, *dependencies: Any) -> fastapi.FastAPI:
    app = fastapi.FastAPI(dependencies=[fastapi.Depends(dependency) for dependency in dependencies])
    app.get("/page", dependencies=[fastapi.Depends(BY_ACCOUNT)])(lambda: "")
    app.add_middleware(asgi.WeirMiddleware, client=AsyncClient(node.url, when_away="raise", timeout=PATIENCE))
    return app


def test_fastapi_warns_of_two_middlewares(node: Node, caplog: Any) -> None:
    app = fastapi_site(node)
    app.mount("/sub", fastapi_site(node))
    assert statuses(TestClient(app), "/sub/page") == SHARED
    assert "keep only the outer one" in only_warning(caplog)


def test_fastapi_warns_of_an_earlier_limit_without_account(node: Node, caplog: Any) -> None:
    assert statuses(TestClient(fastapi_site(node, limit(account))), "/page", "abcdaa") == [200] * 5 + [429]
    assert statuses(TestClient(fastapi_site(node, limit(lambda: None))), "/page") == SHARED
    assert "has the dependency limit twice" in only_warning(caplog)


def test_fastapi_warns_of_an_overridden_limit(node: Node, caplog: Any) -> None:
    app = fastapi_site(node)
    app.dependency_overrides[BY_ACCOUNT] = lambda: None
    assert statuses(TestClient(app), "/page") == SHARED
    assert "only after the work" in only_warning(caplog)
