"""Processes that abandon event loops, or that gevent has patched in part."""

import asyncio
import gc
import os
import pickle
import subprocess
import sys

import pytest
from harness import PATIENCE, Fake, Node, repetition

from weir_client import AsyncClient, Client, Fallback

# Plain threads, because gevent replaces the queue of a ThreadPoolExecutor, whose idle workers then raise LoopExit.
HALF_PATCHED = """
import sys
from gevent import monkey
monkey.patch_all(thread=False, select=sys.argv[2] == "True")
import gevent
from threading import Thread
from weir_client import Client

weir = Client(sys.argv[1], when_away="raise", timeout=30)
allowed = []
def ask_in_greenlets():
    allowed.append(sum(job.get().allowed for job in [gevent.spawn(weir.decide, {}) for _ in range(10)]))
ask_in_greenlets()
threads = [Thread(target=ask_in_greenlets) for _ in range(4)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print(sum(allowed))
"""


@pytest.mark.parametrize("patches_select", [False, repetition(True)])
def test_gevent_may_patch_sockets_but_not_threads(fake: Fake, patches_select: bool) -> None:
    command = [sys.executable, "-c", HALF_PATCHED, fake.url.replace("127.0.0.1", "localhost"), str(patches_select)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    assert (result.stdout, result.stderr) == ("50\n", "")


@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_abandoned_loops_leave_no_descriptors(node: Node) -> None:
    weir = AsyncClient(node.url, when_away="raise", timeout=PATIENCE)

    def descriptors_after(jobs: int) -> int:
        for _ in range(jobs):
            asyncio.new_event_loop().run_until_complete(weir.decide({"route": "GET /pid"}))
        gc.collect()
        return len(os.listdir("/dev/fd"))

    assert descriptors_after(1) >= descriptors_after(20)


def test_reused_loops_keep_their_connections(fake: Fake) -> None:
    weir = AsyncClient(fake.url, when_away="raise", timeout=PATIENCE)
    loops = [asyncio.new_event_loop() for _ in range(20)]
    for loop in loops:
        loop.run_until_complete(weir.decide({}))
    gc.collect()
    for loop in loops:
        loop.run_until_complete(weir.decide({}))
        loop.run_until_complete(weir.aclose())
        loop.close()
    assert fake.ports[:20] == fake.ports[20:]


@pytest.mark.parametrize("kind", [Client, AsyncClient])
def test_unused_client_can_be_sent_to_another_process(fake: Fake, kind: type) -> None:
    limit = Fallback(limit=1, window=60)
    weir = pickle.loads(pickle.dumps(kind(fake.url, when_away="open", timeout=PATIENCE, fallback=limit)))

    async def ask() -> None:
        async with weir:
            await weir.decide({})

    if kind is AsyncClient:
        asyncio.run(ask())
    else:
        with weir:
            weir.decide({})
    assert fake.calls == [[{}]]
