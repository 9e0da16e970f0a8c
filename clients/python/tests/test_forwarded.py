"""The warning about a proxy whose visitors share one count."""

import json
from collections.abc import Callable
from typing import Any
from unittest import mock

import django
import fastapi
import flask
import pytest
from django import test
from django.conf import settings
from harness import HERE, PATIENCE, Fake
from starlette.testclient import TestClient
from werkzeug.middleware.proxy_fix import ProxyFix

from weir_client import AsyncClient, Client, asgi, wsgi
from weir_client._middleware import _forwarded
from weir_client.flask import Weir

CASES = json.loads((HERE / "../../forwarded.json").read_text())["cases"]
CONDITION = (
    "; this matters only if a limit counts by address; if a proxy is in front, let it append to X-Forwarded-For, and "
)

Send = Callable[[list[tuple[str, str]]], object]

urlpatterns: list[Any] = []


@pytest.fixture(autouse=True)
def forget_warnings() -> None:
    _forwarded._warned.clear()


def remedies(caplog: pytest.LogCaptureFixture) -> list[str]:
    messages = [record.getMessage() for record in caplog.records if record.name == "weir_client"]
    return [message.partition(CONDITION)[2].partition(";")[0] for message in messages]


def client_of(fake: Fake) -> Client:
    return Client(fake.url, when_away="raise", timeout=PATIENCE)


def with_flask(fake: Fake, proxies: int = 0, **options: Any) -> Send:
    app: Any = flask.Flask(__name__)
    app.get("/")(lambda: "")
    Weir(app, client=client_of(fake), **options)
    app.wsgi_app = ProxyFix(app.wsgi_app, x_for=proxies)
    return lambda headers: app.test_client().get("/", headers=headers)


def with_wsgi(fake: Fake) -> Send:
    app: Any = flask.Flask(__name__)
    app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, client_of(fake))
    return lambda headers: app.test_client().get("/", headers=headers)


def with_fastapi(fake: Fake, **options: Any) -> Send:
    app = fastapi.FastAPI()
    app.add_middleware(
        asgi.WeirMiddleware, client=AsyncClient(fake.url, when_away="raise", timeout=PATIENCE), **options
    )
    return lambda headers: TestClient(app).get("/", headers=headers)


def with_django(fake: Fake) -> Send:
    if not settings.configured:
        settings.configure(LOGGING_CONFIG=None)
    django.setup()
    site = {"MIDDLEWARE": ["weir_client.django.WeirMiddleware"], "WEIR": {"client": client_of(fake)}}

    def send(headers: list[tuple[str, str]]) -> object:
        with test.override_settings(ROOT_URLCONF=__name__, **site):
            return test.Client().get("/", headers=dict(headers))

    return send


@pytest.mark.parametrize("site", [with_flask, with_fastapi])
def test_cases_of_all_clients(fake: Fake, caplog: pytest.LogCaptureFixture, site: Callable[..., Send]) -> None:
    warnings, caller = {}, dict[str, str]()
    send = site(fake, caller=lambda _: caller)
    for case in CASES:
        _forwarded._warned.clear()
        caplog.clear()
        caller.update(ip=case["ip"], account=case["account"])
        send([tuple(header) for header in case["headers"]])
        warnings[case["name"]] = len(remedies(caplog))
    assert warnings == {case["name"]: int(case["warns"]) for case in CASES}


@pytest.mark.parametrize(
    ("site", "remedy"),
    [
        (with_flask, "wrap app.wsgi_app in werkzeug's ProxyFix"),
        (with_wsgi, "set REMOTE_ADDR before this middleware, as werkzeug's ProxyFix does"),
        (with_fastapi, "give its address to uvicorn's --forwarded-allow-ips, without --no-proxy-headers"),
        (with_django, 'set request.META["REMOTE_ADDR"] in your first middleware'),
    ],
)
def test_first_forwarded_request_names_the_remedy_once(
    fake: Fake, caplog: pytest.LogCaptureFixture, site: Callable[[Fake], Send], remedy: str
) -> None:
    send = site(fake)
    send([])
    assert remedies(caplog) == []
    for visitor in ("203.0.113.7", "203.0.113.8"):
        send([("X-Forwarded-For", visitor)])
        assert remedies(caplog) == [remedy]


def test_trusted_proxy_with_private_visitors_causes_no_warning(fake: Fake, caplog: pytest.LogCaptureFixture) -> None:
    with_flask(fake, proxies=1)([("X-Forwarded-For", "10.0.0.5")])
    assert (fake.calls[0][0]["caller"]["ip"], remedies(caplog)) == ("10.0.0.5", [])


@pytest.mark.parametrize("site", [with_flask, with_fastapi])
def test_no_address_is_parsed_after_the_warning(
    fake: Fake, caplog: pytest.LogCaptureFixture, site: Callable[..., Send]
) -> None:
    send = site(fake, caller=lambda _: {"ip": "10.0.0.1"})
    send([("X-Forwarded-For", "203.0.113.7")])
    with mock.patch.object(_forwarded, "_parse", wraps=_forwarded._parse) as parse:
        send([("X-Forwarded-For", "203.0.113.8")])
    assert (len(remedies(caplog)), parse.call_count) == (1, 0)
