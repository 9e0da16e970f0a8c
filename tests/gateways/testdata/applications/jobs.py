"""An API with the middleware, which fails closed. A request lasts until the workshop of slots_test.go has answered."""

import asyncio
import sys
from typing import Any
from urllib.request import urlopen

import uvicorn
from starlette.responses import Response

from weir_client import AsyncClient, asgi

address, workshop, timeout, *nodes = sys.argv[1:]
weir = AsyncClient(nodes, when_away="closed", timeout=int(timeout) / 1000)


def work() -> bytes:
    with urlopen(workshop) as answer:
        return bytes(answer.read())


async def job(scope: Any, receive: Any, send: Any) -> None:
    await Response(await asyncio.to_thread(work))(scope, receive, send)


limited = asgi.WeirMiddleware(job, weir)


async def app(scope: Any, receive: Any, send: Any) -> None:
    await (Response() if scope["path"] == "/ready" else limited)(scope, receive, send)


host, port = address.split(":")
uvicorn.run(app, host=host, port=int(port), log_level="warning", lifespan="off", ws="none")
