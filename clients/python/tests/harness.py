"""Real and fake nodes, and a way to run one test with both clients."""

import asyncio
import inspect
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from weir_client import AsyncReservation

HERE = Path(__file__).parent
PATIENCE = 60  # seconds; only a failing test waits that long
RESTART_IP = "127.0.0.5"  # on 127.0.0.1, another test could get the ports of a stopped node
ALLOWED = {"allowed": True, "degraded": False, "headers": {}, "effects": [], "buckets": []}

Connect = Callable[..., Any]


def leave_out(lacks: str) -> None:
    """Skips the test, which fails scripts/test --gate and --all."""
    pytest.skip(f"needs {lacks}")


def repetition(*values: object) -> Any:
    """Returns a case of a test or fixture that scripts/test runs only with --all."""
    return pytest.param(*values, marks=pytest.mark.repetition)


def set_clock(monkeypatch: pytest.MonkeyPatch, clock: Callable[[], float]) -> None:
    """Replaces the clock by which a client chooses its nodes."""
    monkeypatch.setattr("weir_client._calls._nodes.monotonic", clock)
    monkeypatch.setattr("weir_client._calls._health.monotonic", clock)
    monkeypatch.setattr("weir_client._calls._background.monotonic", clock)


def needs_address(ip: str) -> None:
    try:
        socket.create_server((ip, 0)).close()
    except OSError:
        leave_out(f"{ip} on loopback, as on Linux")


class Node:
    """A process of weir with policy.yaml."""

    def __init__(self, binary: str, *flags: str, policy: Path = HERE / "policy.yaml", ip: str = "127.0.0.1") -> None:
        needs_address(ip)
        self._command = [binary, "serve", f"--policy={policy}", "--in-memory", "--log-level=error", *flags]
        self.addresses = dict.fromkeys(("http", "admin", "gossip", "rpc"), f"{ip}:0")

    def __enter__(self) -> Node:
        self.start()
        return self

    def start(self) -> None:
        flags = [f"--{name}={address}" for name, address in self.addresses.items()]
        self._process = subprocess.Popen(self._command + flags, stdout=subprocess.PIPE, text=True)
        assert self._process.stdout
        ready = self._process.stdout.readline()
        assert " ready " in ready
        self.addresses = dict(word.split("=") for word in ready.split() if "=" in word)
        self.host = self.addresses["http"]
        self.url = f"http://{self.host}"

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.communicate()

    def stop(self) -> None:
        self._process.terminate()
        self._process.communicate(timeout=PATIENCE)


class Server:
    """A web server in processes of its own. Its command has {fd} in place of the listening socket."""

    def __init__(self, command: str, log: Path, **environment: str) -> None:
        self.command, self._log = command, log
        with socket.create_server(("127.0.0.1", 0)) as listener, log.open("w") as output:
            self.host = host_of(listener)
            self._process = subprocess.Popen(
                [sys.executable, "-m", *command.format(fd=listener.fileno()).split()],
                cwd=HERE,
                env=os.environ | environment,
                pass_fds=[listener.fileno()],
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

    def log(self) -> str:
        return self._log.read_text()

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *_: object) -> None:
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()


def eventually(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.005)


def response(body: object, status: int = 200, content_type: str = "application/json") -> bytes:
    text = body if isinstance(body, str) else json.dumps(body)
    return f"HTTP/1.1 {status} -\r\nContent-Type: {content_type}\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode()


class Fake(ThreadingHTTPServer):
    """Records calls and answers them with reply. A reply without Content-Length ends the connection."""

    request_queue_size = 128

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.calls: list[Any] = []
        self.can_queue: list[bool] = []  # whether each call has the header Weir-Can-Queue
        self.headers: list[Any] = []  # of each call
        self.ports: list[int] = []
        self.connections: list[socket.socket] = []
        self.reply: Callable[[Any], bytes] = lambda requests: response([ALLOWED] * len(requests))
        self.pong: Callable[[], bytes] = lambda: response({"patience": 0})
        threading.Thread(target=self.serve_forever, args=(0.002,)).start()


class _Handler(BaseHTTPRequestHandler):
    server: Fake

    def handle(self) -> None:
        with suppress(ConnectionResetError):  # a client that discards a connection with unread bytes
            super().handle()

    def do_POST(self) -> None:
        if self.path.endswith("/v1/ping"):
            with suppress(ConnectionError):
                self.wfile.write(self.server.pong())
            return
        requests = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.can_queue.append(self.headers["Weir-Can-Queue"] == "true")
        self.server.headers.append(self.headers)
        self.server.calls.append(requests)
        self.server.ports.append(self.client_address[1])
        self.server.connections.append(self.connection)
        reply = self.server.reply(requests)
        self.close_connection = b"Content-Length" not in reply
        with suppress(ConnectionError):
            self.wfile.write(reply)


def host_of(listener: socket.socket) -> str:
    return f"127.0.0.1:{listener.getsockname()[1]}"


class Blocking:
    """Gives an AsyncClient the interface of a Client. Its loop runs in another thread."""

    def __init__(self, target: Any, loop: asyncio.AbstractEventLoop) -> None:
        self._target, self._loop = target, loop

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._target, "aclose" if name == "close" else name)

        def call(*args: Any, **options: Any) -> Any:
            result = member(*args, **options)
            if inspect.iscoroutine(result):
                result = asyncio.run_coroutine_threadsafe(result, self._loop).result(PATIENCE)
            is_async = name in ("acquire", "keep") or isinstance(result, AsyncReservation)
            return Blocking(result, self._loop) if is_async else result

        return call if callable(member) else member

    def __bool__(self) -> bool:
        return bool(self._target)

    def __enter__(self) -> Any:
        return self.__aenter__()

    def __exit__(self, *error: object) -> Any:
        return self.__aexit__(*error)
