"""Middleware for FastAPI, Starlette and other ASGI applications."""

import asyncio
import functools
import inspect
from collections.abc import Awaitable, Callable, Iterable, Mapping, MutableMapping
from typing import Any, TypeVar

from ._asgi_slots import Slots
from ._async_client import AsyncClient
from ._errors import RequestError
from ._middleware import Params, check_functions, describe, further_headers, is_preflight, recover, refusal
from ._routers import asgi_target
from ._target import REDIRECTS, Choice, was_served
from ._types import Caller, Decision, Details, Request
from ._upgrade import Feature

__all__ = ["WeirMiddleware"]

_T = TypeVar("_T")
_Scope = MutableMapping[str, Any]
_Message = MutableMapping[str, Any]
_Receive = Callable[[], Awaitable[_Message]]
_Send = Callable[[_Message], Awaitable[None]]
_Part = Callable[[_Scope], _T | Awaitable[_T | None] | None]


class WeirMiddleware:
    """Limits every request by the policy's route for its method and path. A WebSocket counts as one GET.

    caller, params, costs and details get the scope and return those parts of the request to weir. The
    caller's ip is that of the scope's client by default. revoke_session runs before a refusal with that
    effect is sent, and on_notice gets a decision with an effect such as notify:monthly:80. All of them may be
    coroutine functions.

    If a bucket has a `wait`, the middleware sleeps until the request's turn.

    A request holds its slots until the application has sent the response or has ended. If it goes on with a
    stream or WebSocket whose client has left, renewal stops after renew_after_disconnect seconds.
    """

    def __init__(
        self,
        app: Callable[[_Scope, _Receive, _Send], Awaitable[None]],
        client: AsyncClient,
        *,
        caller: _Part[Caller] | None = None,
        params: _Part[Params] | None = None,
        costs: _Part[Mapping[str, int]] | None = None,
        details: _Part[Details] | None = None,
        revoke_session: Callable[[_Scope, Decision], object] | None = None,
        on_notice: Callable[[_Scope, Decision], object] | None = None,
        renew_after_disconnect: float = 60.0,
    ) -> None:
        if not isinstance(client, AsyncClient):
            raise TypeError("client: ASGI needs a weir_client.AsyncClient")
        if not renew_after_disconnect >= 0:
            raise ValueError("renew_after_disconnect: must be a number of seconds, 0 or more")
        self.app = app
        self._client = client
        self._waiting = Feature()
        self._may_defer = True
        self._parts: dict[str, Any] = {"caller": caller, "params": params, "costs": costs, "details": details}
        self._revoke_session = revoke_session
        self._on_notice = on_notice
        self._renew_after_disconnect = renew_after_disconnect
        check_functions({**self._parts, "revoke_session": revoke_session, "on_notice": on_notice}, may_be_async=True)

    async def __call__(self, scope: _Scope, receive: _Receive, send: _Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            return await self.app(scope, receive, send)
        request, is_deferred = await self._describe(scope)
        if is_deferred:
            return await self._run_deferred(request, scope, receive, send)
        decision = await self._decide(scope, request)
        if not decision:
            return await _refuse(scope, send, decision)

        async def respond(message: _Message) -> None:
            if decision.headers and message["type"] in ("http.response.start", "websocket.accept"):
                headers = list(message.get("headers") or ())
                further = further_headers(decision, {name.decode("latin-1").lower() for name, _ in headers})
                message = {**message, "headers": headers + _encoded(further)}
            await send(message)

        app = functools.partial(self._run_after, decision.delay) if decision.delay else self.app
        if decision.hold:
            await Slots(scope, respond, self._renew_after_disconnect).run(app, receive, self._client, request, decision)
        else:
            await app(scope, receive, respond)

    async def _run_after(self, delay: float, scope: _Scope, receive: _Receive, send: _Send) -> None:
        await asyncio.sleep(delay)
        await self.app(scope, receive, send)

    async def _run_deferred(self, request: Request, scope: _Scope, receive: _Receive, send: _Send) -> None:
        """Run the application, and count the request unless it is redirected."""

        async def respond(message: _Message) -> None:
            if message["type"] == "http.response.start" and message["status"] not in REDIRECTS:
                if was_served(request["method"], message["status"]):
                    self._may_defer = False
                async with self._client.keep(request, await self._decide(scope, request)):
                    pass  # its work is done
            await send(message)

        await self.app(scope, receive, respond)

    async def _ask(self, request: Request) -> Decision:
        if self._waiting.is_worth_trying():
            try:
                return await self._client.decide({**request, "can_wait": True})
            except RequestError as error:
                self._waiting.postpone(error)
        return await self._client.decide(request)

    async def _describe(self, scope: _Scope) -> tuple[Request, bool]:
        """Return the request for weir, and whether it is deferred."""
        method, headers = scope.get("method", "GET"), dict(scope["headers"])
        ip, _ = scope.get("client") or (None, None)
        if ip == "testclient":  # Starlette's; those of Flask and Django use this address
            ip = "127.0.0.1"
        language = headers.get(b"accept-language", b"").decode("latin-1")
        parts = {name: await _awaited(part(scope)) for name, part in self._parts.items() if part}
        target = asgi_target(self.app, scope)
        choice = Choice(describe(method, target.plain, ip, language, **parts), target, self._may_defer)
        return choice.conclude(await self._client._answers(choice.peeks))

    async def _decide(self, scope: _Scope, request: Request) -> Decision:
        """Take the request's units, and run the hooks for the decision's effects."""
        try:
            decision = await self._ask(request)
        except RequestError as error:
            headers = dict(scope["headers"])
            preflight = is_preflight(request["method"], lambda name: headers.get(name.encode(), b"").decode("latin-1"))
            decision = recover(error, request, preflight)
        if self._revoke_session and "revoke_session" in decision.effects:
            await _awaited(self._revoke_session(scope, decision))
        if self._on_notice and any(effect.startswith("notify:") for effect in decision.effects):
            await _awaited(self._on_notice(scope, decision))
        return decision


async def _refuse(scope: _Scope, send: _Send, decision: Decision) -> None:
    kind = "http.response"
    if scope["type"] == "websocket":
        kind = "websocket.http.response"
        if kind not in (scope.get("extensions") or ()):
            return await send({"type": "websocket.close"})  # the server answers with a 403
    headers, body = refusal(decision, scope.get("method", "GET"))
    await send({"type": f"{kind}.start", "status": decision.status, "headers": _encoded(headers)})
    await send({"type": f"{kind}.body", "body": body})


def _encoded(headers: Iterable[tuple[str, str]]) -> list[tuple[bytes, bytes]]:
    return [(name.lower().encode(), value.encode()) for name, value in headers]


async def _awaited(value: Any) -> Any:
    return await value if inspect.isawaitable(value) else value
