"""What the options may return or raise."""

import enum
import json
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import bson
import django
import fastapi
import flask
import pytest
from django import test
from django.conf import settings
from django.core.exceptions import PermissionDenied
from harness import HERE, PATIENCE, Node
from starlette.testclient import TestClient

from weir_client import AsyncClient, Client, asgi, wsgi
from weir_client._calls._wire import encode
from weir_client._middleware import describe
from weir_client.fastapi import limit

IDS = json.loads((HERE / "../../ids.json").read_text())["ids"]
KINDS: dict[str, Any] = {"number": int, "uuid": uuid.UUID, "object ID": bson.ObjectId, "bytes": bytes.fromhex}

urlpatterns: list[Any] = []


@pytest.fixture(scope="module")
def node(binary: str) -> Iterator[Node]:
    with Node(binary, policy=HERE / "logins.yaml") as node:
        yield node


@pytest.fixture
def weir(node: Node) -> Iterator[Client]:
    with Client(node.url, when_away="raise", timeout=PATIENCE) as client:
        client.decide({"buckets": ["user"], "caller": {"ip": "127.0.0.1"}, "action": "reset"})
        yield client


def limited(weir: Client, **options: Any) -> Any:
    app: Any = flask.Flask(__name__)
    app.get("/ids")(lambda: "")
    app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, weir, **options)
    return app.test_client()


def thrice(api: Any) -> list[int]:
    return [api.get("/").status_code for _ in range(3)]


def raising(error: Exception) -> Callable[[Any], None]:
    def caller(_: Any) -> None:
        raise error

    return caller


@pytest.mark.parametrize("row", IDS, ids=lambda row: row["value"][:24])
def test_id_counts_under_the_key_of_all_clients(weir: Client, row: dict[str, str]) -> None:
    value = KINDS[row["kind"]](row["value"])
    api = limited(weir, caller=lambda _: {"account": value}, params=lambda _: {"org": value})
    assert api.get("/ids").status_code == 200
    org = row.get("python_param", row["key"])
    decision = weir.decide({"route": "GET /ids", "caller": {"account": row["key"]}, "params": {"org": org}})
    assert (decision.allowed, [result.remaining for result in decision.buckets]) == (True, [0, 0])


def test_object_without_a_text_is_no_account(weir: Client) -> None:
    with pytest.raises(TypeError):
        limited(weir, caller=lambda _: {"account": object()}).get("/")


def test_list_as_a_param_is_logged_once(weir: Client, caplog: pytest.LogCaptureFixture) -> None:
    assert thrice(limited(weir, params=lambda _: {"org": ["a"]})) == [404, 404, 429]
    assert caplog.messages == ["params: a list is no ID, so counts may be wrong; return a string or a number"]


def test_caller_may_abort_in_flask(weir: Client) -> None:
    assert thrice(limited(weir, caller=lambda _: flask.abort(401))) == [401, 401, 429]


def test_caller_may_raise_in_fastapi(node: Node, weir: Client) -> None:
    app = fastapi.FastAPI()
    caller = raising(fastapi.HTTPException(401, "who?", {"WWW-Authenticate": "Bearer"}))
    client = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)
    app.add_middleware(asgi.WeirMiddleware, client=client, caller=caller)
    answers = [TestClient(app).get("/") for _ in range(3)]
    assert [answer.status_code for answer in answers] == [401, 401, 429]
    assert (answers[0].json(), answers[0].headers["WWW-Authenticate"]) == ({"detail": "who?"}, "Bearer")


@pytest.mark.parametrize("status", [401, 403])
def test_caller_may_raise_in_django(weir: Client, status: int) -> None:
    if not settings.configured:
        settings.configure(LOGGING_CONFIG=None)
    django.setup()
    from rest_framework.exceptions import AuthenticationFailed

    options = {"client": weir, "caller": raising(AuthenticationFailed() if status == 401 else PermissionDenied())}
    with test.override_settings(ROOT_URLCONF=__name__, MIDDLEWARE=["weir_client.django.WeirMiddleware"], WEIR=options):
        assert thrice(test.Client()) == [status, status, 429]


def test_dependency_asks_for_the_middleware() -> None:
    app = fastapi.FastAPI(dependencies=[fastapi.Depends(limit(lambda: None))])
    app.get("/")(lambda: "")
    with pytest.raises(RuntimeError, match=r"^limit needs the middleware"):
        TestClient(app).get("/")


class Org(str, enum.Enum):  # noqa: UP042 (unlike a StrEnum, its str() is "Org.ACME")
    ACME = "acme"


class Tenant(enum.Enum):
    ACME = "acme"
    SEVEN = 7
    LONG = "x" * 300


class Nobody(enum.Enum):
    NONE = None
    EMPTY = ""


@pytest.mark.parametrize("member", [Org.ACME, *Tenant])
def test_enum_counts_as_its_value(member: enum.Enum) -> None:
    def request(value: Any) -> bytes:
        return encode(describe("GET", b"/", None, None, caller={"account": value}, params={"org": value}))

    assert request(member) == request(member.value)


@pytest.mark.parametrize("member", Nobody)
def test_empty_enum_still_replaces_the_value_in_the_path(member: Nobody) -> None:
    assert describe("GET", b"/", None, None, params={"org": member})["params"] == {"org": f"Nobody.{member.name}"}


def test_text_of_an_enum_stays_as_it_is() -> None:
    assert describe("GET", b"/", None, None, params={"org": str(Org.ACME)})["params"] == {"org": "Org.ACME"}
