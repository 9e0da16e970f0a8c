"""gevent may patch sockets but not threads, as `import grequests` does.

Its sockets then work only in the thread that has made them, and a greenlet that waits for a lock stops all others. The
client shares connections and locks among threads, so it then uses the blocking originals.
"""

import sys
from typing import cast


def for_threads[T](current: T, module: str, name: str) -> T:
    """Return current, which has that name in that module, or its original if gevent has left threads alone."""
    monkey = sys.modules.get("gevent.monkey")
    if monkey is None or monkey.is_module_patched("threading"):
        return current
    return cast(T, monkey.get_original(module, name))


def threads_block() -> bool:
    """Report whether gevent has made threads greenlets, but left I/O that stops all greenlets."""
    monkey = sys.modules.get("gevent.monkey")
    if monkey is None or not monkey.is_module_patched("threading"):
        return False
    return not all(map(monkey.is_module_patched, ["socket", "select"]))
