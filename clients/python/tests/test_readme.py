import re
from typing import Any

import fastapi
import flask
import flask_limiter
from harness import HERE, PATIENCE, Node
from starlette.testclient import TestClient


def run_example(index: int, node: Node, **names: Any) -> dict[str, Any]:
    code = re.findall(r"```python\n(.*?)```", (HERE / "../README.md").read_text(), re.DOTALL)[index]
    code = re.sub(r"weir://[\d.:]+", rf"\g<0>?timeout={PATIENCE}", code)
    exec(code.replace("127.0.0.1:8080", node.host).replace("when_away", f"timeout={PATIENCE}, when_away"), names)
    return names


def test_storage(node: Node, key: str) -> None:
    app = flask.Flask(__name__)
    limiter = run_example(0, node, Limiter=flask_limiter.Limiter, get_remote_address=lambda: key)["limiter"]
    limiter.init_app(app)
    app.get("/")(limiter.limit("1/year")(lambda: ""))
    assert [app.test_client().get("/").status_code for _ in range(2)] == [200, 429]


def test_both_middlewares_share_a_limit(node: Node) -> None:
    first = TestClient(run_example(1, node, app=fastapi.FastAPI())["app"], client=("127.0.0.1", 1))
    second = run_example(2, node, app=flask.Flask(__name__))["app"].test_client()
    assert [api.post("/login").status_code for api in (first, second) * 2] == [404, 404, 429, 429]


def test_reservation(node: Node) -> None:
    names = run_example(3, node, generate=lambda: 120)
    assert [result.used for result in names["weir"].check(names["checks"], action="peek").checks] == [120, 0]
