"""Turns the files of a Heartbeat cluster into a hamgr.toml, and its authkeys into a key file."""

from __future__ import annotations

import argparse
from pathlib import Path

from hamgr.config.linuxha.build import AUTHKEYS, config_of
from hamgr.config.linuxha.draft import Draft, nowhere
from hamgr.config.linuxha.this_machine import this_machine
from hamgr.config.linuxha.toml_out import text_of
from hamgr.config.model import DEFAULT_HA_DIR
from hamgr.links.keyfile import read_keys, write_keys
from hamgr.links.keys import KeyFileError
from hamgr.resources.kinds import RESOURCE_KINDS


def convert(args: argparse.Namespace) -> tuple[str, list[str]]:
    """The text of hamgr.toml, and the remarks on it. Raises ConfigError."""
    directory: Path = (args.sources[0] if args.sources else DEFAULT_HA_DIR).absolute()
    _, draft = config_of(directory, this_machine(args.node), RESOURCE_KINDS)
    if args.key_file is not None:
        _make_key_file(draft, directory, args.key_file.absolute())
    return text_of(draft, directory), [str(note) for note in draft.notes]


def _make_key_file(draft: Draft, directory: Path, file: Path) -> None:
    """One that holds these keys already is left alone: the command may be given twice."""
    keys = read_keys(directory / AUTHKEYS)
    if not file.exists():
        write_keys(file, keys)
    elif read_keys(file) != keys:
        raise KeyFileError(file, "a file with other keys", "a new file: keys are never overwritten")
    draft.put(nowhere(directory / AUTHKEYS, "authkeys"), "cluster", "key_file", value=str(file))
