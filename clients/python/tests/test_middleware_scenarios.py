"""Runs the section middleware of clients/scenarios.json with real frameworks, servers and a real node."""

import itertools
import json
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from typing import Any

import pytest
from harness import HERE, PATIENCE, Node, Server, eventually

MIDDLEWARE = json.loads((HERE / "../../scenarios.json").read_text())["middleware"]
GUNICORN = "gunicorn --workers 2 --threads 4 --no-control-socket --bind fd://{fd}"
SERVERS = {
    "fastapi": "uvicorn --lifespan off --fd {fd} applications:fastapi_app",
    "flask": f"{GUNICORN} --preload applications:flask_app",
    "django": f"{GUNICORN} --preload applications:django_app",
}
PREFLIGHT = {"Origin": "https://app.example", "Access-Control-Request-Method": "POST"}
UPGRADE = {
    "Connection": "Upgrade",
    "Upgrade": "websocket",
    "Sec-WebSocket-Version": "13",
    "Sec-WebSocket-Key": "A" * 22 + "==",
}
ADDRESSES = (f"203.0.113.{number}" for number in itertools.count(1))


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("middleware")
    (directory / "policy.yaml").write_text(json.dumps(MIDDLEWARE["policy"]))
    with (directory / "download").open("wb") as file:
        file.truncate(32 << 20)
    return directory


@pytest.fixture(scope="module")
def node(binary: str, files: Path) -> Iterator[Node]:
    with Node(binary, policy=files / "policy.yaml") as node:
        yield node


@pytest.fixture(scope="module")
def server(request: pytest.FixtureRequest, files: Path) -> Iterator[Server]:
    with Server(SERVERS[request.param], files / f"{request.param}.log", DOWNLOAD=str(files / "download")) as server:
        yield server


class Visitor(ExitStack):
    """Takes the steps of one scenario."""

    def __init__(self, server: Server, directory: Path, **set_up: object) -> None:
        super().__init__()
        self._server, self._ran, self._finish = server, directory / "ran", directory / "finish"
        self._set_up = json.dumps({"directory": str(directory), "ip": next(ADDRESSES), **set_up})
        self._response: HTTPResponse | None = None
        self._is_gone = False
        self._ran.touch()
        self.callback(self._finish.touch)

    def send(self, step: Any) -> None:
        if step.get("eventually"):
            eventually(lambda: self._fetch(step)[0].status == step["status"])
            return
        ran, logged = self._ran.read_text(), len(self._server.log())
        response, body = self._fetch(step)
        got: dict[str, Any] = {"status": response.status, "ran": self._ran.read_text() != ran, "text": body}
        got["json"] = json.loads(body) if "json" in step else None
        got["has"] = {name: response.headers.get(name, "").partition(";")[0] for name in step.get("has", ())}
        got["hides"] = [text for text in step.get("hides", ()) if text not in f"{response.headers}{body}"]
        assert step | {name: got[name] for name in got.keys() & step.keys()} == step
        eventually(lambda: all(text in self._server.log()[logged:] for text in step.get("logs", ())))

    def start(self, step: Any) -> None:
        ran, is_socket = self._ran.read_text(), step["start"] == "GET /socket"
        if step["start"] == "POST /upload":
            self._open = self._request(step["start"], {"Content-Length": "2"}, "a")
        else:
            self._open = self._request(step["start"], UPGRADE if is_socket else {})
        eventually(lambda: self._ran.read_text() != ran)
        if step["start"] not in ("GET /slow", "POST /upload"):
            self._response = self.enter_context(self._open.getresponse())
            assert self._response.status == (101 if is_socket else 200)

    def do(self, step: Any) -> None:
        if step["do"] == "disconnect":
            if self._response:
                self._response.close()
            self._open.close()
            self._is_gone = True
            time.sleep(0.05)  # a server that has not noticed by then only makes the scenario easier
        else:
            self._finish.touch()
            if not self._is_gone:
                (self._response or self._open.getresponse()).read()

    def _fetch(self, step: Any) -> tuple[HTTPResponse, str]:
        headers = (PREFLIGHT if step.get("preflight") else {}) | step.get("headers", {})
        response = self._request(step["send"], headers, step.get("body")).getresponse()
        return response, response.read().decode()

    def _request(self, line: str, headers: dict[str, str], body: str | None = None) -> HTTPConnection:
        connection = self.enter_context(closing(HTTPConnection(self._server.host, timeout=PATIENCE)))
        method, path = line.replace("{long}", "a" * 20_000).replace("{letters}", "a" * 300).split()
        connection.request(method, path, body, headers | {"X-Set-Up": self._set_up})
        return connection


@pytest.mark.parametrize(
    ("server", "scenario"),
    [
        pytest.param(name, scenario, id=f"{name}-{scenario['name']}")
        for name, command in SERVERS.items()
        for scenario in MIDDLEWARE["scenarios"]
        if scenario.get("needs") != "websocket" or not command.startswith(GUNICORN)  # WSGI has no WebSockets
    ],
    indirect=["server"],
    scope="module",
)
def test_scenario(server: Server, node: Node, dead: str, tmp_path: Path, scenario: Any) -> None:
    with Visitor(
        server,
        tmp_path,
        node=f"http://{dead}" if "unavailable" in scenario else node.url,
        when_away=scenario.get("unavailable", "raise"),
        slow_releases=scenario.get("slow_releases"),
        cors=scenario.get("cors"),
        prefix=scenario.get("prefix", ""),
    ) as visitor:
        for step in scenario["steps"]:
            [kind] = step.keys() & {"send", "start", "do"}
            for _ in range(step.get("times", 1)):
                getattr(visitor, kind)(step)


@pytest.mark.parametrize("server", SERVERS, indirect=True, scope="module")
@pytest.mark.parametrize("row", MIDDLEWARE["spellings"], ids=lambda row: row["then"])
def test_no_spelling_hides_a_route(server: Server, node: Node, tmp_path: Path, row: Any) -> None:
    set_up = {"node": node.url, "when_away": "raise", "slow_releases": None, "cors": None, "prefix": ""}
    with Visitor(server, tmp_path, **set_up) as visitor:
        visitor.send({"send": row["first"]})
        visitor.send({"send": row["then"], "status": row["status"]})
