"""The permit inside a handler, in each form of the middleware."""

import asyncio
import inspect
import io
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from types import SimpleNamespace
from typing import Any
from wsgiref.util import FileWrapper

import django
import fastapi
import flask
import pytest
import werkzeug.test
from django.conf import settings
from django.core.asgi import get_asgi_application
from django.core.wsgi import get_wsgi_application
from django.http import StreamingHttpResponse
from django.test import override_settings
from django.urls import path
from harness import PATIENCE, eventually
from test_permits import TAKE

from weir_client import AsyncClient, Client, Decision, asgi, permit_of, wsgi
from weir_client._calls._queue import Queue
from weir_client._log import warn_once
from weir_client._middleware import _outcome
from weir_client._permit import _refunds
from weir_client.fastapi import limit
from weir_client.flask import Weir

WSGI = ["wsgi", "flask", "django"]
ASGI = ["asgi", "fastapi", "django under asgi", "around django"]
every_form = pytest.mark.parametrize("form", WSGI + ASGI)

urlpatterns: list[Any] = []


class Site:
    """An application whose handler returns the chunks of a 200. events has the refunds and the chunks that are sent."""

    def __init__(self, url: str) -> None:
        self.events: list[str] = []
        self.client = Client(url, when_away="raise", timeout=PATIENCE)
        self.async_client = AsyncClient(url, when_away="raise", timeout=PATIENCE)
        self.options: dict[str, Any] = {}  # of the middleware
        self.leave: Callable[[], object] = lambda: None  # disconnects from an ASGI application

    def get(self, form: str, handler: Any, headers: Any = (), stays: bool = True) -> list[str]:
        app = self._build(form, handler)
        with suppress(KeyError):
            if form in WSGI:
                self._get_wsgi(app, headers, stays)
            else:
                asyncio.run(self._get_asgi(app, headers, stays))
        return self.events

    def _build(self, form: str, handler: Any) -> Any:
        def view_for(kind: Any) -> Any:
            def view(request: fastapi.Request) -> Any:
                return kind(handler(request))

            async def async_view(request: fastapi.Request) -> Any:
                return kind(await handler(request))

            return async_view if inspect.iscoroutinefunction(handler) else view

        if "django" in form:
            urlpatterns[:] = [path("", view_for(StreamingHttpResponse))]
            if form == "around django":
                return asgi.WeirMiddleware(get_asgi_application(), self.async_client, **self.options)
            settings.MIDDLEWARE = ["weir_client.django.WeirMiddleware"]
            settings.WEIR |= self.options
            return get_wsgi_application() if form in WSGI else get_asgi_application()
        if form in ASGI:
            api = fastapi.FastAPI(dependencies=[fastapi.Depends(limit(lambda: {}))] if form == "fastapi" else [])
            api.get("/")(view_for(fastapi.responses.StreamingResponse))
            return asgi.WeirMiddleware(api, self.async_client, **self.options)
        app = flask.Flask(__name__)
        app.get("/")(lambda: app.ensure_sync(view_for(flask.Response))(flask.request._get_current_object()))
        if form == "wsgi":
            return wsgi.WeirMiddleware(app, self.client, **self.options)
        Weir(app, client=self.client, **self.options)
        return app

    def _get_wsgi(self, app: Any, headers: Any, stays: bool) -> None:
        body = app(werkzeug.test.create_environ(headers=list(headers)), lambda *_: None)
        for chunk in body:
            self.events.append(chunk.decode())
            if not stays:
                break
        body.close()

    async def _get_asgi(self, app: Any, headers: Any, stays: bool) -> None:
        messages: asyncio.Queue[Any] = asyncio.Queue()
        messages.put_nowait({"type": "http.request"})
        loop = asyncio.get_running_loop()
        self.leave = lambda: loop.call_soon_threadsafe(messages.put_nowait, {"type": "http.disconnect"})

        async def send(message: Any) -> None:
            if message.get("body"):
                self.events.append(message["body"].decode())
                if not stays:
                    self.leave()

        scope = {"type": "http", "method": "GET", "path": "/", "query_string": b""}
        await app({**scope, "headers": [(k.encode(), v.encode()) for k, v in headers]}, messages.get, send)


@pytest.fixture
def site(dead: str, monkeypatch: Any) -> Iterator[Site]:
    """The bucket month lists 5xx, pages lists 200, and logins only the handler."""
    site = Site(f"http://{dead}")

    def call(_: Any, batch: Any) -> Any:
        for job in batch:
            site.events.extend(job.requests[0].get("undo", ()))
            job.answers = [Decision(allowed=True, refundable=TAKE["refundable"])]
        yield from ()

    monkeypatch.setattr(Queue, "call", call)
    if not settings.configured:
        settings.configure(LOGGING_CONFIG=None)
    django.setup()
    warn_once.cache_clear()
    with override_settings(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], MIDDLEWARE=[], WEIR={"client": site.client}):
        yield site
    warn_once.cache_clear()


