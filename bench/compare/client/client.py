"""Asks about the README's request as an API server in Python does: weir through its client, or Redis through redis-py.

Its arguments are weir or redis, and the servers' addresses. It reads runs and prints results, as run.go does.
Up to eight callers are threads that share the blocking client. More callers use asyncio.
"""

import asyncio
import itertools
import json
import random
import sys
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from time import perf_counter, sleep
from typing import Any

import redis.asyncio
from redis.utils import HIREDIS_AVAILABLE

from weir_client import AsyncClient, Client, Decision, Request

Run = dict[str, Any]

MAX_THREADS = 8
MAX_AT_ONCE = 512


class Weir:
    def __init__(self, addresses: str) -> None:
        nodes = [f"http://{address}" for address in addresses.split(",")]
        self.blocking, self.concurrent = Client(nodes, when_away="raise"), AsyncClient(nodes, when_away="raise")

    def ask(self, run: Run, account: str, org: str) -> bool:
        return self.is_allowed(self.blocking.decide(self.request(account, org)))

    async def ask_async(self, run: Run, account: str, org: str) -> bool:
        return self.is_allowed(await self.concurrent.decide(self.request(account, org)))

    @staticmethod
    def request(account: str, org: str) -> Request:
        """Return what the middleware sends."""
        return {
            "method": "GET",
            "path": f"/orgs/{org}/search",
            "caller": {"account": account, "ip": "203.0.113.7"},
            "can_wait": True,
        }

    @staticmethod
    def is_allowed(decision: Decision) -> bool:
        if decision.degraded:
            raise RuntimeError("the decision is degraded")
        if "X-RateLimit-Remaining" not in decision.headers:
            raise RuntimeError("the decision has no headers")
        return decision.allowed


class Redis:
    def __init__(self, address: str) -> None:
        if not HIREDIS_AVAILABLE:
            sys.exit("hiredis is missing")
        url, script = f"redis://{address}", Path(__file__).with_name("quota.lua").read_text()
        self.blocking = redis.Redis.from_url(url).register_script(script)
        self.concurrent = redis.asyncio.Redis.from_url(url, max_connections=MAX_AT_ONCE).register_script(script)

    def ask(self, run: Run, account: str, org: str) -> bool:
        return bool(self.blocking(*self.arguments(run, account, org))[0])

    async def ask_async(self, run: Run, account: str, org: str) -> bool:
        return bool((await self.concurrent(*self.arguments(run, account, org)))[0])

    @staticmethod
    def arguments(run: Run, account: str, org: str) -> tuple[list[str], list[int]]:
        return [f"user:{account}", f"monthly:{org}"], [run["every"], run["limit"], run["quota"], run["month_ends"]]


class Execution:
    """A run in progress. Threads share it, so they only append to its lists."""

    def __init__(self, client: Weir | Redis, run: Run) -> None:
        self.client, self.run = client, run
        self.sent = itertools.count()
        self.answers: list[bool] = []
        self.errors: list[str] = []
        self.latencies: list[float] = []

    def requests(self, until: float) -> Iterator[tuple[str, str]]:
        """Yield the account and the organisation of each request of one caller."""
        run = self.run
        for n in self.sent:
            if n >= run["requests"] if run["requests"] else perf_counter() >= until:
                return
            if run["accounts"]:
                n = n % run["accounts"] if run["requests"] else random.randrange(run["accounts"])
            yield f"{run['first'] + n:012}", f"{run['first_org'] + n % run['orgs']:012}"

    def thread(self, until: float) -> None:
        for account, org in self.requests(until):
            sent = perf_counter()
            try:
                self.answers.append(self.client.ask(self.run, account, org))
                self.latencies.append((perf_counter() - sent) * 1e6)
            except Exception as error:
                self.errors.append(str(error))
            if self.run["pause"]:
                sleep(self.run["pause"] / 1000 * (0.5 + random.random()))

    async def task(self, until: float) -> None:
        for account, org in self.requests(until):
            sent = perf_counter()
            try:
                self.answers.append(await self.client.ask_async(self.run, account, org))
                self.latencies.append((perf_counter() - sent) * 1e6)
            except Exception as error:
                self.errors.append(str(error))
            if self.run["pause"]:
                await asyncio.sleep(self.run["pause"] / 1000 * (0.5 + random.random()))

    async def ask_for(self, milliseconds: int) -> float:
        """Let all callers ask, and return the seconds that they took."""
        self.latencies.clear()
        began, callers = perf_counter(), self.run["at_once"]
        until = began + milliseconds / 1000
        if callers <= MAX_THREADS:
            with ThreadPoolExecutor(callers) as threads:
                list(threads.map(self.thread, [until] * callers))
        else:
            await asyncio.gather(*(self.task(until) for _ in range(callers)))
        return perf_counter() - began

    async def result(self) -> dict[str, object]:
        if not self.run["requests"]:
            await self.ask_for(self.run["warmup"])
        seconds = await self.ask_for(self.run["duration"])
        calls, times = len(self.latencies), sorted(self.latencies) or [0]
        return {
            "connections": self.run["at_once"],
            "seconds": seconds,
            "calls": calls,
            "calls_per_second": calls / seconds,
            "decisions_per_second": calls / seconds,
            "latency_us": {"p50": times[calls // 2], "p99": times[calls * 99 // 100], "max": times[-1]},
            "latencies_us": self.latencies if self.run["pause"] else [],
            "admitted": self.answers.count(True),
            "refused": self.answers.count(False),
            "errors": Counter(self.errors),
        }


if __name__ == "__main__":
    client = Weir(sys.argv[2]) if sys.argv[1] == "weir" else Redis(sys.argv[2])
    with asyncio.Runner() as runner:
        for line in sys.stdin:
            print(json.dumps(runner.run(Execution(client, json.loads(line)).result())), flush=True)
