"""Requests that the application's router lacks, under a policy whose key needs an account."""

import sys
from collections.abc import Iterator
from typing import Annotated, Any

import fastapi
import flask
import pytest
from fastapi.testclient import TestClient
from harness import PATIENCE, Node

from weir_client import AsyncClient, Client, RequestError, asgi, wsgi
from weir_client.fastapi import limit

POLICY = """
version: 1
buckets:
  member: {limit: 2, window: 300d, key: [account]}
  anybody: {limit: 1, window: 300d}
routes: {"GET /public/*": [anybody], "*": [member]}
"""


@pytest.fixture(scope="module")
def node(binary: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    policy = tmp_path_factory.mktemp("unknown") / "policy.yaml"
    policy.write_text(POLICY)
    with Node(binary, policy=policy) as node:
        yield node


@pytest.fixture
def user(node: Node, key: str) -> Iterator[TestClient]:
    def account(user: Annotated[str, fastapi.Header()]) -> dict[str, str]:
        return {"account": user}

    app, inner = fastapi.FastAPI(), fastapi.FastAPI()
    router = fastapi.APIRouter(dependencies=[fastapi.Depends(limit(account))])
    router.post("/stream")(lambda: "ok")
    app.include_router(router)
    inner.include_router(router)
    app.mount("/inner", inner)
    app.get("/forgotten")(lambda: "ok")

    @app.middleware("http")
    async def serve_page(request: fastapi.Request, call_next: Any) -> Any:
        request.scope["path"] = request.scope["path"].lower()
        return fastapi.Response("page") if request.url.path == "/page" else await call_next(request)

    app.add_middleware(asgi.WeirMiddleware, client=AsyncClient(node.url, when_away="raise", timeout=PATIENCE))
    with TestClient(app, headers={"User": key}, follow_redirects=False, raise_server_exceptions=False) as client:
        yield client


@pytest.mark.parametrize("mount", ["", "/inner"])
def test_router_answers_what_it_lacks(user: TestClient, mount: str, caplog: Any) -> None:
    responses = [user.post(f"{mount}/stream/"), user.post(f"{mount}/nothing"), user.get(f"{mount}/stream")]
    assert [response.status_code for response in responses] == [307, 404, 405]
    assert [user.post(f"{mount}/stream/", follow_redirects=True).status_code for _ in range(3)] == [200, 200, 429]
    assert caplog.messages == []


def test_route_of_the_router_still_fails(user: TestClient, caplog: Any) -> None:
    assert user.get("/forgotten").status_code == 500
    assert ["needs caller.account" in line for line in caplog.messages] == [True]


def test_request_that_weir_can_decide_counts(user: TestClient) -> None:
    assert [user.get("/public/nothing").status_code for _ in range(2)] == [404, 429]


def test_uncounted_success_is_logged(user: TestClient, caplog: Any) -> None:
    assert user.get("/page").status_code == 200
    [record] = caplog.records
    assert record.levelname == "ERROR"
    assert "served uncounted" in record.message and "needs caller.account" in record.message


def test_rewritten_path_does_not_pass_the_dependency_uncounted(user: TestClient) -> None:
    assert user.post("/Stream").status_code == 500


def test_missing_value_fails_if_nothing_later_could_have_it(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    for form in ("weir_client.fastapi", "weir_client.rest_framework"):
        monkeypatch.delitem(sys.modules, form, raising=False)
    app = flask.Flask(__name__)
    app.errorhandler(404)(lambda _: "served")
    with Client(node.url, when_away="raise", timeout=PATIENCE) as client:
        app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, client)
        with pytest.raises(RequestError, match=r"needs caller\.account"):
            app.test_client().get("/page")
