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

LATE_AFTER = 0.05  # the most seconds that a connection waits for a look-up if the last addresses are known
MAX_STALE = 24 * 3600.0  # seconds for which addresses serve without another answer, as in RFC 8767

_STEPS = 10  # of a wait, so that a busy or stopped process does not blame DNS
_LOG_INTERVAL = 10.0  # seconds
_NOT_FOUND = (socket.EAI_NONAME, getattr(socket, "EAI_NODATA", socket.EAI_NONAME))

_log = logging.getLogger("weir_client")

Found = list[Any]  # by getaddrinfo
Lookup = Future[Exception | None]  # its result is why it has found nothing


class Name:
    """A host. All threads and event loops of a client share it. It has no lock, which a fork could leave locked."""

    def __init__(self, host: str) -> None:
        self._host = host
        self._is_numeric = _is_numeric(host)
        self._answer: tuple[Found, float] = [], 0  # the latest addresses, and when they expire
        self._running: dict[int, Lookup] = {}  # by process, because a fork does not copy threads
        self._is_failing = False  # a look-up has failed or was late, and none has been in time since
        self._warned = -math.inf

    def resolve(self, port: int, seconds: float) -> Found:
        """Return the addresses for a new connection whose call has so many seconds, or raise OSError.

        It looks the name up, but returns the last addresses if that fails or is late. From then on it does not wait,
        until a look-up is in time again.
        """
        if self._is_numeric:
            return socket.getaddrinfo(self._host, port, type=socket.SOCK_STREAM)
        lookup = self._begin(seconds)
        if patience := self._patience(seconds):
            for _ in range(_STEPS):
                concurrent.futures.wait([lookup], patience / _STEPS)
            self._judge(lookup)
        return self._with_port(port)

    async def resolve_async(self, port: int, seconds: float) -> Found:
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
            self._judge(lookup)
        return self._with_port(port)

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

    def _run(self, lookup: Lookup, seconds: float) -> None:
        began = monotonic()
        try:
            self._answer = socket.getaddrinfo(self._host, 0, type=socket.SOCK_STREAM), monotonic() + MAX_STALE
        except Exception as error:
            if isinstance(error, socket.gaierror) and error.errno in _NOT_FOUND:
                self._answer = [], 0
            self._end(lookup, error)
        else:
            if monotonic() - began <= _grace(seconds):
                self._is_failing = False
            self._end(lookup, None)

    def _end(self, lookup: Lookup, error: Exception | None) -> None:
        self._running.pop(os.getpid(), None)
        lookup.set_result(error)

    def _recall(self) -> Found:
        """Return the last addresses, unless they are too old."""
        found, expires = self._answer
        return found if monotonic() <= expires else []

    def _patience(self, seconds: float) -> float:
        """Return how long a connection waits for its look-up."""
        if not self._recall():
            return seconds
        return 0 if self._is_failing else _grace(seconds)

    def _judge(self, lookup: Lookup) -> None:
        """If the look-up has failed or is late, raise why, or note that the last addresses serve instead."""
        error = lookup.result() if lookup.done() else TimeoutError("the look-up is late")
        if not error:
            return
        if not self._recall():
            raise error
        if self._is_failing:
            return
        self._is_failing = True
        now = monotonic()
        if now - self._warned >= _LOG_INTERVAL:
            self._warned = now
            _log.warning("DNS fails or is slow, so requests use the last addresses of %s: %s", self._host, error)

    def _with_port(self, port: int) -> Found:
        found = self._recall()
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
