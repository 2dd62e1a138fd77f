"""Finds what the resources of a group name: scripts, programs, configuration files, shared directories and DRBD.

Only what is surely a program or a configuration file is taken. A log or a pid file differs between any two nodes.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from hamgr.config.model import ResourceConfig
from hamgr.machine.agent_xml import MetadataError
from hamgr.resources.ocf.advice import metadata
from hamgr.resources.ocf.options import agent_of, parameters_of
from hamgr.resources.program.linuxha import locate
from hamgr.resources.program.linuxha_kind import HA_DIR
from hamgr.resources.program_options import SEARCHED, words
from hamgr.resources.systemd.unit_names import full_name

UNIT_DIRECTORIES = ("/etc/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system")
UNMERGED = "/lib/systemd/system"
"""Another directory where /lib is no link to /usr/lib."""

MOST_TEXT = 256 << 10
"""Bytes of a script or unit that are searched for paths."""

_COMMANDS = ("start", "stop", "check", "reserve", "command")
_PATH = re.compile(r"(?<![\w/.}):$])/[\w/.@+-]+(?![\w/.@+$%{*-])")
_PROGRAM = re.compile(r".*/(s?bin|libexec)/[^/]+|.*\.(sh|py|pl)")
_SETTINGS = re.compile(r".*/etc/[^/].*|.*\.(conf|cnf|cfg|ini|toml|ya?ml)")
_NOT_SETTINGS = re.compile(r"/(var/)?(run|log|proc|sys|dev)/.*|.*\.(pid|log|lock|sock)")
_CONFIG_PARAMETER = re.compile(r".*(conf|config|cfg|cnf)_?(file|path|dir)?", re.IGNORECASE)
_UNIT_LINE = re.compile(r"^\s*(?:Exec\w+|EnvironmentFile)\s*=.*", re.MULTILINE)


class Named(NamedTuple):
    """program: it must be executable. Its content counts only if it is a script: nodes are upgraded one by one."""

    path: str
    program: bool = False


def named_by(resource: ResourceConfig) -> Iterator[Named]:
    """Reads the disk, and may ask an OCF agent for its metadata."""
    options = resource.options
    if resource.kind in ("lsb", "heartbeat"):
        yield from _of_script(str(locate(str(options["script"]), str(options.get("directory", HA_DIR)))))
        yield from _among(words(resource, "args"))
    elif resource.kind == "systemd":
        yield from of_unit(full_name(str(options["unit"])), _unit_directories())
    elif resource.kind == "ocf":
        yield from _of_agent(resource)
    for key in _COMMANDS:
        if isinstance(options.get(key), list) and (command := words(resource, key)):
            # If it is missing, `hamgr check --node` says so.
            if program := command[0] if "/" in command[0] else shutil.which(command[0], path=SEARCHED):
                yield Named(program, program=True)
            yield from _among(command[1:])


def shared_directories(resources: Iterable[ResourceConfig]) -> Iterator[str]:
    """Where these resources mount something. Only the node that runs them sees what lies there."""
    for resource in resources:
        options, unit = resource.options, str(resource.options.get("unit", ""))
        found = ""
        if resource.kind in ("filesystem", "bind"):
            found = str(options["directory"])
        elif resource.kind == "ocf" and _is(resource, "agent", "filesystem"):
            found = parameters_of(options).get("directory", "")
        elif resource.kind == "heartbeat" and _is(resource, "script", "filesystem"):
            found = "".join(words(resource, "args")[1:2])
        elif unit.endswith(".mount"):  # systemd.unit(5), "String escaping"
            escaped = "/" + unit.removesuffix(".mount").replace("-", "/")
            found = re.sub(r"\\x([0-9a-f]{2})", lambda code: chr(int(code[1], 16)), escaped)
        if found.startswith("/") and found.strip("/"):
            yield os.path.normpath(found)


def drbd_resources(resources: Iterable[ResourceConfig]) -> Iterator[str]:
    for resource in resources:
        if resource.kind == "ocf" and (name := parameters_of(resource.options).get("drbd_resource")):
            yield name
        elif resource.kind == "heartbeat" and _is(resource, "script", "drbddisk"):
            yield from words(resource, "args")[:1] or ["all"]


def of_unit(unit: str, directories: Sequence[str]) -> Iterator[Named]:
    """Its file, its drop-ins, and what they name. What hamgrd itself adds lies in /run, and is left out."""
    for name in dict.fromkeys((unit, re.sub(r"@.*\.", "@.", unit))):
        for directory in directories:
            file, drop_ins = f"{directory}/{name}", f"{directory}/{name}.d"
            yield from (Named(file), Named(drop_ins))
            for path in (file, *sorted(map(str, Path(drop_ins).glob("*.conf")))):
                yield from _among(_UNIT_LINE.findall(_text(path).replace("\\\n", " ")))


def _unit_directories() -> tuple[str, ...]:
    return UNIT_DIRECTORIES if os.path.islink("/lib") else (*UNIT_DIRECTORIES, UNMERGED)


def _of_script(script: str) -> Iterator[Named]:
    """Of the paths in a script, only the programs that it puts into variables, as in DAEMON=/usr/sbin/nginx."""
    yield Named(script, program=True)
    if os.path.basename(os.path.dirname(script)) == "init.d":
        yield from (Named(f"/etc/{where}/{os.path.basename(script)}") for where in ("default", "sysconfig"))
    values = re.findall(r"^\w+=\S+", _text(script), re.MULTILINE)
    yield from (one for one in _among(value for value in values if ":" not in value) if one.program)


def _of_agent(resource: ResourceConfig) -> Iterator[Named]:
    agent, given = agent_of(resource.options), parameters_of(resource.options)
    yield Named(str(agent.path), program=True)
    yield from _among(given.values())
    defaults: dict[str, str] = {}
    with suppress(OSError, MetadataError):  # `hamgr check --node` says it
        defaults = {name: one.default or "" for name, one in metadata(agent).parameters.items()}
    for name, value in (defaults | given).items():
        if _CONFIG_PARAMETER.fullmatch(name) and value.startswith("/") and not _NOT_SETTINGS.fullmatch(value):
            yield Named(value)


def _among(texts: Iterable[str]) -> Iterator[Named]:
    for path in (os.path.normpath(path) for text in texts for path in _PATH.findall(text)):
        if _PROGRAM.fullmatch(path):
            yield Named(path, program=True)
        elif _SETTINGS.fullmatch(path) and not _NOT_SETTINGS.fullmatch(path):
            yield Named(path)


def _is(resource: ResourceConfig, option: str, name: str) -> bool:
    return re.split("[:/]", str(resource.options[option]))[-1].lower() == name


def _text(path: str) -> str:
    with suppress(OSError):
        if os.path.isfile(path):
            with open(path, "rb") as file:
                return file.read(MOST_TEXT).decode(errors="replace")
    return ""
