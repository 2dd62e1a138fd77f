"""Writes a configuration in the one spelling that every version of hamgr reads, for `hamgr config push`."""

from __future__ import annotations

import tomllib
from pathlib import Path
from typing import Any

from hamgr.config import toml, toml_text
from hamgr.config.kinds import Kinds
from hamgr.config.model import Config


def portable(content: bytes, path: Path, kinds: Kinds | None) -> tuple[bytes, Config]:
    """The file in UTF-8, with "udp" for "UDP" and so on, and its meaning. A file that needs none of this stays the
    same, byte for byte. Raises ConfigError."""
    text = toml_text.text_of(content, path)
    meant = toml_text.tables_of(text, path)
    config = toml.build(path, meant, kinds, toml.digest(text.encode()), text)
    typed = tomllib.loads(text)
    if typed == meant:
        return text.encode(), config
    import tomlkit  # here: hamgrd seldom needs it

    document = tomlkit.parse(text)
    _respell(document, typed, meant)
    text = tomlkit.dumps(document)
    return text.encode(), toml.parse(text.encode(), path, kinds)


def _respell(document: Any, typed: Any, meant: Any) -> None:
    for key in typed if isinstance(typed, dict) else range(len(typed)):
        if typed[key] == meant[key]:
            continue
        if isinstance(typed[key], (dict, list)):
            _respell(document[key], typed[key], meant[key])
        else:
            document[key] = meant[key]
