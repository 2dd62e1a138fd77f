"""Finds this node's files without hamgrd, even if the configuration has mistakes."""

from __future__ import annotations

import argparse
import os
import re
from contextlib import suppress
from pathlib import Path

from hamgr.config import toml
from hamgr.config.model import DEFAULT_CONFIG, DEFAULT_HA_DIR, DEFAULT_STATE_DIR
from hamgr.config.problems import ConfigError
from hamgr.machine.text import read_text
from hamgr.state.store import DATABASE


def configuration(args: argparse.Namespace) -> Path:
    """--config, else hamgr's default file, else Heartbeat's directory."""
    only_heartbeat = not os.path.exists(DEFAULT_CONFIG) and os.path.exists(DEFAULT_HA_DIR / "ha.cf")
    return args.config or (DEFAULT_HA_DIR if only_heartbeat else DEFAULT_CONFIG)


def setting(config: Path, key: str) -> str:
    """A text in [cluster]; "" if it is not there."""
    file = config / DEFAULT_CONFIG.name if os.path.isdir(config) else config
    with suppress(ConfigError, KeyError, TypeError):
        return str(toml.tables_in(file)["cluster"][key])
    with suppress(OSError):
        if found := re.search(rf'(?m)^ *{key} *= *"([^"\n]+)"', read_text(file)):
            return found[1]
    return ""


def state_dir(config: Path) -> Path:
    return Path(setting(config, "state_dir") or DEFAULT_STATE_DIR)


def used_state_dir(args: argparse.Namespace) -> Path | None:
    """None unless this machine is a node, and this user owns its state."""
    config = configuration(args)
    directory = state_dir(config)
    with suppress(OSError):
        if config.exists() and (directory / DATABASE).stat().st_uid == os.geteuid():
            return directory
    return None
