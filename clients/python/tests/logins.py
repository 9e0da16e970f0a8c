"""The applications of test_logins. They authenticate with a JWT, and are limited by the manual's lines."""

import os
from collections import Counter
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Annotated, Any

import jwt
from harness import PATIENCE
from manual import example

from weir_client import AsyncClient, Client, asgi

SECRET = "only for tests, and long enough for HS256"
ORIGIN = "https://app.example"

urlpatterns: list[Any] = []
runs: Counter[str] = Counter()


def client() -> Client:
    return Client(os.environ["NODE"], when_away="raise", timeout=PATIENCE)


def run_example(name: str, **names: Any) -> dict[str, Any]:
    exec(example(name), names)
    return names


def account_of(headers: Any) -> str | None:
    try:
        return str(jwt.decode(headers.get("Authorization", "").removeprefix("Bearer "), SECRET, ["HS256"])["user_id"])
    except jwt.InvalidTokenError:
        return None


def work(page: str, account: str) -> Iterator[str]:
    """The handler of all pages. Its body tells how often it has run, and how many slots are in use meanwhile."""
    if page == "broken":
        raise KeyError(page)
    runs[account] += 1

    def chunks() -> Iterator[str]:
        yield f"run {runs[account]}"
        with client() as weir:
            peek = weir.decide({"buckets": ["running"], "caller": {"account": account}, "action": "peek"})
        yield f", slots {peek.buckets[0].used}"

    return chunks()


def with_flask() -> Any:
    import flask
    import flask_cors
    import flask_login

    def load(request: Any) -> Any:
        account = account_of(request.headers)
        return SimpleNamespace(is_authenticated=True, get_id=lambda: account) if account else None

    app = flask.Flask(__name__)
    app.secret_key = SECRET
    flask_login.LoginManager(app).request_loader(load)
    run_example("flask-login", app=app, weir=client())
    flask_cors.CORS(app, origins=[ORIGIN])
    app.get("/public", endpoint="public")(lambda: "")
    app.get("/<page>")(flask_login.login_required(lambda page: work(page, flask_login.current_user.get_id())))
    return app


def with_fastapi() -> Any:
    from fastapi import APIRouter, Depends, FastAPI, HTTPException, WebSocket
    from fastapi.middleware.cors import CORSMiddleware
    from fastapi.requests import HTTPConnection
    from fastapi.responses import StreamingResponse

    def current_user(connection: HTTPConnection) -> Any:
        if account := account_of(connection.headers):
            return SimpleNamespace(id=account)
        raise HTTPException(401)

    def view(page: str, user: Annotated[Any, Depends(current_user)]) -> Any:
        return StreamingResponse(work(page, user.id))

    async def greet(socket: WebSocket) -> None:
        await socket.accept()
        await socket.close()

    names = {"Annotated": Annotated, "APIRouter": APIRouter, "Depends": Depends, "User": Any}
    router = run_example("fastapi-login", current_user=current_user, **names)["router"]
    router.get("/{page}")(view)
    router.websocket("/socket")(greet)
    mounted = FastAPI()
    mounted.include_router(router, prefix="/inner")
    app = FastAPI()
    app.get("/public")(lambda: "")
    app.include_router(router)
    app.mount("/mounted", mounted)
    app.add_middleware(asgi.WeirMiddleware, client=AsyncClient(os.environ["NODE"], when_away="raise", timeout=PATIENCE))
    app.add_middleware(CORSMiddleware, allow_origins=[ORIGIN])
    return app


def team_of(request: Any) -> Any:
    return {"account": request.user.pk[:-1]}


def with_drf(has_caller: bool = False) -> Any:
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application
    from django.http import HttpResponse, StreamingHttpResponse
    from django.urls import path

    framework = {
        "DEFAULT_AUTHENTICATION_CLASSES": ["rest_framework_simplejwt.authentication.JWTStatelessUserAuthentication"],
        "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
    }
    run_example("throttle", REST_FRAMEWORK=framework)
    settings.configure(
        ROOT_URLCONF=__name__,
        ALLOWED_HOSTS=["*"],
        SECRET_KEY=SECRET,
        INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
        MIDDLEWARE=["corsheaders.middleware.CorsMiddleware", "weir_client.django.WeirMiddleware"],
        CORS_ALLOWED_ORIGINS=[ORIGIN],
        REST_FRAMEWORK=framework,
        WEIR={"client": client(), "caller": team_of if has_caller else None},
    )
    app = get_wsgi_application()
    from rest_framework.decorators import api_view

    view = api_view()(lambda request, page: StreamingHttpResponse(work(page, request.user.pk)))
    unthrottled: Any = type("Unthrottled", (view.cls,), {"get_throttles": lambda _: []})
    urlpatterns.append(path("unthrottled/<page>", unthrottled.as_view()))
    urlpatterns.extend([path("public", lambda _: HttpResponse()), path("<page>", view)])
    return app
