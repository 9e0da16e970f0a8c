import re
import subprocess
import sys
import textwrap
import threading
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import fastapi
import flask
import flask_limiter
import httpx
import pytest
from flask_cors import CORS
from harness import PATIENCE, Fake, Node, eventually
from manual import example
from starlette.middleware.cors import CORSMiddleware
from starlette.testclient import TestClient

from weir_client import AsyncClient, Check, Client, Reservation, asgi, wsgi
from weir_client.flask import Weir


def run_example(name: str, node: Node, **names: Any) -> dict[str, Any]:
    code = re.sub(r"weir://[\d.:]+", rf"\g<0>?timeout={PATIENCE}", example(name))
    exec(code.replace("127.0.0.1:8080", node.host).replace("when_away", f"timeout={PATIENCE}, when_away"), names)
    return names


def test_storage(node: Node, key: str) -> None:
    app = flask.Flask(__name__)
    limiter = run_example("storage", node, Limiter=flask_limiter.Limiter, get_remote_address=lambda: key)["limiter"]
    limiter.init_app(app)
    app.get("/")(limiter.limit("1/year")(lambda: ""))
    assert [app.test_client().get("/").status_code for _ in range(2)] == [200, 429]


def test_storage_with_lazy_imports(node: Node, key: str) -> None:
    """A new process has not registered the scheme yet. Only .ci/run python has a Python that knows the option."""
    program = f"""
from flask import Flask
from flask_limiter import Limiter

get_remote_address = lambda: {key!r}
{example("storage").replace("127.0.0.1:8080", f"{node.host}?timeout={PATIENCE}")}
app = Flask(__name__)
limiter.init_app(app)
app.get("/")(limiter.limit("1/year")(lambda: ""))
print(*(app.test_client().get("/").status_code for _ in range(2)))
"""
    result = subprocess.run([sys.executable, "-X", "lazy_imports=all", "-c", program], capture_output=True, text=True)
    assert result.stdout == "200 429\n", result.stderr


def test_both_middlewares_share_a_limit_of_the_main_readme(binary: str, tmp_path: Path) -> None:
    policy = example("limits.yaml", "yaml", ["README.md"])
    (tmp_path / "limits.yaml").write_text(policy.replace("window: 30s", "window: 30d"))  # for a slow machine
    with Node(binary, policy=tmp_path / "limits.yaml") as node:
        first = TestClient(run_example("asgi", node, app=fastapi.FastAPI())["app"], client=("127.0.0.1", 1))
        second = run_example("flask", node, app=flask.Flask(__name__))["app"].test_client()
        answers = [api.post("/resend-code") for api in (first, second, first)]
    assert [(a.status_code, "Retry-After" in a.headers) for a in answers] == [(404, False), (429, True), (429, True)]


def test_caller(binary: str, tmp_path: Path) -> None:
    (tmp_path / "limits.yaml").write_text(
        'version: 1\nbuckets: {user: {limit: 1, window: 30d, flags: {PRO: 2}}}\nroutes: {"*": [user]}\n'
    )
    users = {"ann": SimpleNamespace(id=1, plan="PRO"), "bob": SimpleNamespace(id=2, plan="FREE")}
    with Node(binary, policy=tmp_path / "limits.yaml") as node:
        names: Any = {
            "application": flask.Response(status=404),
            "weir": Client(node.url, when_away="raise", timeout=PATIENCE),
        }
        names = run_example("wsgi", node, wsgi=wsgi, authenticate=lambda e: users.get(e["HTTP_X_USER"]), **names)
        api = httpx.Client(transport=httpx.WSGITransport(names["application"]), base_url="http://api")
        answers = [api.get("/", headers={"X-User": user}).status_code for user in ["ann", "bob", ""] * 2]
    assert answers == [404, 404, 404, 404, 429, 429]


def test_cors(node: Node, dead: str) -> None:
    weirs = (kind(f"http://{dead}", when_away="closed") for kind in (AsyncClient, Client))
    first = run_example(
        "asgi-cors", node, app=fastapi.FastAPI(), weir=next(weirs), asgi=asgi, CORSMiddleware=CORSMiddleware
    )
    second = run_example("flask-cors", node, app=flask.Flask(__name__), weir=next(weirs), Weir=Weir, CORS=CORS)
    for api in (TestClient(first["app"]), second["app"].test_client()):
        answer = api.get("/", headers={"Origin": "https://app.example"})
        assert (answer.status_code, answer.headers["Access-Control-Allow-Origin"]) == (503, "https://app.example")
        assert answer.headers["Access-Control-Expose-Headers"] == "Retry-After"