pytestmark = pytest.mark.filterwarnings("ignore:StreamingHttpResponse must consume")


@every_form
@pytest.mark.parametrize("is_async", [False, True])
def test_handler_refunds_once_and_only_until_its_end(site: Site, form: str, is_async: bool, caplog: Any) -> None:
    permits = []

    def handler(request: Any) -> Any:
        permits.append(permit_of(request))
        return [str(permit_of(request).refund("logins", "pages")) for _ in range(2)]

    async def async_handler(request: Any) -> Any:
        permits.append(permit_of(request))
        return [str(await permit_of(request).refund("logins", "pages")) for _ in range(2)]

    assert site.get(form, async_handler if is_async else handler) == ["logins", "pages", "True", "False"]
    assert permits[0].decision.refundable == TAKE["refundable"]
    assert caplog.messages == []
    assert permits[0].refund("month") is False
    assert ["its permit has ended" in line for line in caplog.messages] == [True]


@every_form
@pytest.mark.parametrize("is_async", [False, True])
def test_handler_finishes(site: Site, form: str, is_async: bool, monkeypatch: Any) -> None:
    def call(_: Any, batch: Any) -> Any:
        for job in batch:
            if action := job.requests[0].get("action"):
                site.events.extend(job.requests[0].get("undo", [action]))
            job.answers = [Decision(allowed=True, refundable=TAKE["refundable"], hold="h", hold_for=600)]
        yield from ()

    def handler(request: Any) -> Any:
        permit_of(request).finish(500)
        permit_of(request).finish(200)
        site.events.append("finished")
        return [str(permit_of(request).refund("logins"))]

    async def async_handler(request: Any) -> Any:
        await permit_of(request).finish(500)
        await permit_of(request).finish(200)
        site.events.append("finished")
        return [str(await permit_of(request).refund("logins"))]

    monkeypatch.setattr(Queue, "call", call)
    assert site.get(form, async_handler if is_async else handler) == ["month", "release", "finished", "False"]


@every_form
def test_cancelled_handler_earns_no_refund_by_finish(site: Site, form: str) -> None:
    def handler(request: Any) -> Any:
        try:
            raise asyncio.CancelledError
        except asyncio.CancelledError:
            permit_of(request).finish(500)
        return ["a"]

    assert site.get(form, handler) == ["a"]


@every_form
def test_response_waits_for_a_refund_that_is_not_awaited(site: Site, form: str, monkeypatch: Any) -> None:
    send = Client._answers, AsyncClient._answers

    def slow(*arguments: Any) -> Any:
        threading.Event().wait(0.02)
        return send[0](*arguments)

    async def async_slow(*arguments: Any) -> Any:
        await asyncio.sleep(0.02)
        return await send[1](*arguments)

    async def handler(request: Any) -> Any:
        monkeypatch.setattr(Client, "_answers", slow)
        monkeypatch.setattr(AsyncClient, "_answers", async_slow)
        permit_of(request).refund("pages").close()
        return ["a"]

    assert site.get(form, handler) == ["pages", "a"]


@every_form
@pytest.mark.parametrize("stays", [True, False])
def test_failed_stream_may_refund_unless_its_visitor_has_left(site: Site, form: str, stays: bool) -> None:
    def chunks(request: Any) -> Any:
        try:
            yield "a"
            raise KeyError
        finally:
            site.events.append(str(permit_of(request).refund("logins")))

    async def async_chunks(request: Any) -> Any:
        try:
            yield "a"
            await asyncio.sleep(0 if stays else PATIENCE)
            raise KeyError
        finally:
            site.events.append(str(await permit_of(request).refund("logins")))

    events = site.get(form, chunks if form in WSGI else async_chunks, stays=stays)
    assert events == (["pages", "a", "logins", "True"] if stays else ["pages", "a", "False"])


@pytest.mark.parametrize("form", ["django under asgi", "around django"])
def test_view_in_a_thread_cannot_refund_after_a_disconnect(site: Site, form: str) -> None:
    def handler(request: Any) -> Any:
        permit = permit_of(request)
        has_left = permit._permits[0]._refunds._has_left
        site.leave()
        eventually(has_left)
        site.events.append(str(permit.refund("logins")))
        return []

    assert site.get(form, handler) == ["False"]


def test_django_cancels_a_throttled_view_that_has_nothing_to_refund(site: Site, monkeypatch: Any) -> None:
    async def handler(request: Any) -> Any:  # as an async view of adrf
        request.META["weir.visit"].content.admit("GET", False)
        site.leave()
        await asyncio.sleep(PATIENCE / 2)
        site.events.append("went on")
        return []

    monkeypatch.setitem(TAKE, "refundable", [])
    monkeypatch.setattr("weir_client.django.has_throttle", lambda _: True)
    assert site.get("django under asgi", handler) == []


