"""The applications of test_middleware_scenarios, which run on real servers.

The header X-Set-Up has a request's set-up. It includes a directory: each handler appends to its file ran, and
slow ones wait for its file finish.
"""

import asyncio
import functools
import json
import logging
import os
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

from weir_client import AsyncClient, Caller, Client, asgi, wsgi

ORIGIN = "https://app.example"
DOWNLOAD = os.environ["DOWNLOAD"]
ALL_METHODS = ["GET", "HEAD", "POST", "OPTIONS"]
RELEASE_DELAY = 0.05

logging.basicConfig()


class SlowClient(Client):
    def _release(self, *args: Any) -> None:
        time.sleep(RELEASE_DELAY)
        super()._release(*args)


class SlowAsyncClient(AsyncClient):
    async def _release(self, *args: Any) -> None:
        await asyncio.sleep(RELEASE_DELAY)
        await super()._release(*args)


def fail(*_: object) -> None:
    raise KeyError("the hook has failed")


def generate() -> Iterator[bytes]:
    for _ in range(512):
        yield bytes(64 << 10)


def check_upload(body: bytes) -> bytes:
    if len(body) < 2:
        raise EOFError("the upload is cut off")
    return b"ok"


class SetUp:
    def __init__(self, header: str) -> None:
        fields = json.loads(header)
        self._directory, self._ip = Path(fields["directory"]), fields["ip"]
        self._node, self._when_away, self._slow = fields["node"], fields["when_away"], fields["slow_releases"]
        self.cors, self.prefix = fields["cors"], fields["prefix"]

    def for_wsgi(self) -> dict[str, Any]:
        client = (SlowClient if self._slow else Client)(self._node, when_away=self._when_away, timeout=60)
        return {
            "client": client,
            "caller": lambda environ: self._caller(environ.get("HTTP_X_API_KEY")),
            "on_notice": fail,
        }

    def for_asgi(self) -> dict[str, Any]:
        client = (SlowAsyncClient if self._slow else AsyncClient)(self._node, when_away=self._when_away, timeout=60)
        return {
            "client": client,
            "caller": lambda scope: self._caller(dict(scope["headers"]).get(b"x-api-key")),
            "on_notice": fail,
        }

    def ran(self) -> None:
        with (self._directory / "ran").open("a") as file:
            file.write(".")

    def wait(self) -> None:
        while not (self._directory / "finish").exists():
            time.sleep(0.005)

    def stream(self) -> Iterator[bytes]:
        yield b"a"
        self.wait()
        yield b"b"

    async def async_stream(self) -> AsyncIterator[bytes]:
        yield b"a"
        await asyncio.to_thread(self.wait)
        yield b"b"

    def handle(self, path: str) -> tuple[bytes, int]:
        """Do the work of a handler with a plain response."""
        self.ran()
        if path.endswith("/broken"):
            raise KeyError("broken")
        if path.endswith("/slow"):
            self.wait()
        return (b"", 204) if path.endswith("/empty") else (b"ok", 200)

    def _caller(self, key: object) -> Caller:
        return {"ip": self._ip, "account": f"{self._ip}/{key!r}" if key else None}


@functools.cache
def with_fastapi(header: str) -> Any:
    import fastapi
    from fastapi.middleware.cors import CORSMiddleware
    from fastapi.responses import FileResponse, StreamingResponse

    set_up = SetUp(header)
    app = fastapi.FastAPI(root_path=set_up.prefix, openapi_url=None)
    app.add_middleware(asgi.WeirMiddleware, **set_up.for_asgi())
    if set_up.cors:
        app.add_middleware(CORSMiddleware, allow_origins=[ORIGIN], allow_methods=["*"])

    def plain(request: fastapi.Request) -> fastapi.Response:
        return fastapi.Response(*set_up.handle(request.scope["path"]))

    def stream(request: fastapi.Request) -> fastapi.Response:
        set_up.ran()
        return StreamingResponse(set_up.async_stream())

    def download(request: fastapi.Request) -> fastapi.Response:
        set_up.ran()
        return FileResponse(DOWNLOAD)

    def generated(request: fastapi.Request) -> fastapi.Response:
        set_up.ran()
        return StreamingResponse(generate())

    async def upload(request: fastapi.Request) -> fastapi.Response:
        set_up.ran()
        return fastapi.Response(check_upload(await request.body()))

    async def socket(websocket: fastapi.WebSocket) -> None:
        set_up.ran()
        await websocket.accept()
        await websocket.receive()

    for path in ("/quick", "/empty", "/broken", "/slow", "/noticed", "/items/{id}"):
        app.add_route(path, plain)
    for path in ("/login", "/paid"):
        app.add_route(path, plain, ["POST"])
    app.add_route("/any/{rest:path}", plain, ALL_METHODS)
    app.add_route("/stream", stream)
    app.add_route("/download", download)
    app.add_route("/generated", generated)
    app.add_route("/upload", upload, ["POST"])
    app.router.add_websocket_route("/socket", socket)
    return app


