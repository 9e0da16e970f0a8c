"""Remembers the addresses of a name, so that a failure of DNS does not cut the client off from its nodes."""

import asyncio
import concurrent.futures
import ipaddress
import logging
import math
import os
import socket
import threading
from concurrent.futures import Future
from time import monotonic
from typing import Any

from ._native import for_threads

LATE_AFTER = 0.05  # the most seconds that a connection waits for a look-up if the last addresses are known
MAX_STALE = 24 * 3600.0  # seconds for which addresses serve without another answer, as in RFC 8767
# Seconds for which an address serves after weir's last answer there, once DNS says "no such name". Resolvers also say
# that when they fail. But if the name is really gone, a stranger may inherit the address.
MAX_UNHEARD = 120.0

_STEPS = 10  # of a wait, so that a busy or stopped process does not blame DNS
_LOG_INTERVAL = 10.0  # seconds

_log = logging.getLogger("weir_client")

Found = list[Any]  # by getaddrinfo
Lookup = Future[Found | Exception]


class Name:
    """A host. All threads and event loops of a client share it. It has no lock, which a fork could leave locked."""

    def __init__(self, host: str) -> None:
        self._host = host
        self._is_numeric = _is_numeric(host)
        self._answer: tuple[Found, float] = [], 0  # the latest addresses, and when they expire
        self._running: dict[int, Lookup] = {}  # by process, because a fork does not copy threads
        self._is_failing = False  # a look-up has failed or was late, and none has been in time since
        self._is_missing = False  # DNS has said "no such name" since it gave the addresses
        self._heard: dict[str, float] = {}  # weir's last answer at each IP, unless another server has answered since
        self._warned = -math.inf

    def note_weir(self, ip: str) -> None:
        """Note that weir has answered at an address."""
        self._heard[ip] = monotonic()

    def note_stranger(self, ip: str) -> bool:
        """Note that another server has answered at an address, and report whether the name has lost that address."""
        self._heard.pop(ip, None)
        return self._is_missing

    def resolve(self, port: int, seconds: float) -> tuple[Found, Lookup | None]:
        """Return the addresses for a new connection whose call has so many seconds, and its look-up, or raise OSError.

        It looks the name up, but returns the last addresses if that fails or is late. From then on it does not wait,
        until a look-up is in time again.
        """
        if self._is_numeric:
            return self._find(port), None
        lookup = self._begin(seconds)
        if patience := self._patience(seconds):
            for _ in range(_STEPS):
                concurrent.futures.wait([lookup], patience / _STEPS)
            return _with_port(self._judge(lookup), port), lookup
        return _with_port(self._recall(), port), lookup

    async def resolve_async(self, port: int, seconds: float) -> tuple[Found, Lookup | None]:
        """Like resolve. It needs none of the loop's threads, of which there may be none to spare."""
        if self._is_numeric:
            return self.resolve(port, seconds)
        lookup = self._begin(seconds)
        if patience := self._patience(seconds):
            ended = asyncio.wrap_future(lookup)
            try:
                for _ in range(_STEPS):
                    if not ended.done():
                        await asyncio.wait([ended], timeout=patience / _STEPS)
            finally:
                ended.cancel()  # the look-up may outlast the loop
            return _with_port(self._judge(lookup), port), lookup
        return _with_port(self._recall(), port), lookup

    def _begin(self, seconds: float) -> Lookup:
        """Start a look-up, unless one is running. Each blocks a thread, and cannot be cancelled."""
        new: Lookup = Future()
        new.set_running_or_notify_cancel()  # so that a waiter cannot cancel it
        lookup = self._running.setdefault(os.getpid(), new)
        if lookup is new:
            try:
                threading.Thread(target=self._run, args=(new, seconds), name="weir-lookup", daemon=True).start()
            except RuntimeError as error:  # the process is ending, or has too many threads
                self._end(new, OSError(str(error)))
        return lookup

    def _find(self, port: int) -> Found:
        return for_threads(socket.getaddrinfo, "socket", "getaddrinfo")(self._host, port, type=socket.SOCK_STREAM)

    def _run(self, lookup: Lookup, seconds: float) -> None:
        began = monotonic()
        try:
            found = self._find(0)
        except Exception as error:
            if isinstance(error, socket.gaierror) and error.errno == socket.EAI_NONAME:
                self._is_missing = True
            self._end(lookup, error)
        else:
            self._answer = found, monotonic() + MAX_STALE
            self._is_missing = False
            for ip in self._heard.copy().keys() - map(_ip_of, found):
                self._heard.pop(ip, None)
            if monotonic() - began <= _grace(seconds):
                self._is_failing = False
            self._end(lookup, found)

    def _end(self, lookup: Lookup, result: Found | Exception) -> None:
        self._running.pop(os.getpid(), None)
        lookup.set_result(result)

    def _recall(self) -> Found:
        """Return those of the last addresses that may still serve."""
        found, expires = self._answer
        if self._is_missing:
            return [each for each in found if monotonic() - self._heard.get(_ip_of(each), -math.inf) <= MAX_UNHEARD]
        return found if monotonic() <= expires else []

    def _patience(self, seconds: float) -> float:
        """Return how long a connection waits for its look-up."""
        if not self._recall():
            return seconds
        return 0 if self._is_failing else _grace(seconds)

    def _judge(self, lookup: Lookup) -> Found:
        """Return the look-up's addresses. If it has failed or is late, return the last ones, or else raise why."""
        result = lookup.result() if lookup.done() else TimeoutError("the look-up is late")
        if not isinstance(result, Exception):
            return result  # not by _recall: under freezegun, the look-up's thread has another clock
        last = self._recall()
        if not last:
            raise result
        self._mark_failing(result)
        return last

    def _mark_failing(self, error: Exception) -> None:
        if self._is_failing:
            return
        self._is_failing = True
        now = monotonic()
        if now - self._warned >= _LOG_INTERVAL:
            self._warned = now
            _log.warning("DNS fails or is slow, so requests use the last addresses of %s: %s", self._host, error)


def further_addresses(ended: Lookup, known: Found, port: int) -> Found:
    """Return the addresses that a look-up has found beyond those, as after a node has moved."""
    result = ended.result()
    if isinstance(result, Exception):
        return []
    return [each for each in _with_port(result, port) if each not in known]


def _ip_of(entry: Any) -> str:
    return str(entry[4][0])


def _with_port(found: Found, port: int) -> Found:
    if not found:
        raise OSError("the name has no address")
    return [(*kind, (ip, found_port or port, *scope)) for *kind, (ip, found_port, *scope) in found]


def _grace(seconds: float) -> float:
    return min(LATE_AFTER, seconds / 5)


def _is_numeric(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
