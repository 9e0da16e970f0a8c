"""The oldest and the newest libraries that pyproject.toml allows. scripts/python-env installs the oldest."""

import os
import re
import subprocess
import sys
from importlib import metadata
from pathlib import Path

import pytest
from harness import HERE

OLDEST = str(HERE / "../.venv/oldest")
FOR_ALL_VERSIONS = ["routers", "fastapi"]
FOR_NEW_VERSIONS = [
    "accounts",
    "accounts_drf",
    "callers",
    "django_cache",
    "existing_apps",
    "flask",
    "forwarded",
    "handlers",
    "limits",
    "logins",
    "middleware",
    "middleware_scenarios",
    "refunds",
    "slots",
    "unknown_routes",
]

pytestmark = pytest.mark.repetition


def test_lower_bounds_are_installed() -> None:
    bounds = dict(re.findall(r'"([\w-]+)>=([\d.]+),<', (HERE / "../pyproject.toml").read_text().split("[build-")[0]))
    installed = {d.name.lower().replace("_", "-"): d.version for d in metadata.distributions(path=[OLDEST])}
    assert "django" in bounds
    assert {name: re.sub(r"(\.0)+$", "", installed[name]) for name in bounds} == bounds


def run_tests(names: list[str], libraries: str, binary: str) -> None:
    files = [str(HERE / f"test_{name}.py") for name in sorted(names)]
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", *files]
    variables = {"PYTHONPATH": libraries, "WEIR_TEST_BUILT": binary, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    result = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True)
    versions = sorted(f"{d.name} {d.version}" for d in metadata.distributions(path=[libraries]))
    assert result.returncode == 0, f"{result.stdout}{result.stderr}with {', '.join(versions)}"


def test_routers_with_the_oldest_libraries(binary: str) -> None:
    run_tests(FOR_ALL_VERSIONS, OLDEST, binary)


def test_middleware_with_the_newest_libraries(binary: str, tmp_path: Path) -> None:
    """Each run installs them anew, because a release can appear any day."""
    install = [str(HERE / "../.venv/bin/uv"), "pip", "install", "-q", "--upgrade", f"--python={sys.executable}"]
    subprocess.run(
        [*install, f"--target={tmp_path}", "--all-extras", "-r", "pyproject.toml"], cwd=HERE.parent, check=True
    )
    run_tests(FOR_ALL_VERSIONS + FOR_NEW_VERSIONS, str(tmp_path), binary)
