"""Opens a TCP connection to a name that may have several addresses, some of which hang.

They may be the last addresses of a node that has moved. So a dial also tries those that a late look-up brings.
"""

import asyncio
import concurrent.futures
import os
import selectors
import socket
from contextlib import ExitStack, suppress
from typing import Any

import aiohappyeyeballs

from ._http import TIMEOUT_STEPS, Address
from ._names import Found, further_addresses
from ._native import for_threads


def dial(address: Address, turn: int, seconds: float) -> socket.socket:
    """Return the first connection that succeeds. The caller counts its connections in turn."""
    new_socket = for_threads(socket.socket, "socket", "socket")
    new_selector = for_threads(selectors.DefaultSelector, "selectors", "DefaultSelector")
    found, lookup = address.name.resolve(address.port, seconds)
    waiting = _rotated(found, turn)
    step, steps_left = seconds / TIMEOUT_STEPS, TIMEOUT_STEPS
    delay, failure = _head_start(seconds, len(waiting)), OSError("the name has no address")
    with ExitStack() as attempts, new_selector() as selector:
        while waiting or selector.get_map() or lookup:
            if lookup and not waiting and not selector.get_map():
                concurrent.futures.wait([lookup], step * steps_left)
                if not lookup.done():
                    break
            if lookup and lookup.done():
                waiting = further_addresses(lookup, found, address.port) + waiting
                lookup = None
                continue
            if waiting:
                family, kind, protocol, _, target = waiting.pop(0)
                try:
                    attempt = attempts.enter_context(new_socket(family, kind, protocol))
                    attempt.setblocking(False)
                    with suppress(BlockingIOError):
                        attempt.connect(target)
                except OSError as error:
                    failure = error
                    continue
                selector.register(attempt, selectors.EVENT_WRITE, attempt)
            ready = selector.select(delay if waiting else step)
            if not ready and not waiting:
                steps_left -= 1
            if not steps_left:
                raise TimeoutError("timed out while connecting")
            for key, _events in ready:
                selector.unregister(key.data)
                if not (code := key.data.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)):
                    return new_socket(key.data.family, key.data.type, fileno=key.data.detach())
                failure = OSError(code, os.strerror(code))
    raise failure


async def dial_async(address: Address, turn: int, seconds: float) -> socket.socket:
    """Like dial, without a timeout. The loop's own create_connection cannot do this under uvloop."""
    found, lookup = await address.name.resolve_async(address.port, seconds)
    if lookup is None:
        return await _race(found, turn, seconds)
    first = asyncio.create_task(_race(found, turn, seconds))
    ended: asyncio.Future[Any] = asyncio.wrap_future(lookup)
    connection = None
    try:
        await asyncio.wait([first, ended], return_when=asyncio.FIRST_COMPLETED)
        if not first.done() or first.exception():
            await ended
            if further := further_addresses(lookup, found, address.port):
                return await _race(_rotated(further, turn) + found, 0, seconds)
        connection = await first
        return connection
    finally:
        ended.cancel()  # the look-up may outlast the loop
        if connection is None:
            first.cancel()
            first.add_done_callback(_discard)


def _discard(dialing: asyncio.Task[socket.socket]) -> None:
    if not dialing.cancelled() and not dialing.exception():
        dialing.result().close()


async def _race(found: Found, turn: int, seconds: float) -> socket.socket:
    delay = _head_start(seconds, len(found))
    return await aiohappyeyeballs.start_connection(_rotated(found, turn), happy_eyeballs_delay=delay)


def _rotated[T](addresses: list[T], turn: int) -> list[T]:
    """Let each connection begin with another address, so that a retry avoids a node that accepts but hangs."""
    first = turn % (len(addresses) or 1)
    return addresses[first:] + addresses[:first]


def _head_start(seconds: float, addresses: int) -> float:
    """Return the seconds after which the next address is tried as well (RFC 8305). All begin in half of the time."""
    return min(0.1, seconds / 2 / (addresses or 1))
