"""examples/paid-api between OpenAI's SDK and a mock provider, both on loopback."""

import itertools
import json
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, NamedTuple

import openai
import pytest
from harness import HERE, PATIENCE, Node, Server, eventually, repetition
from manual import ROOT
from mock_provider import CHUNKS, REPORTED, TEXT, Provider

from weir_client import Client

EXAMPLE = ROOT / "examples/paid-api"
OLDEST = str(HERE / "../.venv/oldest")  # its FastAPI closes dependencies before the response
MESSAGES: Any = [{"role": "user", "content": "Sing!"}]
PROMPT = 10  # the tokens of these messages, by the example's count
ORGS = (f"org{number}" for number in range(100))
MORE_KEYS = 'KEYS |= {f"org{n}-{key}": ApiKey(f"org{n}", key) for n in range(100) for key in "ab"}\n'


class Gateway(NamedTuple):
    binary: str
    node: Node
    provider: Provider
    host: str


def edited(name: str, edits: dict[str, str]) -> str:
    text = (EXAMPLE / name).read_text()
    for old, new in edits.items():
        assert text.count(old) == 1
        text = text.replace(old, new)
    return text


@contextmanager
def start(binary: str, folder: Path, hold: str, libraries: str = "") -> Iterator[Gateway]:
    """Runs the example with more customers, and with a timeout and a window that no slow machine can exhaust."""
    (folder / "limits.yaml").write_text(edited("limits.yaml", {"window: 1s": "window: 1d", "30s": hold}))
    (folder / "app.py").write_text(edited("app.py", {"when_away=": f"timeout={PATIENCE}, when_away="}) + MORE_KEYS)
    with Node(binary, policy=folder / "limits.yaml") as node, Provider() as provider:
        environment = {"WEIR_URL": node.url, "PROVIDER_URL": provider.url, "PROVIDER_KEY": "none"}
        command = f"uvicorn --app-dir {folder} app:app --fd {{fd}}"
        with Server(command, folder / "log", PYTHONPATH=libraries, **environment) as server:
            yield Gateway(binary, node, provider, server.host)
            assert "Exception in ASGI application" not in server.log()
        provider.shutdown()


@pytest.fixture(scope="module", params=["", repetition(OLDEST)], ids=["newest", "oldest"])
def gateway(binary: str, tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Gateway]:
    with start(binary, tmp_path_factory.mktemp("paid-api"), "1h", request.param) as gateway:
        yield gateway


class Customer:
    """A new organisation with the API keys a and b."""

    def __init__(self, gateway: Gateway) -> None:
        self.gateway = gateway
        gateway.provider.proceed = threading.Event()
        self.org = next(ORGS)
        self.statuses: list[int] = []  # of all responses, also those that the SDK has retried
        self.on_429: Callable[[], object] = lambda: None

    def chat(self, model: str = "good", key: str = "a", retries: int = 0, **options: Any) -> Any:
        http = openai.DefaultHttpxClient(event_hooks={"response": [self._note]}, trust_env=False)
        url = f"http://{self.gateway.host}/v1"
        sdk = openai.OpenAI(base_url=url, api_key=f"{self.org}-{key}", max_retries=retries, http_client=http)
        return sdk.chat.completions.create(
            model=model, messages=MESSAGES, timeout=PATIENCE, **{"stream": True, **options}
        )

    def _note(self, response: Any) -> None:
        self.statuses.append(response.status_code)
        if response.status_code == 429:
            self.on_429()

    def failure(self, *args: Any, **options: Any) -> tuple[int, str]:
        """Returns the status and the message that the SDK raises."""
        with pytest.raises(openai.APIStatusError) as raised:
            self.chat(*args, **options)
        body: Any = raised.value.body
        return raised.value.status_code, body["message"]

    def used(self) -> dict[str, int]:
        buckets = ["streams", "requests", "tokens"]
        with Client(self.gateway.node.url, when_away="raise", timeout=PATIENCE) as weir:
            decision = weir.decide({"action": "peek", "buckets": buckets, "params": {"org": self.org}})
        return {bucket.bucket: bucket.limit - bucket.remaining for bucket in decision.buckets}

    def weir(self, command: str) -> str:
        admin = self.gateway.node.addresses["admin"]
        arguments = [*command.split(), f"--param=org={self.org}", f"--admin={admin}", "--timeout=1m"]
        result = subprocess.run([self.gateway.binary, *arguments], capture_output=True, text=True)
        assert not result.stderr.startswith("weir:")
        return result.stdout


@pytest.fixture
def customer(gateway: Gateway) -> Customer:
    return Customer(gateway)


def text_of(chunks: Any) -> str:
    return "".join(chunk.choices[0].delta.content or "" for chunk in chunks)


def next_month() -> str:
    return (datetime.now(UTC).replace(day=1) + timedelta(days=31)).strftime("%Y-%m-01T00:00:00Z")


def test_stream_costs_what_the_provider_reports(customer: Customer) -> None:
    assert text_of(customer.chat()) == TEXT * CHUNKS
    eventually(lambda: customer.used()["streams"] == 0)
    assert customer.used() == {"streams": 0, "requests": 1, "tokens": REPORTED}


@pytest.mark.parametrize("stream", [openai.omit, False, None])
def test_call_without_stream_is_told_to_stream(customer: Customer, stream: Any) -> None:
    assert customer.failure(stream=stream) == (400, "This API only streams. Set stream to true.")
    eventually(lambda: customer.used()["streams"] == 0)
    assert customer.used() == {"streams": 0, "requests": 0, "tokens": 0}


