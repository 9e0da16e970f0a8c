"""Asks the node at a URL once for each line of its input, on a new connection, and prints whether it has answered."""

import asyncio
import sys

from weir_client import AsyncClient, Client, Decision, Request

REQUEST: Request = {"route": "GET /"}


def report(decision: Decision) -> None:
    print("away" if decision.away else "answered", flush=True)


async def ask_async(url: str) -> None:
    async with AsyncClient(url, when_away="open", timeout=4, max_connection_age=1e-9) as weir:
        while await asyncio.to_thread(sys.stdin.readline):
            report(await weir.decide(REQUEST))


def ask(url: str) -> None:
    with Client(url, when_away="open", timeout=4, max_connection_age=1e-9) as weir:
        for _ in sys.stdin:
            report(weir.decide(REQUEST))


if sys.argv[1] == "asyncio":
    asyncio.run(ask_async(sys.argv[2]))
else:
    ask(sys.argv[2])