@functools.cache
def with_flask(header: str) -> Any:
    import flask
    import flask_cors

    set_up = SetUp(header)
    app: Any = flask.Flask(__name__)
    options = set_up.for_wsgi()
    if set_up.cors:
        flask_cors.CORS(app, origins=[ORIGIN])
        options["cors"] = wsgi.flask_cors(app)
    app.wsgi_app = wsgi.WeirMiddleware(app.wsgi_app, **options)

    def plain(**_: str) -> tuple[bytes, int]:
        return set_up.handle(flask.request.path)

    def stream() -> Iterator[bytes]:
        set_up.ran()
        return set_up.stream()

    def download() -> flask.Response:
        set_up.ran()
        return flask.send_file(DOWNLOAD)

    def generated() -> Iterator[bytes]:
        set_up.ran()
        return generate()

    def upload() -> bytes:
        set_up.ran()
        return check_upload(flask.request.get_data())

    for path in ("/quick", "/empty", "/broken", "/slow", "/noticed", "/items/<id>"):
        app.get(path)(plain)
    for path in ("/login", "/paid"):
        app.post(path)(plain)
    app.route("/any/<path:rest>", methods=ALL_METHODS)(plain)
    app.get("/stream")(stream)
    app.get("/download")(download)
    app.get("/generated")(generated)
    app.post("/upload")(upload)
    return _mounted(app, set_up.prefix)


urlpatterns: list[Any] = []


@functools.cache
def configure_django() -> None:
    from django.conf import settings
    from django.http import FileResponse, HttpResponse, StreamingHttpResponse
    from django.urls import re_path

    def view(request: Any) -> Any:
        set_up = SetUp(request.headers["X-Set-Up"])
        content, status = set_up.handle(request.path)
        if request.path == "/stream":
            return StreamingHttpResponse(set_up.stream())
        if request.path == "/download":
            return FileResponse(Path(DOWNLOAD).open("rb"))
        if request.path == "/generated":
            return StreamingHttpResponse(generate())
        if request.path == "/upload":
            return HttpResponse(check_upload(request.body))
        return HttpResponse(content, status=status)

    pages = "quick|empty|broken|slow|stream|download|generated|upload|noticed|login|paid|items/[^/]+|any/.*"
    urlpatterns.append(re_path(f"^(?:{pages})$", view))
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], LOGGING_CONFIG=None, CORS_ALLOWED_ORIGINS=[ORIGIN])


@functools.cache
def with_django(header: str) -> Any:
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application

    configure_django()
    set_up = SetUp(header)
    options = set_up.for_wsgi()
    settings.MIDDLEWARE = ["corsheaders.middleware.CorsMiddleware"] if set_up.cors else []
    app = get_wsgi_application()
    if set_up.cors:
        options["cors"] = wsgi.django_cors()
    return _mounted(wsgi.WeirMiddleware(app, **options), set_up.prefix)


def _mounted(app: Any, prefix: str) -> Any:
    from werkzeug.exceptions import NotFound
    from werkzeug.middleware.dispatcher import DispatcherMiddleware

    return DispatcherMiddleware(NotFound(), {prefix: app}) if prefix else app


async def fastapi_app(scope: Any, receive: Any, send: Any) -> None:
    if scope["type"] != "lifespan":
        await with_fastapi(dict(scope["headers"])[b"x-set-up"].decode())(scope, receive, send)


def flask_app(environ: Any, start_response: Any) -> Any:
    return with_flask(environ["HTTP_X_SET_UP"])(environ, start_response)


def django_app(environ: Any, start_response: Any) -> Any:
    return with_django(environ["HTTP_X_SET_UP"])(environ, start_response)
