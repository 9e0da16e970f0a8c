"""The first example of docs/handlers.md holds as it is copied."""

from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import flask
import pytest
from harness import PATIENCE, Node
from logins import run_example
from manual import example

from weir_client import Client

PHONE = "+12025550100"
SPELLINGS = [PHONE, "+1 202 555 0100", "(202) 555-0100", "1-202-555-0100", "011 1 202 555 0100", "tel:+1-202-555-0100"]
SPELLINGS += ["+12025550100 x7", "\uff0b\uff1120255501\uff10\uff10"]


class Site:
    def __init__(self, weir):
        self.app, self.sent = flask.Flask(__name__), []
        names = {"request": flask.request, "abort": flask.abort, "is_right": lambda _, code: code == "right"}
        run_example("codes", app=self.app, weir=weir, send_sms=self.sent.append, **names)

    def post(self, path, phone=PHONE, code="wrong", ip="192.0.2.1"):
        return self.app.test_client().post(path, data={"phone": phone, "code": code}, environ_base={"REMOTE_ADDR": ip})

    def guess(self, times, **fields):
        return Counter(self.post("/check-code", **fields).status_code for _ in range(times))


@pytest.fixture
def site(binary, tmp_path, request) -> Iterator[Site]:
    """No unit returns during a test. With a parameter, the cooldown has that window instead."""
    policy = example("limits.yaml", "yaml", ["docs/handlers.md"])
    windows = {"1d": "360d", "2h": "200d", "15m": "100d", "1m": getattr(request, "param", "1d")}
    for window, longer in windows.items():
        policy = policy.replace(f"window: {window}", f"window: {longer}")
    (tmp_path / "limits.yaml").write_text(policy)
    with (
        Node(binary, policy=tmp_path / "limits.yaml") as node,
        Client(node.url, when_away="raise", timeout=PATIENCE) as weir,
    ):
        yield Site(weir)


def test_five_of_concurrent_guesses_are_checked(site):
    def guess(i):
        return site.post("/check-code", SPELLINGS[i % len(SPELLINGS)], ip=f"192.0.2.{i}").status_code

    with ThreadPoolExecutor(20) as pool:
        assert Counter(pool.map(guess, range(100))) == {403: 5, 429: 95}


def test_spellings_share_the_pause(site):
    assert [site.post("/send-code", phone).status_code for phone in SPELLINGS] == [200] + [429] * 7
    for invalid in ["no number", "12", "+49 00171 1234567"]:
        assert site.post("/send-code", invalid).status_code == 400
    assert site.sent == [PHONE]


@pytest.mark.parametrize("site", ["1ms"], indirect=True)
def test_spellings_share_the_quota(site):
    while len(site.sent) < 3:
        site.post("/send-code", SPELLINGS[len(site.sent)])
    assert {round(site.post("/send-code", phone).json["retry_after"] / 86400) for phone in SPELLINGS} == {360}
    assert site.sent == [PHONE] * 3


def test_one_network_shares_a_limit(site):
    for i in range(100):
        site.post("/send-code", f"+120255501{i:02}", ip=f"2001:db8::{i:x}")
    assert len(site.sent) == 50


def test_right_code_clears_only_the_tries(site):
    for _ in range(20):
        assert site.guess(4) == {403: 4}
        assert site.guess(1, code="right") == {200: 1}
    assert site.guess(1, phone="+12025550199") == {429: 1}
    assert site.guess(6, ip="192.0.2.2") == {403: 5, 429: 1}
