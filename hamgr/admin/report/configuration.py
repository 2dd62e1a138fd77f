"""Puts a node's configuration into its report. Each file is written anew from its values, so no comment survives."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import tomlkit

from hamgr.admin.redaction import Redaction
from hamgr.admin.report.job import Job
from hamgr.config import source, toml, toml_text
from hamgr.config.linuxha.build import AUTHKEYS, HA_CF, HARESOURCES, MORE
from hamgr.config.linuxha.directives import DIRECTIVES
from hamgr.config.linuxha.lines import Line, joined_lines_of, lines_of
from hamgr.config.problems import ConfigError
from hamgr.machine.text import read_text
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.v1 import admin_pb2 as pb

_HEAD = "# Written by `hamgr report`, without comments. *** stands for a hidden value.\n"
_MISTAKEN = "it has mistakes, so hamgr can't tell where its secrets are. See check.txt"
_OLDER = ("previous", "running", "edited")

_PUBLIC_WORDS = {"stonith_host": 2, "stonith": 2, "respawn": 2, "env": 0}
"""Directives of ha.cf of which only the first words are shown."""

_PUBLIC_LINE = re.compile(r"\s*(\[[\w.\[\]-]+\s*$|(name|nodes?|kind|agent|unit|interface)\s*=[^#=]*(#|$))")


class Configuration:
    """`redaction` learns the secrets of these files, of their earlier versions, and of the files they name."""

    def __init__(self, report: pb.NodeReport, redaction: Redaction) -> None:
        self._report, self._redaction = report, redaction
        self._tables: dict[str, dict[str, Any]] = {}

    def add(self, job: Job) -> None:
        path = Path(job.config)
        is_valid = self._check(path, job.node)
        if os.path.isdir(path):
            self._heartbeat(path, is_valid)
        else:
            self._toml(path, job.running_text.encode("latin-1"), is_valid)
        for file in sorted(self._redaction.files):
            self._report.left_out[file] = "it holds secrets"
            for line in _text(Path(file)).splitlines():
                self._secret_line(line)
        for name, tables in self._tables.items():
            self._report.files[name] = _HEAD + tomlkit.dumps(self._redaction.scrub_values(tables))

    def _check(self, path: Path, node: str) -> bool:
        try:
            loaded = source.load(path, RESOURCE_KINDS, node)
        except ConfigError as error:
            lines = [f"{one.file}: {one.key}: allowed {one.allowed}\n" for one in error.problems]
            self._report.files["check.txt"] = "".join(lines)
            self._report.left_out["the mistaken values"] = "they may be secrets. `hamgr check` shows them"
            return False
        self._redaction.learn(loaded.config)
        self._redaction.files.add(str(loaded.config.key_file))
        self._report.files["check.txt"] = "".join(f"{line}\n" for line in (f"{path}: valid", *loaded.warnings))
        return True

    def _secret_line(self, line: str) -> None:
        if key := re.fullmatch(r"\s*\d+\s+(?:[\w-]+\s+)?(.+)", line):  # as in a key file
            self._redaction.secret(key[1])
        elif not re.match(r"#( |$)|(auth|active) \d+", line):
            self._redaction.secret(line)

    # -- TOML ---------------------------------------------------------------------------------------------------

    def _toml(self, path: Path, running: bytes, is_valid: bool) -> None:
        if running:
            self._show("hamgr.toml", _tables(running, path))
        if not running or not _holds(path, running):
            self._toml_file("hamgr.edited.toml" if running else "hamgr.toml", path, is_valid)
        for ending in _OLDER:  # the logs are older than the last push
            older = Path(f"{os.path.realpath(path)}.{ending}")
            try:
                toml.load(older, RESOURCE_KINDS)
                self._redaction.table(toml.tables_in(older))
            except ConfigError:
                self._suspect(older)

    def _toml_file(self, name: str, path: Path, is_valid: bool) -> None:
        if is_valid:
            self._show(name, toml.tables_in(path))
        else:
            self._suspect(path)
            self._report.left_out[str(path)] = _MISTAKEN if _text(path) else "it is missing, empty or unreadable"

    def _show(self, name: str, tables: dict[str, Any]) -> None:
        self._tables[name] = self._redaction.table(tables)

    def _suspect(self, path: Path) -> None:
        """In a file with mistakes, nearly every value may be a secret."""
        for line in _text(path).splitlines():
            if public := _PUBLIC_LINE.match(line):
                self._redaction.public(re.findall(r"[\w-]+", public[0]))
            elif not line.lstrip().startswith("#"):
                self._redaction.guess(re.sub(r"[\w-]+ += ", "", line).strip())
                for name, _, value in re.findall(r"""([\w-]+)\s*=\s*(["'])(.*?)(?:\2|$)""", line):
                    self._redaction.parameter(name, value)
                    if "://" in value:
                        self._redaction.value("url", value)

    # -- Heartbeat's files --------------------------------------------------------------------------------------

    def _heartbeat(self, directory: Path, is_valid: bool) -> None:
        self._redaction.files.add(str(directory.absolute() / AUTHKEYS))
        self._lines(directory / HA_CF, lines_of, self._directive)
        self._lines(directory / HARESOURCES, joined_lines_of, self._resources)
        if os.path.exists(directory / MORE):
            self._toml_file(MORE, directory / MORE, is_valid)

    def _lines(self, file: Path, read: Callable[[Path], Iterator[Line]], shown: Callable[[Line], str]) -> None:
        try:
            text = _HEAD + "".join(f"{shown(line)}\n" for line in read(file))
        except ConfigError:
            self._report.left_out[str(file)] = "it can't be read. See check.txt"
        else:
            self._report.files[file.name] = text.encode(errors="replace").decode()

    def _directive(self, line: Line) -> str:
        if line.word not in DIRECTIVES:
            return self._redaction.guess(line.text)
        words = line.rest.split()
        if line.word == "stonith" and words:
            self._redaction.files.add(str(line.file.parent / words[-1]))
        public = _PUBLIC_WORDS.get(line.word, len(words))
        self._redaction.public(words[:public])
        return " ".join([line.word, *words[:public], *self._redaction.arguments(words[public:])])

    def _resources(self, line: Line) -> str:
        resources = (word.split("::") for word in line.text.split())
        return " ".join("::".join(self._redaction.value("command", words)) for words in resources)


def _tables(content: bytes, path: Path) -> dict[str, Any]:
    return toml_text.tables_of(toml_text.text_of(content, path), path)


def _holds(path: Path, content: bytes) -> bool:
    with suppress(ConfigError):
        return toml_text.read(path) == content
    return False


def _text(path: Path) -> str:
    try:
        return read_text(path)
    except OSError:
        return ""
