"""The manual's two functions for caller, on a site with a cache."""

from types import SimpleNamespace
from typing import Any

import django
import pytest
from django import test
from django.conf import settings
from django.http import HttpResponse
from django.urls import path
from django.utils.functional import SimpleLazyObject
from harness import PATIENCE, Fake
from manual import example

renderings: list[object] = []


def page(request: Any, name: str) -> Any:
    renderings.append(request)
    return HttpResponse("ok")


def authenticate(get_response: Any) -> Any:
    """Reads the session only when the user is needed, as AuthenticationMiddleware does, but needs no database."""

    def middleware(request: Any) -> Any:
        request.user = SimpleLazyObject(lambda: SimpleNamespace(pk=request.session.get("user")))
        return get_response(request)

    return middleware


urlpatterns = [path("<name>", page)]


@pytest.mark.parametrize(("examples", "want"), [(["django"], 20), (["django", "django-cache"], 1)])
def test_renderings_for_anonymous_visitors(fake: Fake, key: str, examples: list[str], want: int) -> None:
    if not settings.configured:
        settings.configure(LOGGING_CONFIG=None)
    django.setup()
    outer = ["django.middleware.cache.UpdateCacheMiddleware", "django.contrib.sessions.middleware.SessionMiddleware"]
    names: dict[str, Any] = {"MIDDLEWARE": [*outer, f"{__name__}.authenticate"]}
    code = "".join(map(example, examples)).replace("http://127.0.0.1:8080", fake.url)
    exec(code.replace("when_away", f"timeout={PATIENCE}, when_away"), names)
    renderings.clear()
    with test.override_settings(
        ROOT_URLCONF=__name__,
        ALLOWED_HOSTS=["*"],
        SESSION_ENGINE="django.contrib.sessions.backends.cache",
        MIDDLEWARE=[*names["MIDDLEWARE"], "django.middleware.cache.FetchFromCacheMiddleware"],
        WEIR=names["WEIR"],
    ):
        for visitor in range(20):
            assert test.Client().get(f"/{key}", headers={"Cookie": f"analytics={visitor}"}).status_code == 200
        assert len(renderings) == want

        ann = test.Client()
        session = ann.session
        session["user"] = "ann"
        session.save()
        ann.get("/account")
    assert fake.calls[-1][0]["caller"]["account"] == "ann"
