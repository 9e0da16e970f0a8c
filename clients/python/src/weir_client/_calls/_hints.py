"""Remembers which node saves a single request a hop.

The header Weir-Hop names the owner of the request's first bucket, which is usually the caller's. Weir-Shared names
the owner of a bucket that all callers of the target share. A wrong hint costs only a hop.
"""

from array import array
from collections.abc import Mapping
from zlib import crc32

from .._transport._http import Response
from .._types import JSON

Keys = tuple[int | None, int | None]  # the hashes of a request's caller and target, as far as it has them

_MAX_INDEX = 254  # the highest that fits into an entry


class Hints:
    """The hints of one list of nodes, which it knows by their indexes. Threads must hold a lock."""

    def __init__(self, count: int) -> None:
        self._names = [b""] * count  # of the nodes, from their hints
        self._callers = _Table()
        self._targets = _Table()

    def learn(self, asked: int, keys: Keys, response: Response) -> None:
        """Note the headers of a node's answer to the request with these keys."""
        hop, shared = _parse(response.hop), _parse(response.shared)
        if not (names := hop or shared):
            return
        caller, target = keys
        self._names[asked] = names[0]
        self._callers.set(caller, self._index(hop[1]) if hop else asked)
        if shared:
            self._targets.set(target, self._index(shared[1]))

    def owner(self, keys: Keys) -> int | None:
        """Return the node of the caller if it is known, or else that of the target."""
        caller, target = keys
        index = self._callers.get(caller)
        return self._targets.get(target) if index is None else index

    def _index(self, name: bytes) -> int | None:
        return self._names.index(name) if name in self._names else None


class _Table:
    """Maps hashes of 32 bits to the indexes of nodes.

    The low 16 bits of a hash select an entry. Its high byte is that of the hash, which detects most
    collisions. Its low byte is 1 + the index, or 0 for none.
    """

    def __init__(self) -> None:
        self._entries = array("H")  # empty until the first set

    def get(self, key: int | None) -> int | None:
        if key is None or not self._entries:
            return None
        entry = self._entries[key & 0xFFFF]
        node = entry & 0xFF
        return node - 1 if node and entry >> 8 == key >> 24 else None

    def set(self, key: int | None, index: int | None) -> None:
        """Replace the entry of a hash. None, or an index that does not fit, clears it."""
        if key is None:
            return
        if not self._entries:
            self._entries = array("H", [0]) * (1 << 16)
        self._entries[key & 0xFFFF] = 0 if index is None or index > _MAX_INDEX else (key >> 24 << 8) | (index + 1)


def is_from_primary(response: Response) -> bool:
    """Report whether an answer is from the primary, which holds all counts. Only it names itself twice in Weir-Hop."""
    hop = _parse(response.hop)
    return hop is not None and hop[0] == hop[1]


def keys_of(request: JSON) -> Keys:
    """Return the keys of a request to v1/decide. It may be invalid, as only the node validates it."""
    return _hash(_caller(request)), _hash(_target(request))


def _caller(request: JSON) -> str:
    caller = request.get("caller")
    return str(caller.get("account") or caller.get("ip") or "") if isinstance(caller, Mapping) else ""


def _target(request: JSON) -> str:
    """Return the path of a request without its query, or else its route with its parameters, or ""."""
    if path := request.get("path"):
        return str(path).partition("?")[0]
    if not (route := request.get("route")):
        return ""
    params = request.get("params")
    pairs = [f"{name}={value}" for name, value in params.items()] if isinstance(params, Mapping) else []
    return f"{route} {' '.join(sorted(pairs))}"


def _hash(key: str) -> int | None:
    return crc32(key.encode(errors="replace")) if key else None


def _parse(header: bytes) -> list[bytes] | None:
    """Return SELF and OWNER, unless the header is missing or malformed. The names stay encoded."""
    names = header.strip().split(b" ")
    return names if len(names) == 2 else None