def test_verify(node: Node, dead: str, capsys: Any) -> None:
    run_example("verify", node, weir=Client(f"http://{dead}", when_away="open"))
    assert capsys.readouterr().out.startswith(f"starting although a node is unavailable: http://{dead}: ")


def test_reservation(node: Node) -> None:
    names = run_example("reserve", node, generate=lambda: 120)
    assert [result.used for result in names["weir"].check(names["checks"], action="peek").checks] == [120, 0]


def test_examples_survive_an_outage(dead: str) -> None:
    node: Any = SimpleNamespace(host=dead)
    names = run_example("reserve", node, generate=lambda: 120)
    assert (names["reservation"].decision.away, names["used"]) == (True, 120)

    responses = [flask.Response(status=429, headers={"Retry-After": "7"}), flask.Response()]
    names = run_example("worker", node, weir=names["weir"], Check=Check, call_provider=lambda _: responses.pop(0))
    sleeps: list[float] = []
    names["time"] = SimpleNamespace(sleep=sleeps.append)
    assert (names["run"]("job", 1).status_code, sleeps) == (200, [7])


def test_no_request_waits_for_a_correction_in_the_background(fake: Fake) -> None:
    names: dict[str, Any] = {}
    exec(textwrap.dedent(str(Reservation.__doc__).partition(":\n\n")[2]), names)
    in_background = names["in_background"]
    ended, errors = threading.Event(), list[Exception]()

    def hang(_: Any) -> bytes:
        ended.wait(PATIENCE)
        return b""

    fake.reply = hang
    with Client(fake.url, when_away="open", timeout=PATIENCE, on_away=errors.append) as weir:
        for _ in range(5):
            in_background(weir.check, [{"key": "k", "limit": 9, "period": "day"}], action="charge")
        eventually(lambda: sum(map(len, fake.calls)) == 5)
        assert errors == []
        ended.set()
        eventually(lambda: len(errors) == 5)
    assert sum(map(len, fake.calls)) == 5


def test_waiting(node: Node) -> None:
    headers = [{"Retry-After": "3000"}, {"Retry-After": "Thu, 01 Jan 1970 01:00:00 GMT"}, {}]
    responses = [*(flask.Response(status=429, headers=each) for each in headers), flask.Response()]
    with Client(node.url, when_away="raise", timeout=PATIENCE) as client:
        weir = Mock(wraps=client)
        names = run_example("worker", node, weir=weir, Check=Check, call_provider=lambda _: responses.pop(0))
        sleep = Mock(side_effect=lambda _: client.check([names["llm"]], action="reset"))
        names["time"] = SimpleNamespace(time=lambda: 1600, sleep=sleep)
        weir.pause.side_effect = lambda checks, _: client.pause(checks, 3000)
        assert names["run"]("job", 1).status_code == 200
    assert [call.args[1] for call in weir.pause.call_args_list] == [3000, 2000, 4]
    assert [round(call.args[0], -3) for call in sleep.call_args_list] == [3000] * 3


def test_worker_fails_if_its_cost_exceeds_the_burst(node: Node) -> None:
    with Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
        names = run_example("worker", node, weir=weir, Check=Check)
        names["time"] = SimpleNamespace(sleep=lambda _: pytest.fail("it would ask again"))
        with pytest.raises(ValueError, match=r"^10001 tokens exceed the burst, so they never get a turn$"):
            names["run"]("job", 10_001)


def test_permits(binary: str, tmp_path: Path) -> None:
    (tmp_path / "limits.yaml").write_text(
        "version: 1\nbuckets:\n"
        "  bad_logins: {limit: 1, window: 30d, refund_on: [handler]}\n"
        "  exports: {limit: 1, window: 30d, refund_on: [5xx]}\n"
        "routes: {POST /login: [bad_logins], POST /exports: [exports]}\n"
    )
    with Node(binary, policy=tmp_path / "limits.yaml") as node:
        app = run_example("flask", node, app=flask.Flask(__name__))["app"]
        run_example("refund", node, app=app, request=flask.request, redirect=flask.redirect, is_right=str.__eq__)
        answers = [app.test_client().post("/login", data={"name": "a", "password": guess}) for guess in "aaba"]
        assert [answer.status_code for answer in answers] == [302, 302, 302, 429]

        statuses, waits = [500, 500, 200], list[float]()
        job = SimpleNamespace(owner="ann", retry_in=waits.append)
        with Client(node.url, when_away="raise", timeout=PATIENCE) as weir:
            for _ in range(4):
                run_example("acquire", node, weir=weir, job=job, export=lambda _: statuses.pop(0))
        assert (statuses, len(waits)) == ([], 1)