def test_stranger_gets_401(customer: Customer) -> None:
    assert customer.failure(key="forged") == (401, "Unknown API key.")


@pytest.mark.parametrize(
    ("model", "status", "message"),
    [
        ("down", 502, "The model has failed. You were not charged."),
        ("picky", 400, "The model has rejected this request. You were not charged."),
    ],
)
def test_failure_before_the_stream_costs_nothing(customer: Customer, model: str, status: int, message: str) -> None:
    assert customer.failure(model) == (status, message)
    assert customer.used() == {"streams": 0, "requests": 0, "tokens": 0}


@pytest.mark.parametrize("model", ["cut", "erring", "truncated", "garbled"])
def test_failure_during_the_stream_returns_the_request(customer: Customer, model: str) -> None:
    stream = customer.chat(model)
    assert text_of(itertools.islice(stream, CHUNKS)) == TEXT * CHUNKS
    with pytest.raises(openai.APIError, match=r"^The model has failed\. You pay only for the tokens so far\.$"):
        next(stream)
    eventually(lambda: customer.used()["streams"] == 0)
    assert customer.used() == {"streams": 0, "requests": 0, "tokens": PROMPT + 20 * CHUNKS}


@pytest.mark.parametrize(("model", "text"), [("slow", TEXT), ("thinking", "")], ids=["slow", "thinking"])
def test_visitor_that_leaves_pays_for_the_request_and_the_text(customer: Customer, model: str, text: str) -> None:
    with customer.chat(model) as stream:
        assert text_of(itertools.islice(stream, CHUNKS)) == text * CHUNKS
        assert customer.used() == {"streams": 1, "requests": 1, "tokens": PROMPT + 1024}
    eventually(lambda: customer.used()["streams"] == 0)
    customer.gateway.provider.proceed.set()
    assert customer.used() == {"streams": 0, "requests": 1, "tokens": PROMPT + 20 * CHUNKS}


def test_visitor_that_leaves_before_the_first_byte_pays_for_the_prompt(customer: Customer) -> None:
    provider = customer.gateway.provider
    host, port = customer.gateway.host.split(":")
    body = json.dumps({"model": "silent", "messages": MESSAGES, "stream": True})
    head = f"POST /v1/chat/completions HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {customer.org}-a\r\n"
    with socket.create_connection((host, int(port))) as visitor:
        visitor.sendall(f"{head}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        assert provider.asked.wait(PATIENCE)
    provider.proceed.set()
    eventually(lambda: customer.used()["streams"] == 0)
    assert customer.used() == {"streams": 0, "requests": 1, "tokens": PROMPT}


def test_stream_keeps_its_slot_for_longer_than_the_hold(binary: str, tmp_path: Path) -> None:
    def keeps_slot() -> bool:  # a machine that stalls can miss a renewal, so this may need another try
        customer = Customer(gateway)
        stream = customer.chat("slow")
        time.sleep(1.5)
        slots = customer.used()["streams"]
        gateway.provider.proceed.set()
        assert text_of(stream) == TEXT * CHUNKS
        return slots == 1

    with start(binary, tmp_path, "1s") as gateway:
        eventually(keeps_slot)


def test_sdk_retries_after_a_short_wait(customer: Customer) -> None:
    provider = customer.gateway.provider
    streams = [customer.chat("slow") for _ in range(3)]
    assert customer.failure(key="b") == (429, "Your plan allows 3 streams at once.")

    def end_streams() -> None:
        provider.proceed.set()
        assert [text_of(stream) for stream in streams] == [TEXT * CHUNKS] * 3
        eventually(lambda: customer.used()["streams"] == 0)

    customer.statuses.clear()
    customer.on_429 = end_streams
    assert text_of(customer.chat(key="b", retries=2)) == TEXT * CHUNKS
    assert customer.statuses == [429, 200]


@pytest.mark.parametrize(
    ("bucket", "spent", "message"),
    [
        ("requests", 1000, "Your 1000 requests are used up until {}."),
        ("tokens", 99_500, "This call may need 1034 tokens, but you have used 99500 of 100000 until {}."),
    ],
)
def test_sdk_fails_at_once_until_an_upgrade(customer: Customer, bucket: str, spent: int, message: str) -> None:
    customer.weir(f"decide --action charge --bucket {bucket} --cost {spent}")
    assert customer.failure(retries=2) == (402, message.format(next_month()))
    assert customer.statuses == [402]
    assert customer.used() == {"streams": 0, "requests": 0, "tokens": 0, bucket: spent}
    assert f" {bucket} (org={customer.org})" in customer.weir("why")

    assert "warning" not in customer.weir("override set --name plan --flag PRO")
    assert text_of(customer.chat()) == TEXT * CHUNKS
    assert customer.used()[bucket] == spent + {"requests": 1, "tokens": REPORTED}[bucket]


def test_why_and_an_upgrade_reach_the_rate_of_each_key(customer: Customer) -> None:
    for _ in range(5):
        assert customer.failure("down")[0] == 502
    assert customer.failure() == (429, "A key may send 5 requests a second.")
    assert customer.failure("down", key="b")[0] == 502
    assert customer.weir("why").startswith(f"org={customer.org} is limited now: refused by bucket key_rate")

    customer.weir("override set --name plan --flag PRO")
    assert [customer.failure("down", key="b")[0] for _ in range(10)] == [502] * 10


def test_sdk_fails_at_once_during_a_block(customer: Customer) -> None:
    customer.weir("block --for 3d")
    assert customer.failure(retries=2)[0] == 429
    assert customer.statuses == [429]
