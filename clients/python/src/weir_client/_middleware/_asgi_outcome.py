"""Finds the status of a request to an ASGI application."""

from collections.abc import Callable

from .._async_client import AsyncClient
from .._permit import AsyncPermit, any_refunded
from ._asgi_slots import Message, Receive, Scope, Send
from ._forms import VISIT
from ._outcome import BaseOutcome, LoginWatch
from ._read_ahead import ReadAhead, may_read_ahead, shares_connection
from ._routers import asgi_lacks_route

_STATUS_OF_SOCKET = {"websocket.accept": 101, "websocket.close": 403}


class AsyncOutcome(BaseOutcome):
    """Refunds before the status is sent. The application must use its receive and send."""

    permit: AsyncPermit
    _is_disconnected = False
    read_ahead: ReadAhead | None = None  # only a request that has waited for a slot has one; its end must close it

    def __init__(
        self, client: AsyncClient, logins: LoginWatch, app: object, scope: Scope, receive: Receive, send: Send
    ) -> None:
        super().__init__(
            client, AsyncPermit(client), logins, scope, lambda: VISIT not in scope and asgi_lacks_route(app, scope)
        )
        self._receive = receive
        self._send = send

    def watch(self, wake: Callable[[], None]) -> None:
        def leave() -> None:
            self._is_disconnected = True
            wake()

        def leave_body_unread() -> None:
            if shares_connection(self.meta):
                self.stalls_others = True
                wake()

        if self.read_ahead:
            return
        if may_read_ahead(self.meta):
            self.read_ahead = ReadAhead(self._receive, leave, leave_body_unread)
            self._receive = self.read_ahead.receive
        else:
            leave_body_unread()

    async def receive(self) -> Message:
        message = await self._receive()
        if message["type"].endswith(".disconnect"):
            self._is_disconnected = True
        return message

    async def send(self, message: Message) -> None:
        if status := message.get("status") or _STATUS_OF_SOCKET.get(message["type"]):
            self.settle(int(status))
        if self.permit._refunds:
            is_last = message["type"].endswith(".body") and not message.get("more_body")
            # With a Content-Length, any message may complete the response.
            await (self.permit._end() if is_last else any_refunded(self.permit._calls))
        try:
            await self._send(message)
        except OSError:
            self._is_disconnected = True
            raise

    def _header(self, name: str) -> str:
        return b",".join(value for key, value in self.meta["headers"] if key.lower() == name.encode()).decode("latin-1")

    def _has_login(self) -> bool:
        return any(name in (b"authorization", b"x-api-key") for name, _ in self.meta["headers"])

    def _has_left(self) -> bool:
        return self._is_disconnected
