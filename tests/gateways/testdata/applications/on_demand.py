"""Begins a request for each line of its input, which is the action, and prints the action and its outcome."""

import os
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from weir_client import Client, WeirError

name, timeout, *nodes = sys.argv[1:]
weir = Client(nodes, when_away="raise", timeout=int(timeout) / 1000)


def ask(action: str, account: int) -> None:
    request: Any = {
        "route": "GET /busy/:id",
        "params": {"id": f"{name}-{action}"},
        "caller": {"account": str(account)},
        "action": action,
    }
    try:
        outcome = "allowed" if weir.decide(request).allowed else "refused"
    except WeirError:
        outcome = "failed"
    os.write(1, f"{action} {outcome}\n".encode())


with ThreadPoolExecutor(200) as threads:
    for sent, line in enumerate(sys.stdin):
        threads.submit(ask, line.strip(), sent % 25)
