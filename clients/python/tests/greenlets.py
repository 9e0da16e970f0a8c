"""For test_hangs: 200 greenlets ask a node that refuses all, and half of them are interrupted before the answer."""

from gevent import monkey

monkey.patch_all()

import json  # noqa: E402
import sys  # noqa: E402
import threading  # noqa: E402
from collections import Counter  # noqa: E402
from typing import Any  # noqa: E402

import gevent  # noqa: E402
from harness import ALLOWED, PATIENCE, Fake, eventually, response  # noqa: E402

from weir_client import Client  # noqa: E402


def main(action: Any) -> None:
    fake, proceed = Fake(), threading.Event()
    weir = Client(fake.url, when_away="open", timeout=PATIENCE)
    results: Counter[str] = Counter()

    def reply(requests: list[Any]) -> bytes:
        proceed.wait(PATIENCE)
        return response([ALLOWED | {"allowed": False, "reason": "bucket"}] * len(requests))

    def ask(number: int) -> None:
        try:
            results["admitted" if weir.decide({"action": action, "cost": number}) else "refused"] += 1
        except gevent.Timeout:
            results["interrupted"] += 1

    fake.reply = reply
    try:
        callers = [gevent.spawn(ask, number) for number in range(200)]
        eventually(lambda: sum(map(len, fake.calls)) == len(callers))
        carriers = {call[0]["cost"] for call in fake.calls}  # a call begins with the request of its sender
        order = sorted(range(len(callers)), key=lambda number: number not in carriers)
        gevent.killall([callers[number] for number in order[:100]], gevent.Timeout())
        proceed.set()
        gevent.joinall(callers)
        print(json.dumps({**results, "requests at the node": sum(map(len, fake.calls))}))
    finally:
        fake.shutdown()


main(sys.argv[1])
