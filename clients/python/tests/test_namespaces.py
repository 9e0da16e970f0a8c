"""An address that ends in /ns/NAME chooses a namespace. tests/gateways has the tests of whole clusters."""

import asyncio
from pathlib import Path
from typing import Any

import pytest
from harness import PATIENCE, Connect, Fake, Node, response
from limits.storage import storage_from_string

import weir_client.limits  # noqa: F401
from weir_client import AsyncClient, AwayError, Client, RequestError, SetupError


def answer_with(fake: Fake, status: int, field: str) -> str:
    """Returns the address of the namespace shop at a node that rejects every call."""
    problem = {"status": status, "detail": "the cause", "field": field}
    fake.reply = lambda _: response(problem, status, "application/problem+json")
    return f"{fake.url}/ns/shop"


@pytest.mark.parametrize("nodes", ["http://a,http://b/ns/shop", "http://a/ns/blog,http://b/ns/shop"])
def test_refuses_addresses_of_different_namespaces(nodes: str) -> None:
    with pytest.raises(ValueError, match="different namespaces"):
        Client(nodes, when_away="open")


@pytest.mark.parametrize("nodes", ["http://a/ns/shop,http://b/ns/shop/", "http://front/a,http://front/b"])
def test_accepts_other_differences_of_paths(nodes: str) -> None:
    Client(nodes, when_away="open").close()


@pytest.mark.parametrize(
    ("status", "field", "kind", "words"),
    [
        (400, "namespace", SetupError, "the cause; end each address in nodes with /ns/NAME"),
        (404, "", SetupError, "use the address of weir's API, followed only by /ns/shop$"),
        (503, "namespace", AwayError, "/ns/shop: the cause$"),
    ],
)
def test_verify_names_the_remedy(connect: Connect, fake: Fake, status: int, field: str, kind: Any, words: str) -> None:
    with pytest.raises(kind, match=words):
        connect(answer_with(fake, status, field)).verify()


def test_wrong_namespace_fails_a_batch_in_one_call(fake: Fake, caplog: Any) -> None:
    async def ask() -> list[Any]:
        async with AsyncClient(answer_with(fake, 400, "namespace"), when_away="open", timeout=PATIENCE) as weir:
            return await asyncio.gather(*(weir.decide({"route": "GET /"}) for _ in range(3)), return_exceptions=True)

    assert [type(result) for result in asyncio.run(ask())] == [RequestError] * 3
    assert [len(call) for call in fake.calls] == [3]
    assert ["end each address in nodes with /ns/NAME" in line for line in caplog.messages] == [True]


def test_storage_counts_in_the_namespace_of_its_uri(binary: str, dead: str, tmp_path: Path) -> None:
    for name in ("default", "shop", "blog"):
        (tmp_path / f"{name}.yaml").write_text("version: 1\nroutes: {'*': []}\n")
    with Node(binary, policy=tmp_path) as node:

        def storage(path: str, scheme: str = "weir") -> Any:
            return storage_from_string(f"{scheme}://{dead},{node.host}{path}?timeout={PATIENCE}")

        paths = ["/ns/shop", "/ns/shop/", "/ns/blog", "", "/", "/ns/shop"]
        assert [storage(path).incr("ann", 86400) for path in paths] == [1, 2, 1, 1, 2, 3]
        assert asyncio.run(storage("/ns/blog", "async+weir").incr("ann", 86400)) == 2
        with pytest.raises(RequestError):
            storage("/ns/shpo").incr("ann", 86400)
