"""Middleware for FastAPI, Starlette and other ASGI applications."""

import functools
from collections.abc import Awaitable, Callable, Mapping, MutableMapping
from typing import Any

from ._async_client import AsyncClient
from ._middleware import Params
from ._middleware._asgi_gate import AsyncGate
from ._middleware._asgi_outcome import AsyncOutcome
from ._middleware._asgi_response import refuse, with_headers
from ._middleware._asgi_slots import Slots
from ._middleware._asgi_visit import AsyncVisit
from ._middleware._forms import COUNTED, VISIT, has_dependency, warn_if_counted
from ._middleware._rejection import rejection
from ._middleware._routers import AsgiTargets
from ._middleware._target import REDIRECTS, was_served
from ._types import Caller, Decision, Details, Request

__all__ = ["WeirMiddleware"]

_Scope = MutableMapping[str, Any]
_Message = MutableMapping[str, Any]
_Receive = Callable[[], Awaitable[_Message]]
_Send = Callable[[_Message], Awaitable[None]]
type _Part[T] = Callable[[_Scope], T | Awaitable[T | None] | None]


class WeirMiddleware:
    """Limits every request by the policy's route for its method and path. A WebSocket counts as one GET.

    caller, params, costs and details get the scope and return those parts of the request to weir. The
    caller's ip is that of the scope's client by default. revoke_session runs before a refusal with that
    effect is sent, and on_notice gets a decision with an effect such as notify:monthly:80. All of them may be
    coroutine functions.

    If a bucket has a `wait`, the middleware sleeps until the request's turn has come or a slot is free. While a request
    waits for a slot, the middleware reads up to 256 KiB of its body ahead, to notice if the visitor leaves.

    A request holds its slots until the application has sent the response or has ended. If it goes on with a
    stream or WebSocket whose client has left, renewal stops after renew_after_disconnect seconds (60).
    Background tasks run after the release.

    The path includes Starlette's mounts, but not root_path. The remarks of wsgi.WeirMiddleware on paths and
    exceptions apply here, too. After the decision, the middleware learns that a visitor has left only when the
    application does. Django cancels such a request, so use weir_client.django there.

    Starlette's TestClient counts as 127.0.0.1. Use it in a `with` block, or each request gets a new event loop, and
    leaves a connection to weir open.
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
        self._may_defer = True
        self._targets = AsgiTargets()
        parts = {"caller": caller, "params": params, "costs": costs, "details": details}
        self._gate = AsyncGate(client, parts, revoke_session, on_notice)
        self._renew_after_disconnect = renew_after_disconnect

    async def __call__(self, scope: _Scope, receive: _Receive, send: _Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            return await self.app(scope, receive, send)
        warn_if_counted(scope)
        outcome = AsyncOutcome(self._client, self._gate.logins, self.app, scope, receive, send)
        try:
            await self._serve(scope, outcome)
        except Exception:
            outcome.settle(500)
            raise
        else:
            outcome.settle(500)  # the server's answer if the application has sent none
        finally:
            if outcome.read_ahead:
                outcome.read_ahead.close()
            if outcome.permit._refunds:
                await outcome.permit._end()

    async def _serve(self, scope: _Scope, outcome: AsyncOutcome) -> None:
        receive, send = outcome.receive, outcome.send
        if VISIT not in scope and has_dependency(self.app, scope):
            return await AsyncVisit(self._gate, self.app, scope, outcome, self._renew_after_disconnect).run()
        scope[COUNTED] = True
        try:
            parts = await self._gate.parts(scope)
        except Exception as error:
            if (response := rejection(error)) is None:
                raise
            return await self._reject(scope, outcome, response)
        method = scope.get("method", "GET")
        target = self._targets.find(self.app, scope)
        request, is_deferred = await self._gate.describe(parts, scope, target, self._may_defer)
        if is_deferred:
            return await self._run_deferred(request, scope, outcome)
        decision = await self._gate.decide(scope, request, outcome, precedes_work=True)
        if not decision:
            return await refuse(scope, receive, send, decision)

        async def respond(message: _Message) -> None:
            if scope.get("method", "GET") != method:
                outcome.note_override(scope.get("method"))
            await send(with_headers(message, decision, scope))

        app = functools.partial(self._run_after, outcome) if decision.delay else self.app
        if decision.hold:
            slots = Slots(scope, respond, self._renew_after_disconnect, outcome.permit)
            await slots.run(app, receive, request)
        else:
            await app(scope, receive, respond)

    async def _reject(self, scope: _Scope, outcome: AsyncOutcome, response: Decision) -> None:
        """Count a request for which an option has raised a response. Send that, or weir's refusal."""
        target = self._targets.find(self.app, scope)
        decision = await self._gate.count_rejected(scope, target, outcome, response.status, ask_caller=False)
        await refuse(scope, outcome.receive, outcome.send, response if decision else decision)

    async def _run_after(self, outcome: AsyncOutcome, scope: _Scope, receive: _Receive, send: _Send) -> None:
        await outcome.permit._await_turn()
        await self.app(scope, receive, send)

    async def _run_deferred(self, request: Request, scope: _Scope, outcome: AsyncOutcome) -> None:
        """Run the application, and count the request unless it is redirected."""

        async def respond(message: _Message) -> None:
            if message["type"] == "http.response.start" and message["status"] not in REDIRECTS:
                if was_served(scope.get("method", "GET"), message["status"]):
                    self._may_defer = False
                await self._gate.decide(scope, request, outcome)
                async with outcome.permit._keep(request):
                    pass  # its work is done
            await outcome.send(message)

        await self.app(scope, outcome.receive, respond)
