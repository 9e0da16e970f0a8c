"""The URLconf, views and middleware of test_routers."""

import io
from collections.abc import AsyncIterator, Callable
from types import SimpleNamespace
from typing import Any

from django.conf.urls.i18n import i18n_patterns
from django.http import FileResponse, HttpResponse, StreamingHttpResponse
from django.urls import include, path
from django.utils import translation
from django.utils.functional import SimpleLazyObject, lazy
from rest_framework import decorators, response, routers, viewsets
from rest_framework import urlpatterns as suffixes

from weir_client.rest_framework import WeirThrottle


def ok(request: Any, **_: object) -> Any:
    return HttpResponse("ok")


@decorators.api_view()  # type: ignore[untyped-decorator]
def api(request: Any, **_: object) -> Any:
    return response.Response("ok")


class Things(viewsets.ViewSet):  # type: ignore[misc]
    def retrieve(self, request: Any, **_: object) -> Any:
        return response.Response("ok")


async def chunks() -> AsyncIterator[bytes]:
    yield b"a"
    yield b"b"


def work(request: Any, kind: str) -> Any:
    match kind:
        case "stream":
            return StreamingHttpResponse([b"a", b"b"])
        case "async":
            return StreamingHttpResponse(chunks())
        case "broken-stream":
            return StreamingHttpResponse({"a": b"a"}[name] for name in "ab")
        case "download":
            return FileResponse(io.BytesIO(b"ab"), headers={"ETag": '"ab"'})
        case "broken":
            raise KeyError(kind)
    return HttpResponse("ok")


def in_german(request: Any) -> Any:
    translation.activate("de")
    return HttpResponse("ok")


def with_token(request: Any) -> Any:
    request.auth = "token"  # as Django Ninja does
    request.user = SimpleLazyObject(lambda: request.session.get("user"))  # as AuthenticationMiddleware does
    return HttpResponse("ok")


def account_route() -> str:
    """Stands for gettext, which would need a compiled catalog."""
    return "konto/<int:id>/passwort/" if translation.get_language() == "de" else "account/<int:id>/password/"


def authenticate(get_response: Callable[[Any], Any]) -> Callable[[Any], Any]:
    def middleware(request: Any) -> Any:
        request.user = SimpleNamespace(pk=request.headers.get("X-User"))
        return get_response(request)

    return middleware


def caller(request: Any) -> Any:
    return {"account": request.user.pk}


router = routers.DefaultRouter()
router.register("things", Things, basename="things")

urlpatterns = [
    *suffixes.format_suffix_patterns([path("items/<int:id>/", api), path("export/", api)]),
    path("files/<name>", ok),
    path("german", decorators.api_view()(decorators.throttle_classes([WeirThrottle])(in_german))),
    path("token", with_token),
    path("work/<kind>", work),
    path("", include(router.urls)),
    *i18n_patterns(path("login/", ok), path("signup/", ok), path(lazy(account_route, str)(), ok)),
]
