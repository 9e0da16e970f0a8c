"""The applications in Python of the part applications. application.js explains the variables."""

import os
from typing import Any

from weir_client import AsyncClient, Client, asgi

LIMITER, SERVERS, LIMIT = (os.environ[name] for name in ("LIMITER", "SERVERS", "LIMIT"))

urlpatterns: list[Any] = []


def with_flask() -> Any:
    from flask import Flask, request
    from flask_limiter import Limiter

    from weir_client.flask import Weir

    app = Flask(__name__)
    app.get("/items")(lambda: "")
    if LIMITER == "weir":
        Weir(app, client=Client(SERVERS, when_away="closed"), caller=lambda http: {"account": http.headers["X-User"]})
    elif LIMITER.startswith("redis"):
        app.config["RATELIMIT_HEADERS_ENABLED"] = LIMITER == "redis-headers"
        Limiter(lambda: request.headers["X-User"], app=app, default_limits=[f"{LIMIT}/year"], storage_uri=SERVERS)
    return app


def with_fastapi() -> Any:
    from fastapi import FastAPI, Request, Response
    from slowapi import Limiter

    async def items(request: Request) -> Response:
        return Response()

    app = FastAPI()
    if LIMITER == "weir":
        app.add_middleware(
            asgi.WeirMiddleware,
            client=AsyncClient(SERVERS, when_away="closed"),
            caller=lambda scope: {"account": dict(scope["headers"])[b"x-user"].decode()},
        )
    elif LIMITER == "redis":
        items = Limiter(lambda request: request.headers["X-User"], storage_uri=SERVERS).limit(f"{LIMIT}/year")(items)
    app.get("/items")(items)
    return app


def with_django() -> Any:
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application
    from django.http import HttpResponse
    from django.urls import path
    from django_ratelimit.decorators import ratelimit

    def items(request: Any) -> Any:
        return HttpResponse(status=429 if getattr(request, "limited", False) else 200)

    options: dict[str, Any] = {}
    if LIMITER == "weir":
        weir = Client(SERVERS, when_away="closed")
        options["MIDDLEWARE"] = ["weir_client.django.WeirMiddleware"]
        options["WEIR"] = {"client": weir, "caller": lambda http: {"account": http.META["HTTP_X_USER"]}}
    elif LIMITER == "redis":
        options["CACHES"] = {"default": {"BACKEND": "django.core.cache.backends.redis.RedisCache", "LOCATION": SERVERS}}
        items = ratelimit(key="header:x-user", rate=f"{LIMIT}/365d", block=False)(items)
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], **options)
    urlpatterns.append(path("items", items))
    return get_wsgi_application()
