"""The clusters that `hamgr login` has stored: one private directory each, in ~/.config/hamgr/clusters."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from hamgr.client.errors import LoginError
from hamgr.config import addresses, toml_text
from hamgr.config.problems import ConfigError, Problem, describe
from hamgr.machine.files import private_directory, replace_file
from hamgr.machine.text import read_pem
from hamgr.machine.words import first_few

VERSION = 1
DEFAULT_PORT = 5414
ADDRESS = 'an address or host name, with an optional port: "10.0.0.1:5414", "[fd00::1]:5414"'

_FILE = "cluster.toml"
_COPIES = {"ca": "ca.pem", "certificate": "user.pem", "key": "user.key"}
_KEYS = ("version", "cluster", *_COPIES, "nodes")


@dataclass(frozen=True)
class Login:
    """name: the user's name for the cluster. cluster: its own name. nodes: the addresses of each, with ports."""

    name: str
    cluster: str
    nodes: Mapping[str, tuple[str, ...]]
    ca: Path
    certificate: Path
    key: Path


def directory() -> Path:
    """The XDG Base Directory Specification says to ignore a relative path."""
    base = Path(os.environ.get("XDG_CONFIG_HOME", ""))
    return (base if base.is_absolute() else Path(os.path.expanduser("~/.config"))) / "hamgr" / "clusters"


def known_clusters() -> list[str]:
    """The names that `Client` and `hamgr --cluster` take, sorted."""
    return sorted(file.parent.name for file in directory().glob(f"*/{_FILE}"))


def file_of(name: str) -> Path:
    if allowed := addresses.check_node_name(name):
        raise LoginError(f"found the cluster name {name!r}, allowed {allowed.removeprefix('a host name: ')}")
    return directory() / name / _FILE


def with_port(address: str) -> str:
    """Raises ValueError."""
    try:
        host, port = addresses.split_port(address)
    except ValueError:
        named = re.fullmatch(r"(?![\d.]+(?::|$))((?:[\w-]{1,63}\.)*[\w-]{1,63}\.?)(?::(\d{1,5}))?", address, re.ASCII)
        if named is None or not 1 <= int(named[2] or DEFAULT_PORT) <= addresses.HIGHEST_PORT:
            raise ValueError(ADDRESS) from None
        host, port = named[1], int(named[2] or DEFAULT_PORT)
    return addresses.with_port(host, port or DEFAULT_PORT)


def load(name: str) -> Login:
    """Raises LoginError."""
    file = _existing(name)
    try:
        found = toml_text.tables_of(toml_text.text_of(toml_text.read(file), file), file)
    except ConfigError as error:
        raise LoginError(str(error)) from None
    if found.get("version") != VERSION:
        raise _mistake(file, "version", found.get("version"), f"{VERSION} (a higher one needs a newer hamgr)")
    for key in found:
        if key not in _KEYS:
            raise _mistake(file, "the file", key, f"the keys {', '.join(_KEYS)}")
    found = {"cluster": name, **_COPIES, **found}
    for key in ("cluster", *_COPIES):
        if not (isinstance(found[key], str) and found[key] and found[key].isprintable()):
            raise LoginError(str(Problem(file, key, "another kind of value", "one line of text in quotes")))
    paths = {key: file.parent / os.path.expanduser(found[key]) for key in _COPIES}
    return Login(name, found["cluster"], _nodes(file, found.get("nodes")), **paths)


def _existing(name: str) -> Path:
    file = file_of(name)
    if not os.path.exists(file):
        known = f"known are {first_few(names, 10)}" if (names := known_clusters()) else f"{directory()} has none"
        raise LoginError(f"no cluster {name} is known here ({known}). To add it, run: hamgr login")
    return file


def _nodes(file: Path, table: Any) -> dict[str, tuple[str, ...]]:
    if not isinstance(table, dict) or not table:
        raise _mistake(file, "nodes", table or None, 'a table [nodes] with lines such as a = ["10.0.0.1:5414"]')
    nodes = {}
    for node, value in table.items():
        if allowed := addresses.check_node_name(node):
            raise _mistake(file, "nodes", node, allowed)
        listed = value if isinstance(value, list) and value else [value]
        try:
            nodes[node] = tuple(with_port(one if isinstance(one, str) else "") for one in listed)
        except ValueError:
            raise _mistake(file, f"nodes.{node}", value, ADDRESS) from None
    return nodes


def _mistake(file: Path, key: str, found: object, allowed: str) -> LoginError:
    return LoginError(str(Problem(file, key, "nothing" if found is None else describe(found), allowed)))


def store(login: Login) -> Path:
    """Keep it, with copies of its certificate files. Returns the file that lists the nodes. Raises OSError."""
    file = file_of(login.name)
    copies = {copy: read_pem(getattr(login, key)) for key, copy in _COPIES.items()}
    private_directory(file.parent)
    for copy, content in copies.items():
        replace_file(file.parent / copy, content)
    lines = ["# Written by `hamgr login`. You may edit it.", f"version = {VERSION}"]
    lines += [f"{key} = {json.dumps(value)}" for key, value in {"cluster": login.cluster, **_COPIES}.items()]
    lines += ["", "[nodes]", *(f"{json.dumps(node)} = {json.dumps(at)}" for node, at in login.nodes.items())]
    replace_file(file, "\n".join([*lines, ""]).encode())
    return file


def forget(name: str) -> None:
    """Delete what `store` wrote. The user's own files stay. Raises LoginError and OSError."""
    home = _existing(name).parent
    for one in (*_COPIES.values(), _FILE):
        (home / one).unlink(missing_ok=True)
    if not home.is_symlink() and not any(home.iterdir()):
        home.rmdir()
