"""The field peek must not become a take, whether nodes answer or not."""

import re
from typing import Any

import pytest
from harness import Connect, Fake, response

from weir_client import Client, Fallback, wsgi

ERROR = re.escape('peek: no such field; set action to "peek", or leave this field out for a take')
TAKE = {"route": "GET /", "caller": {"account": "ann"}}


@pytest.mark.parametrize("peek", [True, False])
def test_spends_nothing_at_a_node_or_in_the_fallback_limit(connect: Connect, fake: Fake, peek: bool) -> None:
    fake.reply = lambda _: response({}, 503)
    weir = connect(fake.url, when_away="open", fallback=Fallback(limit=1, window=3600))
    request = {**TAKE, "peek": peek}
    with pytest.raises(ValueError, match=ERROR):
        weir.decide(request)
    with pytest.raises(ValueError, match=ERROR):
        weir.decide_all([TAKE, request])
    with pytest.raises(ValueError, match=ERROR):
        weir.reserve(request, 1)
    assert fake.calls == []
    assert [weir.decide(TAKE).allowed for _ in range(2)] == [True, False]


@pytest.mark.parametrize("peek", [True, False])
def test_fails_in_permits_and_the_middleware(fake: Fake, peek: bool) -> None:
    details: Any = {"peek": peek}
    with Client(fake.url, when_away="open") as weir:
        with pytest.raises(ValueError, match=ERROR), weir.acquire({**TAKE, **details}):
            pytest.fail("the work has run")
        app = wsgi.WeirMiddleware(lambda *_: pytest.fail("the handler has run"), weir, details=lambda _: details)
        with pytest.raises(ValueError, match=ERROR):
            list(app({"REQUEST_METHOD": "GET", "PATH_INFO": "/", "REMOTE_ADDR": "192.0.2.1"}, lambda *_: None))
    assert fake.calls == []
