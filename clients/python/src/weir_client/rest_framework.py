"""A throttle for Django REST framework, which counts a request for the user that its view has authenticated."""

from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string
from rest_framework.throttling import BaseThrottle

from ._middleware import is_preflight
from ._middleware._forms import COUNTED, VISIT, fail_if_excused, warn_of_early_count
from ._middleware._opaque import attached
from .django import WeirMiddleware

__all__ = ["WeirThrottle"]


class WeirThrottle(BaseThrottle):  # type: ignore[misc]
    """Counts by the setting WEIR. Without a "caller" there, the account is request.user.pk.

    It needs weir_client.django.WeirMiddleware, which sends the headers and refusals. That also counts failed
    authentication, which no throttle sees.

    A refusal then replaces the 401. An unknown path keeps its 404, even if its bucket needs an account.
    """

    def allow_request(self, request: Any, view: Any) -> bool:
        if visit := attached(request.META, VISIT):
            preflight = is_preflight(request.method, request.headers.get)
            return bool(visit.admit(request.method, preflight, {"account": getattr(request.user, "pk", None)}))
        if COUNTED in request.META:
            fail_if_excused(request.META)
            warn_of_early_count(request.META, "use Django's MIDDLEWARE, and WeirThrottle itself in throttle_classes")
        elif not _has_middleware():  # with it, a test has called the view directly
            raise ImproperlyConfigured('WeirThrottle needs "weir_client.django.WeirMiddleware" in MIDDLEWARE')
        return True


def _has_middleware() -> bool:
    return any(WeirMiddleware in getattr(import_string(name), "__mro__", ()) for name in settings.MIDDLEWARE)
