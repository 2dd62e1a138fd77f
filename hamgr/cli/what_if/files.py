"""Reads a configuration on any machine, also on one that is no node of its cluster."""

from __future__ import annotations

import ipaddress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from hamgr.cli import target
from hamgr.config import toml, toml_text
from hamgr.config.kinds import Kinds
from hamgr.config.linuxha.build import AUTHKEYS, HA_CF, config_of, draft_of
from hamgr.config.linuxha.lines import lines_of
from hamgr.config.linuxha.this_machine import Here, this_machine
from hamgr.config.model import Config
from hamgr.config.problems import ConfigError


@dataclass(frozen=True, slots=True)
class File:
    """tables: those of its TOML, or what Heartbeat's files come to. note: what had to be guessed."""

    config: Config
    tables: dict[str, Any]
    note: str = ""


def kinds() -> Kinds | None:
    """hamgr-client has none, and takes the options of resources unchecked."""
    if target.is_client_only():
        return None
    from hamgr.resources.kinds import RESOURCE_KINDS

    return RESOURCE_KINDS


def from_text(text: bytes, path: Path) -> File:
    """Raises ConfigError."""
    config = toml.parse(text, path, kinds())
    return File(config, toml_text.tables_of(toml_text.text_of(text, path), path))


def from_path(path: Path) -> File:
    """Raises ConfigError."""
    if not path.is_dir():
        return from_text(toml_text.read(path), path)
    try:
        return _from_heartbeat(path, this_machine(""))
    except ConfigError:
        if (here := _first_node(path)) is None:
            raise
    return replace(_from_heartbeat(path, here), note="the ucast lines are taken to be in the order of the nodes")


def _from_heartbeat(directory: Path, here: Here) -> File:
    """The keys do not matter here, so they may be missing."""
    try:
        config, draft = config_of(directory, here, kinds())
    except ConfigError as error:
        if others := tuple(one for one in error.problems if one.file.name != AUTHKEYS):
            raise ConfigError(others) from None
        draft = draft_of(directory, here)
        config = toml.build(directory, draft.tables, kinds(), "")
    return File(config, draft.tables)


def _first_node(directory: Path) -> Here | None:
    """Only a node knows whose address a `ucast` line has. None if there is no such line."""
    lines = list(lines_of(directory / HA_CF))
    nodes = [name.lower() for line in lines if line.word.lower() == "node" for name in line.words]
    media: dict[str, list[str]] = {}
    for line in lines:
        if line.word.lower() == "ucast" and len(line.words) == 2:
            media.setdefault(line.words[0], []).append(line.words[1])
    if not nodes or not media:
        return None
    # A file with fewer lines than nodes names only the others.
    hosts = {
        address: (node,)
        for addresses in media.values()
        for address, node in zip(reversed(addresses), reversed(nodes), strict=False)
    }
    return Here(
        (nodes[0],), hosts, lambda address: hosts.get(address) == (nodes[0],), lambda _, peer: _beside(peer, hosts)
    )


def _beside(peer: str, taken: dict[str, tuple[str]]) -> str:
    """A free address next to this one."""
    address = ipaddress.ip_address(peer.partition("%")[0])
    near = (type(address)(int(address) ^ bits) for bits in (3, 1, 2, *range(4, 64)))
    return next(str(one) for one in near if str(one) not in taken)
