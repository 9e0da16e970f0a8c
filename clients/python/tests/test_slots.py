"""Details of slots in middleware that the shared scenarios leave out."""

import asyncio
from typing import Any

import pytest
from harness import ALLOWED, PATIENCE, Fake, response
from starlette.responses import FileResponse

from weir_client import AsyncClient, Client, asgi, wsgi

LARGE = b"x" * 100_000


@pytest.fixture
def events(fake: Fake) -> list[Any]:
    """Gets each release, between what the test's server sends."""
    events: list[Any] = []

    def reply(requests: Any) -> bytes:
        action = requests[0].get("action")
        if action == "release":
            events.append(action)
        return response([ALLOWED if action else ALLOWED | {"hold": "h", "hold_for": 0.003}])

    fake.reply = reply
    return events


def serve(fake: Fake, events: list[Any], app: Any, receive: Any = asyncio.Future, **scope: Any) -> None:
    async def send(message: Any) -> None:
        events.append(len(message["body"]) if "body" in message else message["type"].rpartition(".")[2])

    async def main() -> None:
        options = (
            {"renew_after_disconnect": scope.pop("renew_after_disconnect")} if "renew_after_disconnect" in scope else {}
        )
        async with AsyncClient(fake.url, when_away="raise", timeout=PATIENCE) as weir:
            limited = asgi.WeirMiddleware(app, weir, **options)
            request = {"type": "http", "method": "GET", "path": "/", "headers": [], **scope}
            await asyncio.wait_for(limited(request, receive, send), PATIENCE)

    asyncio.run(main())


def start(length: int | None = None, **fields: object) -> Any:
    headers = [] if length is None else [(b"content-length", b"%d" % length)]
    return {"type": "http.response.start", "status": 200, "headers": headers, **fields}


def body(chunk: bytes, more: bool = False) -> Any:
    return {"type": "http.response.body", "body": chunk, "more_body": more}


@pytest.mark.parametrize(
    ("method", "messages", "want"),
    [
        ("GET", [start(3), body(b"a", True), body(b"bc", True), body(b"")], ["start", 1, "release", 2, 0]),
        ("GET", [start(), body(LARGE)], ["start", 99_999, 0, "release", 1]),
        (
            "GET",
            [start(trailers=True), body(b"a"), {"type": "http.response.trailers"}],
            ["start", 1, "release", "trailers"],
        ),
        ("HEAD", [start(), body(b"a")], ["release", "start", 1]),
        ("HEAD", [start(), body(b"a", True), body(b"")], ["start", 1, "release", 0]),
        ("GET", [{"type": "websocket.accept"}, {"type": "websocket.close"}], ["accept", "release", "close"]),
    ],
)
def test_asgi_releases_before_the_last_byte(fake: Fake, events: Any, method: str, messages: Any, want: Any) -> None:
    async def app(scope: Any, receive: Any, send: Any) -> None:
        for message in messages:
            await send(message)

    serve(fake, events, app, method=method)
    assert events == want


def test_server_does_not_send_a_file_after_the_release(fake: Fake, events: Any, tmp_path: Any) -> None:
    (tmp_path / "file").write_bytes(LARGE)
    serve(fake, events, FileResponse(tmp_path / "file"), extensions={"http.response.pathsend": {}})  # as on Granian
    assert events == ["start", 65_536, "release", 34_464]


@pytest.mark.parametrize("method", ["GET", "POST"])  # the application has not read the body
@pytest.mark.parametrize(("kind", "first"), [("http", start()), ("websocket", {"type": "websocket.accept"})])
def test_renewal_stops_for_an_abandoned_stream_only(
    fake: Fake, events: Any, kind: str, first: Any, method: str
) -> None:
    def is_renewing() -> bool:
        return any(task.get_coro().__name__ == "renew" for task in asyncio.all_tasks())  # type: ignore[union-attr]

    async def app(scope: Any, receive: Any, send: Any) -> None:
        while len(fake.calls) < 4:  # a handler that has not responded keeps its slot
            await asyncio.sleep(0.001)
        await send(first)
        while is_renewing():
            await asyncio.sleep(0.001)
        events.append(await receive())

    gone = {"type": f"{kind}.disconnect"}
    serve(fake, events, app, lambda: asyncio.sleep(0, gone), type=kind, method=method, renew_after_disconnect=0)
    assert events[1:] == [gone, "release"]


@pytest.mark.parametrize("writes", [False, True])
@pytest.mark.parametrize(("chunks", "want"), [([b"a", b"bc"], [1, "release", 2]), ([LARGE], [99_999, "release", 1])])
def test_wsgi_releases_before_the_last_byte(fake: Fake, events: Any, writes: bool, chunks: Any, want: Any) -> None:
    def app(environ: Any, start_response: Any) -> Any:
        write = start_response("200 OK", [("Content-Length", str(sum(map(len, chunks))))])
        for chunk in chunks if writes else ():
            write(chunk)
        return [] if writes else chunks

    def send(chunk: bytes) -> None:
        events.append(len(chunk))

    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        limited: Any = wsgi.WeirMiddleware(app, weir)
        answer = limited({"REQUEST_METHOD": "GET", "PATH_INFO": "/"}, lambda *_: send)
        for chunk in answer:
            send(chunk)
        answer.close()
    assert events == want


def test_wsgi_releases_although_the_server_reads_no_body(fake: Fake, events: Any) -> None:
    def app(environ: Any, start_response: Any) -> Any:
        start_response("200 OK", [("Content-Length", "2")])
        return iter(())

    with Client(fake.url, when_away="raise", timeout=PATIENCE) as weir:
        limited: Any = wsgi.WeirMiddleware(app, weir)
        answer = limited({"REQUEST_METHOD": "HEAD", "PATH_INFO": "/"}, lambda *_: None)  # as on Granian
        assert events == ["release"]
        answer.close()
