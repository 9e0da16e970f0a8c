"""The application of test_accounts_drf. The header Authorization is the user's key."""

from types import SimpleNamespace
from typing import Any

from logins import client, run_example

from weir_client import Decision

urlpatterns: list[Any] = []
behind_one_proxy = run_example("behind-one-proxy")["behind_one_proxy"]


class Authentication:
    def authenticate(self, request: Any) -> Any:
        token = request.headers["Authorization"]
        return None if token == "machine" else SimpleNamespace(pk=token, is_staff=False), token


def reject(_: Any) -> None:
    from rest_framework.exceptions import AuthenticationFailed

    raise AuthenticationFailed


def ignore_case(get_response: Any) -> Any:
    def middleware(request: Any) -> Any:
        request.path_info = request.path_info.lower()
        return get_response(request)

    return middleware


def override_method(get_response: Any) -> Any:
    def middleware(request: Any) -> Any:
        request.method = request.GET.get("_method", request.method)
        return get_response(request)

    return middleware


def ninja_api() -> tuple[Any, Any]:
    """Return the URLs of an API with tokens, and the README's caller for it."""
    from ninja import NinjaAPI
    from ninja.security import HttpBearer

    class TokenAuth(HttpBearer):
        def authenticate(self, request: Any, token: str) -> Any:
            return None if token == "wrong" else SimpleNamespace(pk=token)

    api = NinjaAPI(auth=TokenAuth())
    api.get("/page")(lambda request: "")
    return api.urls, run_example("ninja", TokenAuth=TokenAuth)["token_owner"]


def application(caller: str) -> Any:
    from django.conf import settings
    from django.core.wsgi import get_wsgi_application
    from django.http import HttpResponse
    from django.urls import path

    page = run_example("django", MIDDLEWARE=[f"{__name__}.behind_one_proxy"])
    callers = {"none": None, "page": page["WEIR"]["caller"], "ip": lambda _: {"ip": "192.0.2.99"}, "raises": reject}
    callers["ninja"] = lambda request: token_owner(request)
    framework = {"DEFAULT_AUTHENTICATION_CLASSES": [f"{__name__}.Authentication"]}
    run_example("throttle", REST_FRAMEWORK=framework)
    settings.configure(
        ROOT_URLCONF=__name__,
        ALLOWED_HOSTS=["*"],
        SECRET_KEY="only for tests",
        MIDDLEWARE=[*page["MIDDLEWARE"], f"{__name__}.ignore_case", f"{__name__}.override_method"],
        REST_FRAMEWORK=framework,
        WEIR={"client": client(), "caller": callers[caller]},
    )
    app = get_wsgi_application()
    from django.utils.decorators import method_decorator
    from django.views.decorators.cache import cache_page
    from rest_framework.decorators import api_view
    from rest_framework.permissions import IsAdminUser

    from weir_client.django import refuse

    view = api_view()(lambda _: HttpResponse()).cls
    urlpatterns.append(path("page", view.as_view()))
    urlpatterns.append(path("admin", view.as_view(permission_classes=[IsAdminUser])))
    urlpatterns.append(path("unthrottled", view.as_view(throttle_classes=[])))
    urlpatterns.append(path("refused", api_view()(lambda http: refuse(http, Decision(allowed=False, status=400)))))
    urlpatterns.append(path("cached", cache_page(3600)(view.as_view())))
    inside = method_decorator(cache_page(3600), name="get")(type("Cached", (view,), {}))
    urlpatterns.append(path("cached-inside", inside.as_view()))
    ninja_urls, token_owner = ninja_api()
    urlpatterns.append(path("ninja/", ninja_urls))
    return app
