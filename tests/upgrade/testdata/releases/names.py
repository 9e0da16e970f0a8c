"""Prints the public names of the package weir_client, with their members and parameters, one on each line."""

import importlib
import inspect
import pkgutil
from collections.abc import Iterator
from typing import get_args

from django.conf import settings

import weir_client


def describe(name: str, value: object) -> Iterator[str]:
    yield name
    if inspect.isclass(value):
        yield from describe_class(name, value)
    elif inspect.isfunction(value):
        yield f"{name} is {'async' if inspect.iscoroutinefunction(value) else 'not async'}"
        for index, parameter in enumerate(inspect.signature(value).parameters.values()):
            if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
                yield f"{name} takes {parameter.name} at {index}"
            if parameter.kind in (parameter.POSITIONAL_OR_KEYWORD, parameter.KEYWORD_ONLY):
                yield f"{name} takes {parameter.name} by name"
            if parameter.default is not parameter.empty:
                yield f"{name} has a default for {parameter.name}"
    else:
        yield from (f"{name} may be {choice}" for choice in get_args(value))


def describe_class(name: str, kind: type) -> Iterator[str]:
    for base in kind.__mro__:
        if not base.__module__.startswith("weir_client"):
            continue
        if base.__name__ in weir_client.__all__:
            yield f"{name} is a {base.__name__}"
        yield from (f"{name}.{field}" for field in inspect.get_annotations(base) if not field.startswith("_"))
        for member, value in vars(base).items():
            if not member.startswith("_") or (member.endswith("__") and inspect.isfunction(value)):
                yield from describe(f"{name}.{member}", value)


settings.configure()  # Django REST framework reads them when it is imported
submodules = [f"weir_client.{m.name}" for m in pkgutil.iter_modules(weir_client.__path__) if not m.name.startswith("_")]
for module in map(importlib.import_module, ["weir_client", *submodules]):
    for export in module.__all__:
        print(*describe(f"{module.__name__}.{export}", getattr(module, export)), sep="\n")
