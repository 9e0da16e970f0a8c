"""Asks for decisions as an API server in Python does: weir through its client, or a script in Redis through redis-py.

Its arguments are the client's name and the servers' addresses. It reads runs and prints results, as run.go does.
A single caller uses the blocking client, and concurrent callers use asyncio.
"""

import asyncio
import json
import random
import sys
from collections import Counter
from collections.abc import Awaitable, Callable
from pathlib import Path
from time import perf_counter, process_time
from typing import Any

import redis.asyncio

from weir_client import AsyncClient, Client, Request

Run = dict[str, Any]
IsAllowed = Callable[[Run, str], Awaitable[bool]]


def weir(addresses: str) -> IsAllowed:
    nodes = [f"http://{address}" for address in addresses.split(",")]
    blocking, concurrent = Client(nodes, when_away="raise"), AsyncClient(nodes, when_away="raise")

    async def is_allowed(run: Run, key: str) -> bool:
        request: Request = {
            "route": run["route"],
            "params": {"guild_id": "42"},
            "caller": {"account": key, "credential": "session", "ip": "203.0.113.7"},
        }
        decision = blocking.decide(request) if run["at_once"] == 1 else await concurrent.decide(request)
        if decision.degraded:
            raise RuntimeError("the decision is degraded")
        return decision.allowed

    return is_allowed


def redis_py(address: str) -> IsAllowed:
    url, script = f"redis://{address}", Path(__file__).with_name("gcra.lua").read_text()
    blocking = redis.Redis.from_url(url).register_script(script)
    concurrent = redis.asyncio.Redis.from_url(url).register_script(script)

    async def is_allowed(run: Run, key: str) -> bool:
        args = [f"bucket:{key}"], [run["every"], run["limit"]]
        return bool((blocking(*args) if run["at_once"] == 1 else await concurrent(*args))[0])

    return is_allowed


async def measure(is_allowed: IsAllowed, run: Run) -> dict[str, object]:
    asked, admitted, errors = Counter[int](), Counter[int](), Counter[str]()
    latencies: list[float] = []

    async def caller(until: float) -> None:
        while (sent := perf_counter()) < until:
            key = random.randrange(run["keys"])
            try:
                allowed = await is_allowed(run, f"{run['first'] + key:012}")
            except Exception as error:
                errors[str(error)] += 1
            else:
                latencies.append((perf_counter() - sent) * 1e6)
                asked[key] += 1
                admitted[key] += allowed

    for milliseconds in (run["warmup"], run["duration"]):
        latencies.clear()
        began, cpu = perf_counter(), process_time()
        await asyncio.gather(*(caller(began + milliseconds / 1000) for _ in range(run["at_once"])))
    seconds, cpu, calls = perf_counter() - began, process_time() - cpu, len(latencies)
    if not calls:
        sys.exit(f"nothing was answered while it was measured: {dict(errors)}")
    latencies.sort()
    faults = [
        f"key {key} was admitted {admitted[key]} times of {times}"
        for key, times in asked.items()
        if admitted[key] != min(times, run["limit"])  # nothing drains meanwhile
    ]
    return {
        "connections": run["at_once"],
        "batch": 1,
        "spread": "uniform",
        "keys": run["keys"],
        "seconds": seconds,
        "calls": calls,
        "calls_per_second": calls / seconds,
        "decisions_per_second": calls / seconds,
        "latency_us": {"p50": latencies[calls // 2], "p99": latencies[calls * 99 // 100], "max": latencies[-1]},
        "client_cpu_us_per_call": cpu * 1e6 / calls,
        "admitted": admitted.total(),
        "refused": asked.total() - admitted.total(),
        "errors": errors,
        "faults": faults[:5],
        "verified": not faults and not errors,
    }


if __name__ == "__main__":
    client = weir(sys.argv[2]) if sys.argv[1] == "weir" else redis_py(sys.argv[2])
    with asyncio.Runner() as runner:
        for line in sys.stdin:
            print(json.dumps(runner.run(measure(client, json.loads(line)))), flush=True)
