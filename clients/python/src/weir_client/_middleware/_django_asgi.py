"""Under ASGI, Django cancels a request whose visitor leaves, and drops even a response that is ready.

A stranger who hangs up would then never get the 401 that refunds the request.
"""

import asyncio
from collections.abc import Callable
from contextvars import Context, copy_context
from typing import Any

from asgiref.sync import async_to_sync, sync_to_async

from ._wsgi_outcome import Outcome

GRACE = 60.0  # seconds for which a view may go on after its visitor has left; in a flood it may begin late


def respond_with_grace(get_response: Callable[[Any], Any], http: Any, outcome: Outcome) -> Any:
    """Return the response. If Django cancels the request, settle the outcome by a response that comes in time."""
    responses = []
    context = Context()

    async def run_view() -> None:
        nonlocal context
        try:
            await sync_to_async(lambda: responses.append(get_response(http)))()
        finally:
            context = copy_context()

    async def respond() -> None:
        view = asyncio.create_task(run_view())
        try:
            await asyncio.shield(view)
        except asyncio.CancelledError:
            outcome.is_cancelled = True
            if outcome.may_refund():
                await asyncio.wait([view], timeout=GRACE)
            view.cancel()
            raise
        finally:
            for variable, value in context.items():  # the task has set them in a copy, but outer middleware reads them
                variable.set(value)

    try:
        async_to_sync(respond)()
    except asyncio.CancelledError:
        if responses:
            outcome.settle(responses[0].status_code)
        raise
    return responses[0]
