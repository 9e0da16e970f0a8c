"""Middleware for Django's MIDDLEWARE. It serves under WSGI and ASGI, and limits django.test.Client, too.

Instead of using this class, you can wrap `application` in `wsgi.py` or `asgi.py`, which reads paths in the same way.
Such a wrapper does not see `request.user`, `request.urlconf` or the requests of `django.test.Client`. Use either a
wrapper or the class, because with both each request counts twice. For CORS, give a WSGI wrapper
`cors=wsgi.django_cors()`, and put an ASGI wrapper inside Starlette's `CORSMiddleware`.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextvars import ContextVar
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured, PermissionDenied
from django.core.signals import request_finished
from django.http import HttpResponse
from django.utils.functional import empty
from django.utils.module_loading import import_string

from ._client import Client
from ._middleware import REFUSED, further_headers, is_preflight, refusal
from ._middleware._completion import Completion, split
from ._middleware._django_asgi import respond_with_grace
from ._middleware._forms import COUNTED, PERMITS, VISIT, has_throttle, warn_if_counted
from ._middleware._gate import Gate
from ._middleware._opaque import attach, attached
from ._middleware._rejection import rejection
from ._middleware._routers import django_lacks_route, django_target
from ._middleware._target import Target
from ._middleware._visit import Visit
from ._middleware._wsgi_outcome import Body, Outcome
from ._permit import Permit, ReleaseOnError, any_refunded
from ._types import Decision

__all__ = ["WeirMiddleware", "refuse"]

_PARTS = ("caller", "params", "costs", "details")
_OPTIONS = ("client", *_PARTS, "revoke_session", "on_notice", "max_waiting")
_PROXY_REMEDY = 'set request.META["REMOTE_ADDR"] in your first middleware'
_REMEDY = (
    'let "caller" return the account, also beside an ip; with Django REST framework, '
    "list WeirThrottle in DEFAULT_THROTTLE_CLASSES and in each view's own throttle_classes; "
    'with Django Ninja or other authentication in the view, "caller" must verify the token itself'
)
_REMEDY_FOR_CACHE = (
    "something answers before WeirThrottle runs: move cache_page onto the view's get or list with method_decorator, "
    'or let "caller" verify the token itself'
)


class WeirMiddleware:
    """Limits every request by the policy's route for its method and path, as the URLconf reads that path.

    The setting WEIR is a dict with a weir_client.Client as "client", and optionally the functions caller, params,
    costs, details, revoke_session and on_notice of wsgi.WeirMiddleware. Here they get the HttpRequest. Each value
    may be a dotted path. "max_waiting" lets requests wait for a slot. Each occupies a thread, also under ASGI.

    /de/login/ counts as /login/, and /items/7.json as /items/7. FORCE_SCRIPT_NAME is no part of the path. Under
    ASGI, the view of a refundable request gets up to a minute to answer after its visitor has left.
    """

    def __init__(self, get_response: Callable[[Any], Any]) -> None:
        options = _options()
        parts = {name: options[name] for name in _PARTS}
        self._gate = Gate(
            options["client"],
            parts,
            options["revoke_session"],
            options["on_notice"],
            _REMEDY,
            _PROXY_REMEDY,
            options["max_waiting"],
        )
        self._get_response = get_response

    def __call__(self, http: Any) -> Any:
        warn_if_counted(getattr(http, "scope", http.META))
        outcome = self._gate.outcome(
            http.META, lambda: django_lacks_route(http.path_info, getattr(http, "urlconf", None))
        )
        if hasattr(http, "scope"):
            outcome.outer += attached(http.scope, PERMITS, ())
        try:
            response = self._serve(http, outcome)
        except BaseException as error:
            if isinstance(error, PermissionDenied):
                outcome.settle(403)
            outcome.fail(error)
            raise
        outcome.has_user = _account_of_view(http) is not None
        if outcome.permit._refunds:
            _end_with(response, http, outcome)
        else:
            outcome.settle(response.status_code)
        return response

    def _serve(self, http: Any, outcome: Outcome) -> Any:
        path = http.path_info.encode(errors="surrogatepass")
        target = django_target(path, getattr(http, "urlconf", None), getattr(http, "LANGUAGE_CODE", None))
        if has_throttle(http):
            return self._run_with_throttle(http, target, outcome)
        http.META[COUNTED] = True
        try:
            request, is_deferred = self._gate.describe(http, http.method, target, http.META)
        except Exception as error:
            return self._reject(http, target, outcome, error)
        if is_deferred:
            response = self._get_response(http)
            if response.status_code != 404:  # earlier middleware turns that into the redirect
                self._gate.settle(http, request, outcome, response.status_code)
            return response

        method = http.method  # the view may change it
        preflight = method == "OPTIONS" and is_preflight(method, http.headers.get)  # headers is built lazily
        decision = self._gate.decide(http, request, outcome, preflight, precedes_work=True)
        if not decision:
            return _refusal(decision, http.method)

        with ReleaseOnError(outcome.permit):
            outcome.permit._admit(request)
            response = self._respond(http, outcome) if decision.refundable else self._get_response(http)
            if http.method != method:
                outcome.note_override(http.method)
            return _finish(response, http, decision, outcome.permit)

    def _respond(self, http: Any, outcome: Outcome) -> Any:
        """Run the view of a request that may need a refund."""
        is_asgi = hasattr(http, "scope")
        return respond_with_grace(self._get_response, http, outcome) if is_asgi else self._get_response(http)

    def _run_with_throttle(self, http: Any, target: Target, outcome: Outcome) -> Any:
        visit = Visit(self._gate, http, outcome, lambda: target)
        attach(http.META, VISIT, visit)
        with ReleaseOnError(outcome.permit):
            response = self._respond(http, outcome)
            if not visit.is_counted:
                outcome.remedy = _REMEDY_FOR_CACHE
            decision = visit.conclude(http.method, response.status_code, {"account": _account_of_view(http)})
            if not decision:
                outcome.permit._release()
                return _refusal(decision, http.method)
            return _finish(response, http, decision, outcome.permit)

    def _reject(self, http: Any, target: Target, outcome: Outcome, error: Exception) -> Any:
        """Count and answer a request for which an option has raised a response. Raise other errors again."""
        response = rejection(error)
        if response is None and not isinstance(error, PermissionDenied):
            raise error
        decision = self._gate.count_rejected(http, http.method, target, outcome, 401, ask_caller=False)
        if not decision:
            return _refusal(decision, http.method)
        if response is None:
            raise error  # Django has a page for it
        return _refusal(response, http.method)


def refuse(request: Any, decision: Decision) -> Any:
    """Return the response for a handler's refusal, as by Client.allowance. It gets no headers of the route's limit."""
    request.META[REFUSED] = True
    getattr(request, "scope", {})[REFUSED] = True  # for an ASGI wrapper
    return _refusal(decision, request.method)


def _account_of_view(http: Any) -> Any:
    """Return the user's key if Django REST framework has authenticated the request. It then sets auth, too."""
    if not hasattr(http, "auth"):
        return None
    user = getattr(http, "user", None)
    if getattr(user, "_wrapped", None) is empty:  # Django Ninja sets auth as well; loading would touch the session
        return None
    return getattr(user, "pk", None)


