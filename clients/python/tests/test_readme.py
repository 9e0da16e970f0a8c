import re
from pathlib import Path
from typing import Any

import fastapi
import flask
import flask_limiter
from flask_cors import CORS
from harness import HERE, PATIENCE, Node
from starlette.middleware.cors import CORSMiddleware
from starlette.testclient import TestClient

from weir_client import AsyncClient, Check, Client, asgi, wsgi


def run_example(index: int, node: Node, **names: Any) -> dict[str, Any]:
    code = re.findall(r"```python\n(.*?)```", (HERE / "../README.md").read_text(), re.DOTALL)[index]
    code = re.sub(r"weir://[\d.:]+", rf"\g<0>?timeout={PATIENCE}", code)
    exec(code.replace("127.0.0.1:8080", node.host).replace("when_away", f"timeout={PATIENCE}, when_away"), names)
    return names


def test_storage(node: Node, key: str) -> None:
    app = flask.Flask(__name__)
    limiter = run_example(2, node, Limiter=flask_limiter.Limiter, get_remote_address=lambda: key)["limiter"]
    limiter.init_app(app)
    app.get("/")(limiter.limit("1/year")(lambda: ""))
    assert [app.test_client().get("/").status_code for _ in range(2)] == [200, 429]


def test_both_middlewares_share_a_limit_of_the_main_readme(binary: str, tmp_path: Path) -> None:
    policy = re.findall(r"```yaml\n(.*?)```", (HERE / "../../../README.md").read_text(), re.DOTALL)[0]
    (tmp_path / "limits.yaml").write_text(policy.replace("window: 30s", "window: 30d"))  # for a slow machine
    with Node(binary, policy=tmp_path / "limits.yaml") as node:
        first = TestClient(run_example(0, node, app=fastapi.FastAPI())["app"], client=("127.0.0.1", 1))
        second = run_example(1, node, app=flask.Flask(__name__))["app"].test_client()
        answers = [api.post("/resend-code") for api in (first, second, first)]
    assert [(a.status_code, "Retry-After" in a.headers) for a in answers] == [(404, False), (429, True), (429, True)]


def test_cors(node: Node, dead: str) -> None:
    weirs = (kind(f"http://{dead}", when_away="closed") for kind in (AsyncClient, Client))
    first = run_example(4, node, app=fastapi.FastAPI(), weir=next(weirs), asgi=asgi, CORSMiddleware=CORSMiddleware)
    second = run_example(5, node, app=flask.Flask(__name__), weir=next(weirs), wsgi=wsgi, CORS=CORS)
    for api in (TestClient(first["app"]), second["app"].test_client()):
        answer = api.get("/", headers={"Origin": "https://app.example"})
        assert (answer.status_code, answer.headers["Access-Control-Allow-Origin"]) == (503, "https://app.example")


def test_verify(node: Node, dead: str, capsys: Any) -> None:
    run_example(7, node, weir=Client(f"http://{dead}", when_away="open"))
    assert capsys.readouterr().out.startswith(f"starting although a node is unavailable: http://{dead}: ")


def test_reservation(node: Node) -> None:
    names = run_example(6, node, generate=lambda: 120)
    assert [result.used for result in names["weir"].check(names["checks"], action="peek").checks] == [120, 0]


def test_waiting(node: Node) -> None:
    refusal = flask.Response(status=429, headers={"Retry-After": "3000"})
    with Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
        names = run_example(8, node, weir=weir, Check=Check, call_provider=lambda: refusal)
        assert not weir.wait(names["provider"])
