"""Keeps objects in the environ, the scope or Django's META, which applications copy, serialise and log."""

from collections.abc import Mapping, MutableMapping
from typing import Any


class _Opaque(str):
    """An empty string that carries an object. A copy shares that object, and a serialised form lacks it."""

    __slots__ = ("content",)
    content: object

    def __copy__(self) -> str:
        return self

    def __deepcopy__(self, _memo: object) -> str:
        return self

    def __reduce__(self) -> tuple[type[str], tuple[()]]:
        return str, ()


def attach(meta: MutableMapping[str, Any], key: str, content: object) -> None:
    opaque = _Opaque()
    opaque.content = content
    meta[key] = opaque


def attached(meta: Mapping[str, Any], key: str, default: Any = None) -> Any:
    return getattr(meta.get(key), "content", default)
