"""What a permit needs of its client. The names are private, because the clients are public."""

from collections.abc import Coroutine, Sequence
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from typing import Any, Protocol

from .._calls._wire import Answer
from .._types import Check, Decision, Request


class BaseHost(Protocol):
    _timeout: float

    def _warn(self, cause: str, message: str) -> None: ...
    def _warn_once(self, cause: str, message: str) -> None: ...


class Host(BaseHost, Protocol):
    def _answers(self, requests: Sequence[Request]) -> Sequence[Answer]: ...
    def keep(self, request: Request | Sequence[Check], decision: Decision) -> AbstractContextManager[None]: ...


class AsyncHost(BaseHost, Protocol):
    async def _answers(self, requests: Sequence[Request]) -> Sequence[Answer]: ...
    def _spawn(self, work: Coroutine[Any, Any, None]) -> object: ...
    def _stop_renewing(self, decision: Decision) -> None: ...
    def keep(self, request: Request | Sequence[Check], decision: Decision) -> AbstractAsyncContextManager[None]: ...
