"""A request to FastAPI that a dependency counts, after authentication."""

from contextlib import AsyncExitStack
from copy import copy

from .._async_client import AsyncClient
from .._types import Caller, Decision
from ._asgi_gate import AsyncGate
from ._asgi_outcome import AsyncOutcome
from ._asgi_response import refuse, with_headers
from ._asgi_slots import Application, Message, Receive, Scope, Send, Slots
from ._forms import VISIT, warn_of_cause
from ._opaque import attach
from ._routers import asgi_target

_STARTS = ("http.response.start", "websocket.http.response.start", "websocket.accept", "websocket.close")
_COUNTED_EARLIER = (
    "a route has the dependency limit twice, and the first counts without the account, so users share a count; "
    "remove the one of the application or router"
)
_COUNTED_LATE = (
    "a request was served without its dependency limit, so it was counted, and maybe refused, only after the work; "
    "in dependency_overrides, replace the dependency that you pass to limit, and not limit itself"
)


class AsyncVisit:
    """Counts a request once: in admit, or else when its response starts. A refusal replaces that response."""

    def __init__(
        self,
        gate: AsyncGate,
        app: Application,
        scope: Scope,
        outcome: AsyncOutcome,
        renew_after_disconnect: float,
    ) -> None:
        self._gate = gate
        self._app = app
        self._scope = scope
        self._outcome = outcome
        self._receive: Receive = outcome.receive
        self._send: Send = outcome.send
        self._renew_after_disconnect = renew_after_disconnect
        self._target = asgi_target(app, scope)  # routers will change the scope
        self._held = AsyncExitStack()
        self._decision = Decision(allowed=True)
        self._is_counted = False
        self._has_refused = False

    async def run(self) -> None:
        attach(self._scope, VISIT, self)
        async with self._held:
            try:
                await self._app(self._scope, lambda: self._receive(), self._respond)  # admit may replace _receive
            except Exception:
                await self._conclude(500)
                raise
            await self._conclude(500)  # it may have sent nothing

    async def admit(self, scope: Scope, caller: Caller | None, client: AsyncClient | None) -> Decision:
        """Count the request before its handler runs, take its slots, and wait for its turn."""
        if self._is_counted:
            if self._outcome.is_anonymous and (caller or {}).get("account") not in (None, ""):
                warn_of_cause(self._scope, _COUNTED_EARLIER)
            return self._decision
        if client:
            self._gate = copy(self._gate)
            self._gate.client = self._outcome._client = self._outcome.permit._client = client
        parts = await self._gate.parts(scope)
        parts["caller"] = {**(parts.get("caller") or {}), **(caller or {})}
        request = await self._gate.request(parts, scope, self._target)
        self._is_counted = True
        decision = self._decision = await self._gate.decide(scope, request, self._outcome, precedes_work=True)
        if not decision:
            return decision
        if decision.hold:
            slots = Slots(scope, self._send, self._renew_after_disconnect, self._outcome.permit)
            self._receive, self._send = await self._held.enter_async_context(slots.hold(self._receive, request))
        if decision.delay:
            await self._outcome.permit._await_turn()
        return decision

    async def _respond(self, message: Message) -> None:
        if message["type"] in _STARTS:
            await self._conclude(message.get("status", 401))  # a WebSocket is closed without a status
        if self._decision:
            await self._send(with_headers(message, self._decision, self._scope))

    async def _conclude(self, status: int) -> None:
        if not self._is_counted:
            self._is_counted = True
            self._decision = await self._gate.count_rejected(
                self._scope, self._target, self._outcome, status, ask_caller=True
            )
            if 200 <= status < 300 and self._scope.get("method") != "OPTIONS":
                warn_of_cause(self._scope, _COUNTED_LATE)
        if not self._decision and not self._has_refused:
            self._has_refused = True
            await refuse(self._scope, self._receive, self._send, self._decision)