def _refusal(decision: Decision, method: str) -> Any:
    headers, body = refusal(decision, method)
    return HttpResponse(body, status=decision.status, headers=dict(headers))


def _finish(response: Any, http: Any, decision: Decision, permit: Permit) -> Any:
    """Give a response the decision's headers. Release the slots, unless it is a stream."""
    present = {name.lower() for name in response.headers}
    for name, value in further_headers(decision, response.status_code, present, http.META):
        response[name] = value
    if decision.hold and response.streaming:
        _hold_while_streaming(http.method, response, permit)
        _release_on_close(http, permit)
    else:
        permit._release()
    return response


def _end_with(response: Any, http: Any, outcome: Outcome) -> None:
    """End a refundable request's permit now, or else with the stream, whose code may still fail or refund."""
    outcome.unsent = response.status_code
    if not response.streaming or getattr(response, "file_to_stream", None):
        outcome.end()
        return
    if hasattr(http, "scope") or response.is_async:
        outcome.commit()  # ASGI sends the status before it asks for a chunk
    watch = _watch_async if response.is_async else Body
    response.streaming_content = watch(response.streaming_content, outcome)


async def _watch_async(chunks: AsyncIterator[bytes], outcome: Outcome) -> AsyncIterator[bytes]:
    try:
        async for chunk in chunks:
            await any_refunded(outcome.permit._calls)
            yield chunk
    finally:
        await asyncio.to_thread(outcome.end)


def _options() -> dict[str, Any]:
    given = getattr(settings, "WEIR", {})
    if unknown := given.keys() - _OPTIONS:
        raise ImproperlyConfigured(f"WEIR: unknown option {min(unknown)!r}; the options are {', '.join(_OPTIONS)}")
    options = dict.fromkeys(_OPTIONS)
    options |= {name: import_string(value) if isinstance(value, str) else value for name, value in given.items()}
    if not isinstance(options["client"], Client):
        raise ImproperlyConfigured('WEIR: "client" must be a weir_client.Client, also under ASGI')
    return options


def _hold_while_streaming(method: str, response: Any, permit: Permit) -> None:
    """Let the response's content release the slots, unless no server would send it."""
    completion = Completion(method, response.status_code, response.items())
    if completion.is_completed_by(b""):
        permit._release()
        return
    kind = _AsyncStream if response.is_async else _SyncStream
    response.streaming_content = kind(response.streaming_content, completion, permit._release)


def _release_on_close(http: Any, permit: Permit) -> None:
    """Outer middleware may drop a stream unclosed, as for a 304. Django closes the request with its final response."""
    close_request = http.close

    def close() -> None:
        vars(http).pop("close", None)  # breaks the reference cycle
        _closed.set((*_closed.get(), permit))  # middleware may close the request while the stream still runs
        close_request()

    http.close = close


_closed: ContextVar[tuple[Permit, ...]] = ContextVar("weir_client.django.closed", default=())


def _release_closed(**_: object) -> None:
    if permits := _closed.get():
        _closed.set(())
        for permit in permits:
            permit._release()


request_finished.connect(_release_closed)


class _Stream:
    """Content that releases the slots before its last byte, or else when Django closes the response."""

    def __init__(self, chunks: Any, completion: Completion, release: Callable[[], None]) -> None:
        self._chunks = chunks
        self._completion = completion
        self.close = release


class _SyncStream(_Stream):
    def __iter__(self) -> Iterator[bytes]:
        try:
            for chunk in self._chunks:
                if self._completion.is_completed_by(chunk):
                    most, chunk = split(chunk)
                    if most:
                        yield most
                    self.close()
                yield chunk
        except Exception:  # under ASGI, Django does not close such a response
            self.close()
            raise
        self.close()


class _AsyncStream(_Stream):
    async def __aiter__(self) -> AsyncIterator[bytes]:
        try:
            async for chunk in self._chunks:
                if self._completion.is_completed_by(chunk):
                    most, chunk = split(chunk)
                    if most:
                        yield most
                    await asyncio.to_thread(self.close)
                yield chunk
        finally:  # Django does not close a response whose client has left
            await asyncio.to_thread(self.close)
