"""A program written for the client of an earlier release.

Its argument is the URL of a node with program.yaml, whose clock stands still.
"""

import socket
import sys

import fastapi
from django.conf import settings
from django.http import HttpRequest
from flask import Blueprint, Flask, g

import weir_client.django
import weir_client.fastapi
from weir_client import Client, Decision, Fallback, Refundable, Request
from weir_client.flask import Weir, refuse


def expect(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


def count_later(weir: Client) -> None:
    app = Flask(__name__)
    limiter = Weir(app, client=weir, params=lambda _: {"org": g.org})
    api = Blueprint("api", __name__)
    api.before_request(lambda: setattr(g, "org", "acme"))
    api.post("/login")(limiter.limit(lambda: ""))
    app.register_blueprint(limiter.limit(api))
    expect([app.test_client().post("/login").status_code for _ in range(3)], [200, 200, 403])


def refuse_in_handlers(refusal: Decision) -> None:
    refundable: list[Refundable] = list(refusal.refundable)
    expect(refundable, [])
    with Flask(__name__).test_request_context():
        expect(refuse(refusal).json, {"error": "acme is locked"})
    expect(weir_client.fastapi.refuse(fastapi.Request({"type": "http"}), refusal).status_code, 403)
    settings.configure()
    expect(weir_client.django.refuse(HttpRequest(), refusal).status_code, 403)


def fall_back(request: Request) -> None:
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{reserved.getsockname()[1]}"
        with Client(url, when_away="open", fallback=Fallback(limit=2, window=86_400), on_away=lambda _: None) as weir:
            expect([weir.decide(request).status for _ in range(3)], [0, 0, 429])


login: Request = {"route": "POST /login", "caller": {"ip": "127.0.0.1"}, "params": {"org": "acme"}}
with Client(sys.argv[1], when_away="raise", timeout=60) as client:
    count_later(client)
    refuse_in_handlers(client.decide(login))
fall_back(login)
