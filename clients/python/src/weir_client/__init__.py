"""Clients for weir, a distributed rate limiter.

The modules asgi, wsgi and django have middleware, and limits has a storage for Flask-Limiter and slowapi.
"""

from ._async_client import AsyncClient, AsyncReservation
from ._client import Client, Reservation
from ._errors import AwayError, RequestError, SetupError, WeirError
from ._fallback import Fallback
from ._middleware._handlers import permit_of
from ._permit import AsyncPermit, Permit
from ._types import (
    Action,
    AllowanceRequest,
    Caller,
    Check,
    Decision,
    Details,
    Refundable,
    RefusedError,
    Request,
    Result,
)

__all__ = [
    "Action",
    "AllowanceRequest",
    "AsyncClient",
    "AsyncPermit",
    "AsyncReservation",
    "AwayError",
    "Caller",
    "Check",
    "Client",
    "Decision",
    "Details",
    "Fallback",
    "Permit",
    "Refundable",
    "RefusedError",
    "Request",
    "RequestError",
    "Reservation",
    "Result",
    "SetupError",
    "WeirError",
    "permit_of",
]
