"""Waiting for a slot, with a real node and real servers."""

import asyncio
import http.client
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import fastapi
import flask
import pytest
import test_middleware  # noqa: F401 - it configures Django
import uvicorn
import werkzeug.serving
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.test import override_settings
from django.urls import path
from harness import PATIENCE, Node, eventually
from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.responses import PlainTextResponse
from starlette.routing import Route

from weir_client import AsyncClient, Client, asgi, wsgi
from weir_client._calls._queue import Job
from weir_client.fastapi import limit
from weir_client.flask import Weir

POLICY = """version: 1
buckets:
  one: {limit: 1, hold: 1h, wait: 10m}
  two: {limit: 2, hold: 1h, wait: 10m}
routes:
  POST /one: [one]
  POST /two: [two]
"""


@pytest.fixture(scope="module")
def node(binary, tmp_path_factory):
    folder = tmp_path_factory.mktemp("policies")
    for name in ("default.yaml", "shop.yaml"):
        (folder / name).write_text(POLICY)
    with Node(binary, policy=folder) as node:
        yield node


@pytest.fixture
def queue(node, key, monkeypatch):
    """Occupies the only slot of an account, and records the places that waiters ask with and release."""

    class Queue:
        def __init__(self):
            self.request = {"route": "POST /one", "caller": {"account": key}}
            self.places, self.released = set(), set()
            self.free = weir.acquire(self.request).__exit__

        def await_places(self, count):
            eventually(lambda: len(self.places) == count)

    def record(job, path, *requests, create=Job.__init__):
        request = requests[0]
        if "place" in request:
            queue.places.add(request["place"])
        if request.get("hold") in queue.places:
            queue.released.add(request["hold"])
        create(job, path, *requests)

    with Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
        queue = Queue()
        monkeypatch.setattr(Job, "__init__", record)
        yield queue
        queue.free()


def work(weir, request):
    with weir.acquire(request):
        return "served"


@pytest.mark.parametrize("prefix", ["", "/ns/shop"])
def test_all_waiters_are_served_two_at_a_time(connect, node, key, prefix):
    weir, running = connect(node.url + prefix), set()

    def count_running(number):
        with weir.acquire({"route": "POST /two", "caller": {"account": key}}):
            running.add(number)
            time.sleep(0.02)
            count = len(running)
            running.remove(number)
        return count

    with ThreadPoolExecutor(8) as pool:
        assert max(pool.map(count_running, range(8))) <= 2


def test_waiters_of_one_batch_are_served_beside_a_task_that_is_cancelled_again_and_again(node, queue):
    async def main():
        async def work():
            async with weir.acquire(queue.request):
                return "served"

        async with AsyncClient(node.url, when_away="raise", timeout=PATIENCE) as weir:
            patient = asyncio.gather(work(), work())
            for count in range(3, 18):
                task = asyncio.create_task(work())
                await asyncio.to_thread(queue.await_places, count)
                task.cancel()
                await asyncio.wait([task])
            assert len(queue.released) == 15
            queue.free()
            assert await patient == ["served", "served"]

    asyncio.run(main())


def test_others_go_on_if_a_process_dies_with_its_waiters(connect, node, queue):
    program = f"""
import time, weir_client
def sleep(seconds, sleep=time.sleep, count=iter(range(10**9))):
    if next(count) == 1:  # it has asked with its place
        print("waiting", flush=True)
    sleep(seconds)
time.sleep = sleep
weir_client.Client({node.url!r}, when_away="raise", timeout={PATIENCE}).acquire({queue.request!r})
"""
    weir = connect(node.url)
    with (
        ThreadPoolExecutor() as pool,
        subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE) as child,
    ):
        try:
            assert child.stdout.readline() == b"waiting\n"
            others = [pool.submit(work, weir, queue.request) for _ in range(2)]
            queue.await_places(2)
        finally:
            child.kill()
            child.wait()
            queue.free()
        assert [other.result(PATIENCE) for other in others] == ["served", "served"]


@contextmanager
def serve_asgi(app):
    server = uvicorn.Server(uvicorn.Config(app, log_config=None, lifespan="off", timeout_graceful_shutdown=1))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        try:
            yield listener.getsockname()[1]
        finally:
            server.should_exit = True
            thread.join()


@contextmanager
def serve_wsgi(app):
    server = werkzeug.serving.make_server("127.0.0.1", 0, app, threaded=True)
    threading.Thread(target=server.serve_forever, args=(0.01,)).start()
    try:
        yield server.port
    finally:
        server.shutdown()