def test_handlers_own_timeout_is_no_disconnect(site: Site) -> None:
    async def handler(request: Any) -> Any:
        await request.body()
        await request.is_disconnected()  # cancels its own task
        try:
            async with asyncio.timeout(0):
                await asyncio.sleep(PATIENCE)
        except TimeoutError:
            return [str(await permit_of(request).refund("logins"))]

    assert site.get("asgi", handler) == ["logins", "pages", "True"]


@pytest.mark.parametrize("form", WSGI)
def test_stream_that_raises_before_its_first_chunk_is_a_500(site: Site, form: str) -> None:
    assert site.get(form, lambda _: ({}[name] for name in "a")) == ["month"]


@pytest.mark.parametrize("body", [[b"a"], FileWrapper(io.BytesIO())])
def test_server_gets_lists_and_files_as_they_are(site: Site, body: Any) -> None:
    app = wsgi.WeirMiddleware(lambda _, start: start("200 OK", []) and body, site.client)
    assert app({**werkzeug.test.create_environ(), "wsgi.file_wrapper": FileWrapper}, lambda *_: print) is body
    assert site.events == ["pages"]


def test_refund_reaches_stacked_limits(site: Site) -> None:
    settings.MIDDLEWARE = ["weir_client.django.WeirMiddleware"]
    events = site.get("around django", lambda request: [str(permit_of(request).refund("logins"))])
    assert events == ["logins", "logins", "pages", "pages", "True"]


def test_only_a_request_without_middleware_gets_a_warning(site: Site, caplog: Any) -> None:
    app = flask.Flask(__name__)
    app.before_request(lambda: str(permit_of(flask.request).refund("logins")))  # before the count
    Weir(app, client=site.client)
    assert (app.test_client().get("/").text, caplog.messages) == ("False", [])
    permit = permit_of(SimpleNamespace())
    assert (permit.decision.allowed, permit.refund("a"), permit.refund("a")) == (True, False, False)
    assert len(caplog.messages) == 1


@pytest.mark.parametrize("form", ["wsgi", "asgi", "django under asgi"])
def test_200_of_grpc_is_no_success(site: Site, form: str, caplog: Any) -> None:
    for kind in "grpc", "GRPC-Web-text", "grpc+proto", "connect+json":
        assert site.get(form, lambda _: [], [("content-type", f"application/{kind}")]) == []
    assert ["refund_on: [handler]" in message for message in caplog.messages] == [True]
    assert site.get(form, lambda _: [], [("content-type", "application/proto")]) == ["pages"]


@pytest.mark.parametrize("form", ["wsgi", "asgi"])
@pytest.mark.parametrize(
    ("name", "values", "age", "is_refunded"),
    [
        ("grpc-timeout", "1M", 53.89, True),
        ("grpc-timeout", "1M", 53.91, False),
        ("grpc-timeout", "1H 1n", 0, False),
        ("connect-timeout-ms", "200", 0.079, True),
        ("connect-timeout-ms", "200", 0.081, False),
        ("connect-timeout-ms", "50", 0, False),
        ("connect-timeout-ms", "+1_0", 0, False),
    ],
)
def test_visitors_deadline_ends_refunds(
    site: Site, form: str, name: str, values: str, age: float, is_refunded: bool, monkeypatch: Any
) -> None:
    monkeypatch.setattr(_outcome, "monotonic", lambda: 0)
    monkeypatch.setattr(_refunds, "monotonic", lambda: age)
    headers = [(name, value) for value in values.split()]
    events = site.get(form, lambda request: [str(permit_of(request).refund("logins"))], headers)
    assert events == (["logins", "pages", "True"] if is_refunded else ["False"])


@pytest.mark.parametrize(("status", "is_refunded"), [(401, True), (408, False)])
def test_strangers_timeout_does_not_make_its_401_count(site: Site, status: int, is_refunded: bool) -> None:
    events = site.get("wsgi", lambda _: flask.abort(status), [("grpc-timeout", "0n")])
    assert ("month" in events) == is_refunded


@pytest.mark.parametrize(
    ("form", "error"), [*((form, KeyError) for form in WSGI + ASGI), *((form, SystemExit) for form in WSGI)]
)
def test_failed_hook_gives_units_and_slots_back(site: Site, form: str, error: Any, monkeypatch: Any) -> None:
    actions = []

    def call(_: Any, batch: Any) -> Any:
        for job in batch:
            actions.append(job.requests[0].get("action") or "take")
            effects = ["notify:month:80"]
            job.answers = [
                Decision(allowed=True, refundable=TAKE["refundable"], hold="h", hold_for=3600, effects=effects)
            ]
        yield from ()

    def on_notice(*_: object) -> None:
        raise error

    monkeypatch.setattr(Queue, "call", call)
    site.options = {"on_notice": on_notice}
    with suppress(SystemExit):  # as gunicorn raises it in a worker that has timed out
        site.get(form, lambda _: pytest.fail("the handler has run"))
    assert sorted(actions) == ["refund", "release", "take"]
