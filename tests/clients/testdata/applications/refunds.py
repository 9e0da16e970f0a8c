"""The applications of refunds_test.go."""

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any
from urllib.parse import parse_qsl

from weir_client import AsyncClient, Client, asgi, permit_of, wsgi

OPTIONS: Any = {"nodes": os.environ["LIMITER_NODES"], "when_away": "raise", "timeout": 60}

urlpatterns: list[Any] = []
events: list[str] = []


def runs() -> dict[str, int]:
    return {name: events.count(name) for name in ("begun", "ended")}


@contextmanager
def working() -> Iterator[None]:
    events.append("begun")
    with suppress(Exception):
        yield
    events.append("ended")


def work(request: object, query: Mapping[str, str], read_body: Callable[[], object]) -> int:
    with working():
        read_body()
    if bucket := query.get("refund"):
        permit_of(request).refund(bucket)
        permit_of(request).refund(bucket)
    return int(query["status"])  # raises for "throw"


def caller_of(query: str) -> Any:
    return {"account": dict(parse_qsl(query)).get("user")}


def with_flask(extension: bool) -> Any:
    from flask import Flask, request

    from weir_client.flask import Weir

    app = Flask(__name__)
    app.get("/runs")(runs)

    @app.post("/login")
    @app.post("/orgs/<org>/search")
    @app.post("/orgs/<org>/signin")
    def view(org: str = "") -> Any:
        return "done", work(request, request.args, request.get_data)

    if not extension:
        app.config["PROPAGATE_EXCEPTIONS"] = True
        return wsgi.WeirMiddleware(app, Client(**OPTIONS), caller=lambda environ: caller_of(environ["QUERY_STRING"]))
    Weir(app, client=Client(**OPTIONS), caller=lambda http: {"account": http.args.get("user")})
    return app


def with_fastapi(*dependencies: Any) -> Any:
    from fastapi import FastAPI, Request, Response

    app = FastAPI(dependencies=dependencies)
    app.get("/runs")(runs)

    @app.post("/login")
    @app.post("/orgs/{org}/search")
    async def view(request: Request, status: str, refund: str = "") -> Response:
        with working():
            await request.body()
        if refund:
            await permit_of(request).refund(refund)
            await permit_of(request).refund(refund)
        return Response("done", int(status))

    @app.post("/orgs/{org}/signin")
    def view_in_thread(request: Request) -> Response:
        return Response("done", work(request, request.query_params, lambda: None))

    weir = AsyncClient(**OPTIONS)
    app.add_middleware(asgi.WeirMiddleware, client=weir, caller=lambda scope: caller_of(scope["query_string"].decode()))
    return app


def with_dependency() -> Any:
    from fastapi import Depends, HTTPException

    from weir_client.fastapi import limit

    async def authorise(status: str = "") -> None:
        if status == "403":  # so the request counts only after its answer
            raise HTTPException(403)

    return with_fastapi(Depends(limit(authorise)))


def with_django(throttle: bool) -> Any:
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application
    from django.http import HttpResponse, JsonResponse
    from django.urls import path

    settings.configure(
        ROOT_URLCONF=__name__,
        ALLOWED_HOSTS=["*"],
        SECRET_KEY="only for tests",
        MIDDLEWARE=["weir_client.django.WeirMiddleware"],
        REST_FRAMEWORK={
            "DEFAULT_AUTHENTICATION_CLASSES": [],
            "DEFAULT_PERMISSION_CLASSES": [f"{__name__}.Permission"],
            "DEFAULT_THROTTLE_CLASSES": ["weir_client.rest_framework.WeirThrottle"],
            "UNAUTHENTICATED_USER": None,
        },
        WEIR={"client": Client(**OPTIONS), "caller": lambda http: {"account": http.GET.get("user")}},
    )
    app = get_wsgi_application()

    def view(request: Any, org: str = "") -> Any:
        return HttpResponse("done", status=work(request, request.GET, request.read))

    if throttle:
        from rest_framework.decorators import api_view

        view = api_view(["POST"])(view)
    urlpatterns.append(path("runs", lambda _: JsonResponse(runs())))
    urlpatterns.extend(path(route, view) for route in ("login", "orgs/<org>/search", "orgs/<org>/signin"))
    return app


class Permission:
    def has_permission(self, request: Any, view: Any) -> bool:
        return bool(request.GET["status"] != "403")  # so the request counts only after its answer
