"""Like test_accounts, for Django REST framework behind a proxy. Django has one set of settings in a process."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest
from harness import HERE, PATIENCE, Node, Server

WARNING = "succeed but count by address"


@contextmanager
def site(binary: str, tmp_path: Path, caller: str, policy: str = "logins.yaml") -> Iterator[Server]:
    command = f"gunicorn --bind fd://{{fd}} drf_site:application('{caller}')"
    with Node(binary, policy=HERE / policy) as node, Server(command, tmp_path / "log", NODE=node.url) as server:
        yield server


def get(server: Server, path: str, user: str, ip: str = "192.0.2.1") -> httpx.Response:
    headers = {"Authorization": user, "X-Forwarded-For": f"forged, {ip}"}
    return httpx.get(f"http://{server.host}{path}", headers=headers, timeout=PATIENCE, verify=False)


def statuses(server: Server, path: str, users: Iterable[str] = "abcd") -> list[int]:
    return [get(server, path, user).status_code for user in users]


def test_without_a_caller(binary: str, tmp_path: Path) -> None:
    with site(binary, tmp_path, "none") as server:
        assert statuses(server, "/admin", "abcdaa") == [403] * 5 + [429]
        assert ["X-Left" in get(server, path, "e").headers for path in ("/page", "/refused")] == [True, False]
        assert WARNING not in server.log()
        assert statuses(server, "/unthrottled") == [200, 200, 429, 429]
        assert server.log().count("each view's own throttle_classes") == 1


@pytest.mark.repetition
def test_caller_without_account_gets_the_warning(binary: str, tmp_path: Path) -> None:
    with site(binary, tmp_path, "ip") as server:
        assert statuses(server, "/page") == [200, 200, 429, 429]
        assert server.log().count(WARNING) == 1


@pytest.mark.repetition
def test_token_without_a_user_counts(binary: str, tmp_path: Path) -> None:
    with site(binary, tmp_path, "page") as server:
        assert statuses(server, "/page", ["machine"] * 3) == [200, 200, 429]
        assert statuses(server, "/page") == [200] * 4


@pytest.mark.repetition
def test_failed_logins_keep_their_addresses(binary: str, tmp_path: Path) -> None:
    with site(binary, tmp_path, "raises") as server:
        answers = [get(server, "/unthrottled", "guess", f"192.0.2.{host}").status_code for host in "123411"]
        assert answers == [401] * 5 + [429]


@pytest.mark.repetition
def test_only_served_routes_need_to_be_in_the_policy(binary: str, tmp_path: Path) -> None:
    with site(binary, tmp_path, "none", "../../../policy/file/default.yaml") as server:
        assert [get(server, path, "a").status_code for path in ("/favicon.ico", "/page")] == [404, 500]


@pytest.mark.repetition
def test_rewritten_path_does_not_pass_the_throttle_uncounted(binary: str, tmp_path: Path) -> None:
    policy = tmp_path / "policy.yaml"
    policy.write_text(
        '{version: 1, buckets: {member: {limit: 2, window: 1h, key: [account]}}, routes: {"*": [member]}}'
    )
    with site(binary, tmp_path, "none", str(policy)) as server:
        assert [get(server, path, "a").status_code for path in ("/page", "/nothing", "/Page")] == [200, 404, 500]


def test_advice_for_a_cached_view_works(binary: str, tmp_path: Path) -> None:
    with site(binary, tmp_path, "none") as server:
        assert statuses(server, "/cached-inside", "efgh" * 3) == [200] * 8 + [429] * 4
        assert WARNING not in server.log()
        assert statuses(server, "/cached", "abcd" * 2) == [200] * 6 + [429] * 2  # each user has its own entry
        assert server.log().count("method_decorator") == 1
        assert get(server, "/cached", "a").headers["Cache-Control"] == "no-store"


def test_advice_for_django_ninja_works(binary: str, tmp_path: Path) -> None:
    tokens = [f"Bearer {user}" for user in "abcd"]
    with site(binary, tmp_path, "none") as server:
        assert statuses(server, "/ninja/page", tokens) == [200, 200, 429, 429]
        assert server.log().count('"caller" must verify the token itself') == 1
    with site(binary, tmp_path, "ninja") as server:
        assert statuses(server, "/ninja/page", tokens * 3) == [200] * 8 + [429] * 4
        assert statuses(server, "/ninja/page", ["Bearer wrong"] * 3) == [401, 401, 429]


def test_late_method_override_gets_one_warning(binary: str, tmp_path: Path) -> None:
    with site(binary, tmp_path, "none") as server:
        assert statuses(server, "/page?_method=DELETE", "a") == [405]  # the throttle sees the new method
        assert "method has changed" not in server.log()
        assert statuses(server, "/unthrottled?_method=DELETE", "aa") == [405, 405]
        assert server.log().count("method has changed") == 1
