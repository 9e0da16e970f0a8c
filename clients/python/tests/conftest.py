import asyncio
import os
import socket
import subprocess
import sys
import threading
import uuid
from collections.abc import Iterator
from typing import Any

import pytest
from harness import HERE, PATIENCE, Blocking, Connect, Fake, Node, host_of, leave_out

from weir_client import AsyncClient, Client

os.environ["no_proxy"] = "127.0.0.1,localhost," + os.environ.get("no_proxy", os.environ.get("NO_PROXY", ""))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    if os.environ.get("WEIR_TEST_EFFORT") in ("full", "soak"):
        return
    if item.get_closest_marker("repetition"):
        pytest.skip("repeats another test with further cases; WEIR_TEST_EFFORT=full runs it")


@pytest.fixture(scope="session")
def binary(tmp_path_factory: pytest.TempPathFactory) -> str:
    if path := os.environ.get("WEIR_TEST_BUILT"):
        return path
    directory = tmp_path_factory.mktemp("bin")
    subprocess.run([HERE / "../../../scripts/install", directory], check=True)
    return str(directory / "weir")


@pytest.fixture(scope="session")
def node(binary: str) -> Iterator[Node]:
    with Node(binary) as node:
        yield node


@pytest.fixture
def fake() -> Iterator[Fake]:
    with Fake() as fake:
        yield fake
        fake.shutdown()


@pytest.fixture
def dead() -> Iterator[str]:
    """A host and port that refuses connections."""
    if sys.platform != "linux":
        leave_out("Linux, where a bound port refuses connections until it listens")
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield host_of(reserved)


@pytest.fixture
def key() -> str:
    return uuid.uuid4().hex


@pytest.fixture(params=["sync", "asyncio"])
def connect(request: pytest.FixtureRequest) -> Iterator[Connect]:
    """Creates clients. The test runs once for each kind."""
    loop = asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever, daemon=True)
    clients: list[Any] = []

    def connect(nodes: Any, **options: Any) -> Any:
        options = {"when_away": "raise", "timeout": PATIENCE, **options}
        sync = request.param == "sync"
        clients.append(Client(nodes, **options) if sync else Blocking(AsyncClient(nodes, **options), loop))
        return clients[-1]

    thread.start()
    yield connect
    for client in clients:
        client.close()
    loop.call_soon_threadsafe(loop.stop)
    thread.join()
    loop.close()
