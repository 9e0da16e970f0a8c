"""Mistakes in the set-up, and the call that finds them."""

import logging
import socketserver
import ssl
import subprocess
import threading
from collections.abc import Iterator
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest
from harness import PATIENCE, Connect, Fake, Node, Server, host_of, leave_out, response

import weir_client
from weir_client import AsyncClient, AwayError, Client, RequestError, asgi, wsgi

TOKEN = "0123456789abcdef" * 2
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
KEY_USAGE = "-addext keyUsage=critical,keyCertSign,cRLSign"


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A node's certificate from old.pem, a CA without keyUsage. ca.pem is that CA after the remedy."""
    if "-CAkey" not in subprocess.getoutput("openssl req -help"):
        leave_out("OpenSSL 3")
    directory = tmp_path_factory.mktemp("tls")
    for arguments in (
        f"{NEW_KEY} -subj /CN=nodes -keyout ca.key -out old.pem",
        f"{NEW_KEY} -subj /CN=one -keyout one.key -out one.pem -CA old.pem -CAkey ca.key"
        " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:false",
        f"-key ca.key -subj /CN=nodes {KEY_USAGE} -out ca.pem",
    ):
        subprocess.run(["openssl", "req", "-x509", *arguments.split()], cwd=directory, check=True, capture_output=True)
    (directory / "tokens").write_text(f"decide {TOKEN}\n")
    return directory


@pytest.fixture(scope="module")
def secure(binary: str, files: Path) -> Iterator[Node]:
    flags = f"--tls-cert={files}/one.pem", f"--tls-key={files}/one.key", f"--tokens-file={files}/tokens"
    with Node(binary, *flags) as node:
        node.url = f"https://{node.host}"
        yield node


def trusting(ca: Path) -> ssl.SSLContext:
    return ssl.create_default_context(cafile=ca)


def errors(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [record.message for record in caplog.records if record.levelno == logging.ERROR]


def test_verify_accepts_a_good_set_up(connect: Connect, secure: Node, files: Path) -> None:
    for _ in range(2):  # the probe's limit is 1
        assert connect(secure.url, tls=trusting(files / "ca.pem"), token=TOKEN).verify() is None


def test_verify_only_peeks(connect: Connect, fake: Fake) -> None:
    connect([fake.url] * 2).verify()
    assert [request["action"] for call in fake.calls for request in call] == ["peek", "peek"]


def test_ca_without_key_usage_gets_a_remedy(connect: Connect, secure: Node, files: Path, caplog: Any) -> None:
    tls = trusting(files / "old.pem")
    weir = connect(secure.url, tls=tls, token=TOKEN, when_away="open", on_away=lambda _: None)
    assert weir.decide({}).away
    [line] = errors(caplog)
    assert line.startswith(f"cannot use the weir node {secure.url}: ") and KEY_USAGE in line
    with pytest.raises(weir_client.SetupError, match=KEY_USAGE):
        weir.verify()
    tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
    weir.verify()


@pytest.mark.parametrize(
    ("mistake", "words"),
    [
        ("unknown CA", "tls or ca_file needs its CA"),
        ("token", "rejected the token: .*role decide"),
        ("https to http", "use http://"),
        ("http to https", "https://"),
        ("admin port", "address of weir's API"),
    ],
)
def test_mistake_is_logged_as_an_error_and_fails_verify(
    connect: Connect, node: Node, secure: Node, files: Path, caplog: Any, mistake: str, words: str
) -> None:
    url = {
        "https to http": f"https://{node.host}",
        "http to https": f"http://{secure.host}",
        "admin port": f"http://{node.addresses['admin']}",
    }.get(mistake, secure.url)
    weir = connect(url, tls=trusting(files / "ca.pem") if mistake == "token" else None)
    with pytest.raises((AwayError, RequestError)):
        weir.decide({})
    assert len(errors(caplog)) == 1
    with pytest.raises(weir_client.SetupError, match=f"^{url}: .*({words})"):
        weir.verify()


def test_mistake_at_one_node_is_logged_although_another_answers(connect: Connect, fake: Fake, caplog: Any) -> None:
    with Fake() as other:
        other.reply = lambda _: response("<html>", 200, "text/html")
        weir = connect([fake.url, other.url])
        allowed = [weir.decide({}).allowed for _ in range(2)]
        other.shutdown()
    assert allowed == [True, True]
    assert errors(caplog) == [
        f"cannot use the weir node {other.url}: the answer is not weir's; "
        "use the address of weir's API, with https:// if the node has a --tls-cert"
    ]


def test_old_node_gets_a_remedy(connect: Connect, fake: Fake, caplog: Any) -> None:
    problem = {"status": 400, "detail": "unknown member", "field": "hold"}
    fake.reply, weir = lambda _: response(problem, 400, "application/problem+json"), connect(fake.url)
    with pytest.raises(RequestError):
        weir.decide({})
    assert ["upgrade the nodes" in line for line in errors(caplog)] == [True]
    with pytest.raises(weir_client.SetupError) as caught:
        weir.verify()
    assert str(caught.value) == (
        f"{fake.url}: the node is older than this client (hold: unknown member); upgrade the nodes first"
    )


def test_outage_is_no_mistake(connect: Connect, node: Node, dead: str, caplog: Any) -> None:
    with pytest.raises(AwayError, match=f"^http://{dead}: [^\n]*$"):
        connect([node.url, f"http://{dead}"], when_away="open").verify()
    assert connect(f"http://{dead}", when_away="open").decide({}).away
    assert errors(caplog) == []


def test_verify_takes_a_proxy_without_nodes_for_an_outage(connect: Connect) -> None:
    with socketserver.TCPServer(("127.0.0.1", 0), socketserver.BaseRequestHandler) as proxy:  # it hangs up at once
        threading.Thread(target=proxy.serve_forever, args=(0.002,)).start()
        try:
            with pytest.raises(AwayError):
                connect(f"http://{host_of(proxy.socket)}").verify()
        finally:
            proxy.shutdown()


def test_invalid_options_of_middleware_fail_at_the_start() -> None:
    async def revoke(*_: object) -> None: ...

    app: Any = object()
    with pytest.raises(TypeError, match=r"^revoke_session: must not be async"):
        wsgi.WeirMiddleware(app, Client("http://host", when_away="open"), revoke_session=revoke)
    with pytest.raises(TypeError, match=r"^caller: must be a function"):
        asgi.WeirMiddleware(app, AsyncClient("http://host", when_away="open"), caller=app)
    with pytest.raises(ValueError, match=r"^renew_after_disconnect: "):
        asgi.WeirMiddleware(app, AsyncClient("http://host", when_away="open"), renew_after_disconnect=-1)


def test_other_event_loops_are_named_as_the_cause() -> None:
    with pytest.raises(RuntimeError, match="needs a loop of asyncio"):
        AsyncClient("http://host", when_away="open").decide({}).send(None)


def test_gevent_with_preload_uses_tls(secure: Node, files: Path) -> None:
    command = "gunicorn -k gevent --preload --no-control-socket --bind fd://{fd} workers:for_gevent()"
    with Server(command, files / "log", HOSTS=secure.host, CA=str(files / "ca.pem"), TOKEN=TOKEN) as server:
        statuses = []
        for _ in range(3):
            connection = HTTPConnection(server.host, timeout=PATIENCE)
            connection.request("POST", "/login")
            statuses.append(connection.getresponse().status)
            connection.close()
    assert statuses == [404, 404, 429]
