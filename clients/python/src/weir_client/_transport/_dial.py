"""Opens a TCP connection to a name that may have several addresses, some of which hang."""

import os
import selectors
import socket
from contextlib import ExitStack, suppress
from typing import TypeVar

import aiohappyeyeballs

from ._http import Address

T = TypeVar("T")


def dial(address: Address, turn: int, seconds: float) -> socket.socket:
    """Return the first connection that succeeds. The caller counts its connections in turn."""
    waiting = _rotated(address.name.resolve(address.port, seconds), turn)
    delay, failure = _head_start(seconds, len(waiting)), OSError("the name has no address")
    with ExitStack() as attempts, selectors.DefaultSelector() as selector:
        while waiting or selector.get_map():
            if waiting:
                family, kind, protocol, _, target = waiting.pop(0)
                try:
                    attempt = attempts.enter_context(socket.socket(family, kind, protocol))
                    attempt.setblocking(False)
                    with suppress(BlockingIOError):
                        attempt.connect(target)
                except OSError as error:
                    failure = error
                    continue
                selector.register(attempt, selectors.EVENT_WRITE, attempt)
            ready = selector.select(delay if waiting else seconds)
            if not ready and not waiting:
                raise TimeoutError("timed out while connecting")
            for key, _events in ready:
                selector.unregister(key.data)
                if not (code := key.data.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)):
                    return socket.socket(key.data.family, key.data.type, fileno=key.data.detach())
                failure = OSError(code, os.strerror(code))
    raise failure


async def dial_async(address: Address, turn: int, seconds: float) -> socket.socket:
    """Like dial, without a timeout. The loop's own create_connection cannot do this under uvloop."""
    found = await address.name.resolve_async(address.port, seconds)
    delay = _head_start(seconds, len(found))
    return await aiohappyeyeballs.start_connection(_rotated(found, turn), happy_eyeballs_delay=delay)


def _rotated(addresses: list[T], turn: int) -> list[T]:
    """Let each connection begin with another address, so that a retry avoids a node that accepts but hangs."""
    first = turn % (len(addresses) or 1)
    return addresses[first:] + addresses[:first]


def _head_start(seconds: float, addresses: int) -> float:
    """Return the seconds after which the next address is tried as well (RFC 8305). All begin in half of the time."""
    return min(0.1, seconds / 2 / (addresses or 1))
