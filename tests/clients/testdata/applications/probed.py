"""The applications of probe_test.go: those of refunds.py and the stores, set up for one proxy as the manual says."""

import importlib
import os
import re
from pathlib import Path
from typing import Any

import refunds
from werkzeug.middleware.proxy_fix import ProxyFix

PAGE = Path(__file__).parents[4] / "docs/addresses.md"
STORAGE = os.environ["LIMITER_NODES"].replace("http:", "weir:") + "?timeout=60"


def with_flask(extension: bool) -> Any:
    return ProxyFix(refunds.with_flask(extension))


def with_django(throttle: bool) -> Any:
    from django.conf import settings

    [lines] = re.findall(r"(?s)def behind_one_proxy.*?(?=```)", PAGE.read_text())
    exec(lines, globals())
    app = refunds.with_django(throttle)
    settings.MIDDLEWARE.insert(0, f"{__name__}.behind_one_proxy")
    app.load_middleware()
    return app


def with_flask_limiter() -> Any:
    from flask import Flask
    from flask_limiter import Limiter
    from flask_limiter.util import get_remote_address

    importlib.import_module("weir_client.limits")
    app = Flask(__name__)
    Limiter(get_remote_address, app=app, storage_uri=STORAGE, application_limits=["5/day"])
    app.get("/runs")(refunds.runs)
    app.post("/login")(lambda: ("wrong", 401))
    return ProxyFix(app)


def with_slowapi() -> Any:
    from fastapi import FastAPI, Request
    from slowapi import Limiter
    from slowapi.util import get_remote_address

    importlib.import_module("weir_client.limits")
    app = FastAPI()
    limiter = Limiter(get_remote_address, storage_uri=STORAGE)

    @app.get("/runs")
    @app.post("/login")
    @limiter.limit("5/day")
    def view(request: Request) -> str:
        return "done"

    return app
