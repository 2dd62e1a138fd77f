"""Puts a committed configuration into this node's file, before hamgrd reads it; the last one stays beside it."""

from __future__ import annotations

import os
from pathlib import Path

from hamgr.config.model import Config
from hamgr.config.problems import ConfigError
from hamgr.config.secrets import inline
from hamgr.config.toml import parse
from hamgr.core.effects import AppliedRecord
from hamgr.machine.files import Rights, replace_file
from hamgr.state.store import StateStore, StoreError

PREVIOUS = ".previous"
"""What is added to the name of the file that was there before."""


def put_in_place(config: Config, node: str) -> bool:
    """True if the file is another one now, and is to be read again. Raises StoreError."""
    store = StateStore(config.state_dir, config.spec.name, node)
    try:
        pending = store.load().pending
        if pending is None:
            return False
        text = store.text(pending.digest)
        _replace(config.path, text, private=_has_passwords(config.path, text))
        store.write(AppliedRecord(pending.version))
        return True
    except OSError as error:
        why = error.strerror or str(error)
        raise StoreError(f"{config.path}: can't be replaced by the pushed configuration: {why}") from error
    finally:
        store.close()


def _has_passwords(path: Path, text: bytes) -> bool:
    try:
        return any(inline(parse(text, path, None)))
    except ConfigError:
        return False  # hamgrd says what is wrong with it when it reads the file


def unwritable(path: Path) -> str:
    """Why the file can't be replaced here; "" when it can."""
    file = path.resolve()
    if file.is_dir():
        return f"{path}, Heartbeat's files (`hamgr import {path}` makes one file of them, for hamgrd --config)"
    if not file.is_file():
        return f"{path}, which is no file"
    if not os.access(file.parent, os.W_OK | os.X_OK):
        return f"{file.parent}, where nothing can be written"
    return ""


def _replace(path: Path, text: bytes, private: bool) -> None:
    """All or nothing, whenever the power fails; owner and mode stay. private: but nobody else may read it."""
    file = path.resolve()
    if file.read_bytes() == text:
        return  # the last life got as far as this
    had = file.stat()
    rights = Rights(had.st_uid, had.st_gid, had.st_mode & (0o700 if private else 0o7777))
    replace_file(file, text, rights=rights, previous=file.with_name(file.name + PREVIOUS))
