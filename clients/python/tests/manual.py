"""Finds the examples of the manual by the names in their fences."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[3]
PAGES = [
    "README.md",
    "clients/python/README.md",
    "docs/frameworks/python.md",
    "docs/addresses.md",
    "docs/handlers.md",
    "docs/recipes/login.md",
    "docs/recipes/workers.md",
    "docs/refunds.md",
    "docs/stores.md",
]


def example(name: str, language: str = "python", pages: list[str] = PAGES) -> str:
    manual = "".join((ROOT / page).read_text() for page in pages)
    [code] = re.findall(rf"```{language} {re.escape(name)}\n(.*?)```", manual, re.DOTALL)
    return str(code)
