"""Shows what a command changes in the configuration file, without the passwords in it."""

from __future__ import annotations

import difflib
import re
import tomllib
from collections.abc import Iterator

from hamgr.config.secrets import is_secret

_OPAQUE = ("webhook", "headers", "environment")
"""Keys whose values may hold a secret under any name."""

_STRING = re.compile(r'''#.*|"""(?s:\\.|[^\\])*?"{3,5}|\'\'\'(?s:.)*?'{3,5}|"(?:\\.|[^"\\\n])*"|'[^'\n]*\'''')
"""TOML's four kinds of strings; and comments, whose quotes begin no string."""


def changed_lines(old: str, new: str, name: str) -> str:
    """A unified diff of two TOML texts. Raises ValueError if one is no TOML."""
    before, after = (_without_secrets(text).splitlines() for text in (old, new))
    return "\n".join(difflib.unified_diff(before, after, name, "after", lineterm="", n=1))


def _without_secrets(text: str) -> str:
    secrets = set(_secrets(tomllib.loads(text), ()))

    def shown(found: re.Match[str]) -> str:
        if found[0].startswith("#"):  # it may hold the last password
            return re.sub(r"(?i)((?:pass|secret|token)\w*\s*[=:]).*", r"\1 ***", found[0])
        return '"***"' if tomllib.loads(f"it = {found[0]}")["it"] in secrets else found[0]

    return re.sub(r"(pass\w*\s*=\s*)\d+", r"\1***", _STRING.sub(shown, text))


def _secrets(value: object, keys: tuple[str, ...]) -> Iterator[str]:
    if isinstance(value, dict):
        for key, one in value.items():
            yield from _secrets(one, (*keys, key))
    elif isinstance(value, list):
        for one in value:
            yield from _secrets(one, keys)
    elif isinstance(value, str) and (is_secret(keys[-1].lower()) or any(key in _OPAQUE for key in keys)):
        yield value
