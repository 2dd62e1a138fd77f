"""The options that several kinds have because they run a program: its path, its words, its environment."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterable, Mapping
from pathlib import Path
from types import MappingProxyType

from hamgr.config.kinds import Fact
from hamgr.config.model import OptionValue, ResourceConfig
from hamgr.config.problems import describe

SEARCHED = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
"""The PATH of every program that hamgr starts."""


ENVIRONMENT: Mapping[str, str] = MappingProxyType({"PATH": SEARCHED, "LANG": "C", "LC_ALL": "C"})
"""Plain, and the same whoever started the daemon."""


def check_path(value: str) -> str:
    return "" if os.path.isabs(value) else "an absolute path"


def is_executable(path: Path) -> bool:
    """An empty file does nothing, and says that it did."""
    return path.is_file() and os.access(path, os.X_OK) and path.stat().st_size > 0


def check_words(value: list[str]) -> str:
    if not value or not value[0]:
        return 'an array of words, the program first: ["/usr/bin/pgrep", "-x", "squid"]'
    if "/" in value[0] and not os.path.isabs(value[0]):
        return "a program by its absolute path, or by its name if it is in " + SEARCHED
    return ""


def check_environment(value: dict[str, str]) -> str:
    wrong = [key for key in value if not key or "=" in key or "\0" in key + value[key]]
    return "names of variables without =" if wrong else ""


def missing_programs(options: Mapping[str, OptionValue], keys: Iterable[str]) -> Iterable[Fact]:
    """Which of these commands can't be run on this machine."""
    for key in keys:
        command = options.get(key)
        if not isinstance(command, list) or not command:
            continue
        program = str(command[0])
        found = is_executable(Path(program)) if "/" in program else shutil.which(program, path=SEARCHED)
        if not found:
            yield key, describe(program), "a program that can be executed on this machine"


def words(config: ResourceConfig, key: str) -> list[str]:
    """An option that is an array of words."""
    value = config.options.get(key, [])
    assert isinstance(value, list)
    return [str(word) for word in value]


def environment(config: ResourceConfig) -> dict[str, str]:
    """The plain environment, with what the option `environment` adds to it."""
    value = config.options.get("environment", {})
    assert isinstance(value, dict)
    return {**ENVIRONMENT, **{key: str(text) for key, text in value.items()}}
