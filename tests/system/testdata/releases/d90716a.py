"""A program written for the client of release d90716a.

Its argument is the URL of a node with d90716a.yaml, whose clock stands still.
"""

import sys

import django
from django.conf import settings
from django.http import HttpResponse
from django.test import Client as DjangoClient
from django.urls import path

from weir_client import Check, Client

weir = Client([sys.argv[1]], when_away="raise", timeout=60)
urlpatterns = [path("login", lambda _: HttpResponse())]


def expect(got: object, want: object) -> None:
    assert got == want, f"got {got!r}, want {want!r}"


def use_blocks() -> None:
    login: list[Check] = [{"key": "ann", "limit": 1, "window": "1m", "block_for": ["15m", "1h"]}]
    expect(weir.check(login).allowed, True)
    expect(weir.check(login).checks[0].retry_after, 900)


def use_django() -> None:
    settings.configure(
        ALLOWED_HOSTS=["testserver"],
        ROOT_URLCONF=__name__,
        MIDDLEWARE=["weir_client.django.WeirMiddleware"],
        WEIR={"client": weir, "caller": lambda _: {"account": "1"}, "params": lambda _: {"org": "acme"}},
    )
    django.setup()
    responses = [DjangoClient().post("/login") for _ in range(3)]
    expect([response.status_code for response in responses], [200, 200, 403])
    expect(responses[2].json(), {"error": "acme is locked"})
    expect(responses[2]["Retry-After"], "108000")


with weir:
    use_blocks()
    use_django()
