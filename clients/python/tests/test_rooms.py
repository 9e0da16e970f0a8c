"""The package is sorted into rooms, whose imports point down."""

import ast
from importlib.util import resolve_name
from pathlib import Path

import pytest

PACKAGE = Path(__file__).parents[1] / "src/weir_client"

# The folders and top-level modules of each room. A room may import itself and those before it.
ROOMS = {
    "basics": "_errors _ids _log",
    "types": "_types",
    "transport": "_transport",
    "calls": "_calls _fallback",
    "permit": "_permit",
    "client": "_async_client _base _client",
    "middleware": "_middleware asgi django fastapi flask rest_framework wsgi",
    "stores": "_stores limits",
    "exports": "__init__",
}
ROOM_OF = {name: room for room, names in ROOMS.items() for name in names.split()}


def imports(file):
    """Yields the folder or top-level module of each import from the package, wherever it stands in the file."""
    package = ".".join(file.relative_to(PACKAGE.parent).parent.parts)
    for node in ast.walk(ast.parse(file.read_bytes())):
        if isinstance(node, ast.Import | ast.ImportFrom):
            is_from = isinstance(node, ast.ImportFrom)
            prefix = resolve_name("." * node.level + (node.module or ""), package) + "." if is_from else ""
            for alias in node.names:
                top, name, *_ = f"{prefix}{alias.name}.".split(".")
                if top == "weir_client":
                    yield name if name in ROOM_OF else "__init__"


@pytest.mark.parametrize("path", sorted(str(file.relative_to(PACKAGE)) for file in PACKAGE.rglob("*.py")))
def test_imports_point_down(path):
    room = ROOM_OF.get(Path(path).parts[0].removesuffix(".py"))
    assert room, f"{path} belongs to no room"
    allowed = list(ROOMS)[: list(ROOMS).index(room) + 1]
    if room == "stores":
        allowed.remove("middleware")
    assert [name for name in imports(PACKAGE / path) if ROOM_OF[name] not in allowed] == []
