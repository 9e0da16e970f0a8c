"""Requests that the application turns away before they are counted, as for a wrong password."""

import sys
from typing import Any

from .._types import Decision


def rejection(error: Any) -> Decision | None:
    """Return the response that a framework's exception stands for, or None for any other exception."""
    if _is_instance(error, "starlette.exceptions", "HTTPException"):
        return _response(error.status_code, {"detail": error.detail}, error.headers or {})
    if _is_instance(error, "rest_framework.exceptions", "APIException"):
        body = error.detail if isinstance(error.detail, dict | list) else {"detail": error.detail}
        return _response(error.status_code, body, {})
    if _is_instance(error, "werkzeug.exceptions", "HTTPException"):
        response = error.get_response()
        headers = {name: value for name, value in response.headers if name != "Content-Length"}
        body = response.json if response.is_json else response.get_data(as_text=True)
        return _response(response.status_code, body, headers)
    return None


def without_account(parts: dict[str, Any]) -> dict[str, Any]:
    """Return the parts of a request with only the caller's address. Each guess may claim another account."""
    details = dict(parts.get("details") or {})
    of_details = details.pop("caller", None) or {}
    ip = (parts.get("caller") or {}).get("ip") or of_details.get("ip")
    return {**parts, "caller": {"ip": ip}, "details": details}


def _is_instance(error: object, module: str, name: str) -> bool:
    return isinstance(error, getattr(sys.modules.get(module), name, ()))


def _response(status: int, body: object, headers: dict[str, str]) -> Decision:
    return Decision(allowed=False, status=status, body=body, headers=headers)
