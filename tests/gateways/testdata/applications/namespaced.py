"""An API with the middleware, which fails open. namespaces_apps_test.go describes its paths."""

import sys
from typing import Any

import uvicorn
from starlette.requests import Request
from starlette.responses import Response

from weir_client import AsyncClient, Caller, WeirError, asgi

address, token, *nodes = sys.argv[1:]
weir = AsyncClient(nodes, token=token, when_away="open", timeout=60)


def caller_of(scope: Any) -> Caller:
    return {"account": Request(scope).headers.get("X-Account")}


async def verify() -> str:
    try:
        await weir.verify()
    except WeirError as error:
        return type(error).__name__
    return "ok"


async def respond(path: str, caller: Caller) -> Response:
    match path:
        case "/direct/verify":
            return Response(await verify())
        case "/direct/batch":
            search: Any = {"method": "GET", "path": "/search", "caller": caller}
            decisions = await weir.decide_all([search, search])
            return Response(" ".join(str(each.allowed and not each.degraded).lower() for each in decisions))
        case "/export":
            peek = await weir.decide({"buckets": ["exports"], "caller": caller, "action": "peek"})
            return Response(str(peek.buckets[0].used))
    return Response(status_code=500 if path == "/broken" else 200)


async def unlimited(scope: Any, receive: Any, send: Any) -> None:
    response = await respond(scope["path"], caller_of(scope))
    await response(scope, receive, send)


limited = asgi.WeirMiddleware(unlimited, weir, caller=caller_of)


async def app(scope: Any, receive: Any, send: Any) -> None:
    await (unlimited if scope["path"].startswith("/direct/") else limited)(scope, receive, send)


host, port = address.split(":")
uvicorn.run(app, host=host, port=int(port), log_level="warning", lifespan="off", ws="none")
