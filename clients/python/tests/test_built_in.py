"""Flask and FastAPI with the chat API's policy, which has no route "*"."""

from collections.abc import Iterator
from typing import Any

import fastapi
import flask
import pytest
from harness import HERE, PATIENCE, Node
from starlette.testclient import TestClient

from weir_client import AsyncClient, Client, asgi, wsgi
from weir_client import fastapi as for_fastapi
from weir_client import flask as for_flask


@pytest.fixture(scope="module")
def node(binary: str) -> Iterator[Node]:
    with Node(binary, policy=HERE / "../../../policy/file/default.yaml") as node:
        yield node


@pytest.fixture(params=["extension", "wsgi", "asgi"])
def api(request: pytest.FixtureRequest, node: Node, key: str) -> Any:
    weir = Client(node.url, when_away="raise", timeout=PATIENCE)
    bot: Any = {"account": key, "credential": "bot"}

    def rename(refuse: Any) -> Any:
        decision = weir.allowance("change_username", {"subject": {"account": key}})
        return "" if decision else refuse(decision)

    def rename_in_fastapi(http: fastapi.Request) -> Any:
        return rename(lambda decision: for_fastapi.refuse(http, decision))

    app: Any = fastapi.FastAPI() if request.param == "asgi" else flask.Flask(__name__)
    app.get("/unlisted")(lambda: "")
    if request.param == "asgi":
        app.patch("/users/@me")(rename_in_fastapi)
        client = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
        app.add_middleware(asgi.WeirMiddleware, client=client, caller=lambda _: bot)
        return TestClient(app)
    app.testing = True
    app.patch("/users/@me", endpoint="rename")(lambda: rename(for_flask.refuse))
    if request.param == "wsgi":
        app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, weir, caller=lambda _: bot)
    else:
        for_flask.Weir(app, client=weir, caller=lambda _: bot)
    return app.test_client()


def test_only_served_routes_need_to_be_in_the_policy(api: Any, caplog: Any) -> None:
    assert (api.get("/favicon.ico").status_code, api.put("/unlisted").status_code) == (404, 405)
    assert caplog.messages == []
    with pytest.raises(Exception, match="no route matches"):
        api.get("/unlisted")
    assert "no route matches" in caplog.text


def test_refusal_of_a_handler_has_no_headers_of_the_route(api: Any) -> None:
    answers = [api.patch("/users/@me") for _ in range(6)]
    assert [(a.status_code, "X-RateLimit-Bucket" in a.headers) for a in answers] == [(200, True)] * 5 + [(400, False)]