def django_view(request):
    request.META["test.began"].append(True)
    return HttpResponse(str(len(request.body)))


urlpatterns = [path("one", django_view)]


@contextmanager
def serve(form, url, key, began):
    """Serves POST /one. Its handler adds to began, and answers with the length of the body."""
    weir = Client(url, when_away="raise", timeout=PATIENCE)
    options = {"caller": lambda _: {"account": key}}
    async_options = {"client": AsyncClient(url, when_away="raise", timeout=PATIENCE), **options}

    async def handler(request: fastapi.Request):
        began.append(True)
        return PlainTextResponse(str(len(await request.body())))

    def view():
        began.append(True)
        return str(len(flask.request.get_data()))

    settings = {}
    if form in ("wsgi", "flask"):
        app = flask.Flask(__name__)
        app.post("/one")(view)
        if form == "flask":
            Weir(app, client=weir, max_waiting=9, **options)
        server = serve_wsgi(app if form == "flask" else wsgi.WeirMiddleware(app, weir, max_waiting=9, **options))
    elif form == "django":
        settings = {"ROOT_URLCONF": __name__, "MIDDLEWARE": ["weir_client.django.WeirMiddleware"]}
        settings["WEIR"] = {"client": weir, "max_waiting": 9, **options}
        with override_settings(**settings):
            django = get_wsgi_application()
        server = serve_wsgi(lambda environ, start: django({**environ, "test.began": began}, start))
    elif form == "fastapi":
        app = fastapi.FastAPI(middleware=[Middleware(asgi.WeirMiddleware, **async_options)])
        app.post("/one", dependencies=[fastapi.Depends(limit(lambda: None))])(handler)
        server = serve_asgi(app)
    else:
        route = Route("/one", handler, methods=["POST"], max_body_size=10**6)
        middleware = [Middleware(asgi.WeirMiddleware, **async_options)]
        server = serve_asgi(
            Starlette(routes=[route], middleware=middleware, max_body_size=100 if form == "small" else None)
        )
    with weir, override_settings(**settings), server as port:
        yield port


def post(port, size):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
    connection.request("POST", "/one", b"x" * size)
    return connection


def length_of(port, size):
    connection = post(port, size)
    try:
        return int(connection.getresponse().read())
    finally:
        connection.close()


@pytest.mark.parametrize("form", ["asgi", "fastapi", "wsgi", "flask", "django"])
def test_work_of_posts_that_leave_never_starts_and_those_that_stay_keep_their_bodies(node, key, queue, form):
    # WSGI reads nothing ahead, so only a body that fits into the socket's buffer lets a disconnect through.
    began, leaving = [], [10, 10, 200_000 if form in ("asgi", "fastapi") else 10_000]
    with serve(form, node.url, key, began) as port, ThreadPoolExecutor() as pool:
        try:
            lengths = pool.map(length_of, [port] * 3, [10, 200_000, 900_000])
            for count, size in enumerate(leaving, start=4):
                connection = post(port, size)
                queue.await_places(count)
                connection.close()
                eventually(lambda: len(queue.released) == count - 3)  # noqa: B023
        finally:
            queue.free()
        assert (list(lengths), len(began)) == ([10, 200_000, 900_000], 3)


def test_route_can_raise_starlettes_max_body_size_after_a_wait(node, key, queue):
    with serve("small", node.url, key, []) as port, ThreadPoolExecutor() as pool:
        length = pool.submit(length_of, port, 5000)
        queue.await_places(1)
        queue.free()
        assert length.result() == 5000


def test_under_stacked_limits_a_request_waits_for_anothers_slot_but_not_for_its_own(node, key, queue):
    def status(outer_route):
        app, statuses = flask.Response(), []
        for route in ("POST /one", outer_route):
            details = {"route": route, "caller": {"account": key}}
            app = wsgi.WeirMiddleware(app, weir, details=lambda _, details=details: details, max_waiting=1)
        app({"REQUEST_METHOD": "POST", "PATH_INFO": "/"}, lambda status, *_: statuses.append(status[:3])).close()
        return statuses[0]

    with ThreadPoolExecutor() as pool, Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
        other = pool.submit(status, "POST /two")
        queue.await_places(1)
        queue.free()
        assert other.result(PATIENCE) == "200"
        assert pool.submit(status, "POST /one").result(PATIENCE) == "429"
