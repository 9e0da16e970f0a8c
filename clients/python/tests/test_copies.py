"""Applications copy and log what the server tells them about a request, although the middleware adds to that."""

import copy
import json
import pickle
from typing import Any

import orjson
import pytest
import test_handlers
from django.conf import settings
from django.core.handlers.asgi import ASGIHandler
from test_handlers import Site, every_form

from weir_client import permit_of

site = test_handlers.site
pytestmark = test_handlers.pytestmark


def variables_of(request: Any, form: str) -> Any:
    if form in ("wsgi", "flask"):
        return request.environ
    return request.META if form.startswith("django") else request.scope


def assert_is_plain(variables: dict[str, Any]) -> None:
    assert copy.deepcopy(variables) == variables
    assert json.loads(json.dumps(variables)) == orjson.loads(orjson.dumps(variables)) == variables
    assert pickle.loads(pickle.dumps(variables)) == variables
    assert b"weir_client" not in pickle.dumps(variables)  # a worker may lack the package


@every_form
def test_what_the_middleware_adds_can_be_serialised(site: Site, form: str) -> None:
    added = {}

    def handler(request: Any) -> Any:
        added.update({key: value for key, value in variables_of(request, form).items() if key.startswith("weir.")})
        return []

    site.get(form, handler)
    assert "weir.permits" in added
    assert_is_plain(added)


@pytest.mark.parametrize("has_throttle", [False, True])
def test_djangos_meta_under_asgi_can_be_serialised(site: Site, has_throttle: bool, monkeypatch: Any) -> None:
    seen = []
    monkeypatch.setattr("weir_client.django.has_throttle", lambda _: has_throttle)
    site.get("django under asgi", lambda request: seen.append(request.META) or [])
    assert_is_plain(seen[0])


@pytest.mark.parametrize("form", ["django under asgi", "around django"])
@pytest.mark.parametrize("duplicate", [dict, copy.deepcopy])
def test_copy_has_the_permit(site: Site, form: str, duplicate: Any) -> None:
    copies = []

    def handler(request: Any) -> Any:
        copies.append(duplicate(variables_of(request, form)))
        return [str(permit_of(each).refund("logins")) for each in (copies[0], request)]

    assert site.get(form, handler) == ["logins", "pages", "True", "False"]
    assert len(permit_of(copies[0]).decision.refundable) == 3  # also after the request


def test_restored_scope_has_no_permit_but_can_get_one(site: Site, monkeypatch: Any) -> None:
    serve = ASGIHandler.__call__
    monkeypatch.setattr(
        ASGIHandler, "__call__", lambda app, scope, *rest: serve(app, pickle.loads(pickle.dumps(scope)), *rest)
    )
    settings.MIDDLEWARE = ["weir_client.django.WeirMiddleware"]
    events = site.get("around django", lambda request: [str(permit_of(request).refund("logins"))])
    assert events == ["logins", "pages", "pages", "True"]
