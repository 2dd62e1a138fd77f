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


def previous_of(path: Path) -> Path:
    """The file with the configuration that ran before the last push."""
    return _beside(path, "previous")


def keep_running_text(config: Config) -> None:
    """Before a push: if the file was edited, only hamgrd's memory has the text for `.previous`. Raises OSError."""
    file, kept = config.path.resolve(), _beside(config.path, "running")
    if file.read_bytes() == config.text:
        kept.unlink(missing_ok=True)
    else:
        replace_file(kept, config.text, rights=_rights(file, config.text))


def kept_config(path: Path) -> Config | None:
    """What `keep_running_text` kept, if anything."""
    try:
        return parse(_beside(path, "running").read_bytes(), path, None)
    except (OSError, ConfigError):
        return None


def put_in_place(config: Config, node: str) -> bool:
    """True if the file is another one now, and is to be read again. Raises StoreError."""
    store = StateStore(config.state_dir, config.spec.name, node)
    try:
        pending = store.load().pending
        if pending is None:
            return False
        text = store.text(pending.digest)
        _replace(config.path, text)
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


def _replace(path: Path, text: bytes) -> None:
    """After a power failure at any point, the next start completes it."""
    file, ran = path.resolve(), _beside(path, "running")
    edited = ran.exists()
    if file.read_bytes() != text:
        old = _beside(path, "edited") if edited else previous_of(path)  # edits that nobody pushed are not lost
        replace_file(file, text, rights=_rights(file, text), previous=old)
    if edited:
        before = ran.read_bytes()
        if before != text:
            replace_file(previous_of(path), before, rights=_rights(ran, before))
        ran.unlink()


def _rights(file: Path, text: bytes) -> Rights:
    """Those of the file; but only the owner may read a password."""
    had = file.stat()
    return Rights(had.st_uid, had.st_gid, had.st_mode & (0o700 if _has_passwords(file, text) else 0o7777))


def _beside(path: Path, ending: str) -> Path:
    return Path(f"{os.path.realpath(path)}.{ending}")
