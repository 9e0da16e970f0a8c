"""Reads a path with Django's URLconf. It uses only the regular expressions, since converters may query a database.

The middleware reads the path with your URLconf, so the policy needs each route only once:

- `/de/login/`, with `i18n_patterns`, counts as `/login/`.
- `/de/anmelden/`, from a translated pattern, counts as the path in `LANGUAGE_CODE`.
- `/items/7.json`, with the format suffixes of Django REST framework, counts as `/items/7`.

If the policy has another route for the path as it was sent, such as `POST /:lang/login` or `GET /export.json`, that
route counts instead. So does a broad one, such as `/:section/:page`. Finding that out takes one more call to weir for
each of these requests.
"""

import functools
import re
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import Any, NamedTuple

from django.conf import settings
from django.urls import LocalePrefixPattern, get_resolver
from django.urls.converters import IntConverter
from django.utils import translation
from django.utils.functional import Promise
from django.utils.regex_helper import normalize

_FORMAT_SUFFIX = re.compile(r"\.[^./]+(?=/?$)")


class _Step(NamedTuple):
    """An include or a view of the URLconf, and the part of the path that it has matched."""

    entry: Any
    match: re.Match[str]


def read(path: str, urlconf: object = None, language: str | None = None) -> tuple[str, bool]:
    """Return the plain spelling of a path, and whether Django will redirect to add a slash or a language.

    The plain spelling is in the default language, without a language prefix, a format suffix or leading zeros.
    """
    resolver = get_resolver(urlconf)
    entries = resolver.url_patterns
    if not _depends_on_language(resolver) and (steps := _resolve(entries, path.removeprefix("/"))):
        return _spell(steps), False  # finding the language would take longer than all the rest
    language_of_path = translation.get_language_from_path(path)
    with _speaking(language_of_path or language or settings.LANGUAGE_CODE):
        candidates = [path]
        if settings.USE_I18N and not language_of_path:
            candidates.append(f"/{translation.get_language()}{path}")
        if settings.APPEND_SLASH and not path.endswith("/"):
            candidates += [f"{candidate}/" for candidate in candidates]
        for candidate in candidates:
            if steps := _resolve(entries, candidate.removeprefix("/")):
                return _spell(steps), candidate != path
    return path, False


@functools.lru_cache
def _depends_on_language(resolver: Any) -> bool:
    return any(isinstance(pattern, LocalePrefixPattern) or _is_translated(pattern) for pattern in _patterns(resolver))


def _patterns(entry: Any) -> Iterator[Any]:
    yield entry.pattern
    for inner in getattr(entry, "url_patterns", ()):
        yield from _patterns(inner)


def _is_translated(pattern: Any) -> bool:
    return isinstance(getattr(pattern, "_route", None) or getattr(pattern, "_regex", None), Promise)


def _speaking(language: str) -> AbstractContextManager[object]:
    context: AbstractContextManager[object] = nullcontext()
    if settings.USE_I18N and language != translation.get_language():
        context = translation.override(language)
    return context


def _resolve(entries: Iterable[Any], path: str) -> list[_Step]:
    """Return the steps to the first view that matches, or none."""
    for entry in entries:
        if not (match := entry.pattern.regex.search(path)):
            continue
        if not hasattr(entry, "url_patterns"):
            return [_Step(entry, match)]
        if isinstance(entry.pattern, LocalePrefixPattern) and match.start() > 0:  # its expression has no anchor
            continue
        if further := _resolve(entry.url_patterns, path[match.end() :]):
            return [_Step(entry, match), *further]
    return []


def _spell(steps: list[_Step]) -> str:
    view, last = steps[-1]
    path = "/" + "".join(map(_spell_step, steps)) + last.string[last.end() :]
    return _FORMAT_SUFFIX.sub("", path) if _has_format_suffix(view.callback, last) else path


def _spell_step(step: _Step) -> str:
    pattern, match = step.entry.pattern, step.match
    if isinstance(pattern, LocalePrefixPattern):
        return ""
    values = {name: value for name, value in match.groupdict().items() if value is not None}
    numbers = [name for name in values if type(pattern.converters.get(name)) is IntConverter]
    values |= {name: values[name].lstrip("0") or "0" for name in numbers}
    if (translated := _in_default_language(pattern, values)) is not None:
        return translated
    text = match.string[: match.end()]
    for name in sorted(numbers, key=match.start, reverse=True):
        text = text[: match.start(name)] + values[name] + text[match.end(name) :]
    return text


def _in_default_language(pattern: Any, values: dict[str, str]) -> str | None:
    """Fill in a pattern that is marked for translation, as reverse does. Return None for any other."""
    if not _is_translated(pattern):
        return None
    with _speaking(settings.LANGUAGE_CODE):
        forms = normalize(pattern.regex.pattern)
    return next((form % values for form, names in forms if set(names) == values.keys()), None)


def _has_format_suffix(view: object, match: re.Match[str]) -> bool:
    """Report whether the path of a view of Django REST framework ends in a format, as in /items/7.json."""
    api_settings = getattr(getattr(view, "cls", None), "settings", None)
    name = getattr(api_settings, "FORMAT_SUFFIX_KWARG", "")
    return bool(match.groupdict().get(name))
