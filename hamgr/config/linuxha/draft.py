"""The tables that Heartbeat's files make, and from which line each of them comes.

The tables are those of a hamgr.toml. So one reader checks both forms, and one model comes out of both; here its
mistakes get the file and the line that an administrator of Heartbeat knows.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from hamgr.config.linuxha.lines import Line
from hamgr.config.problems import ConfigError, ConfigWarning, Problem
from hamgr.config.table import key_of

MOST_MISTAKES = 100

_MADE_UP = re.compile(r"\bresource (?P<group>[\w-]+)/[\w-]+")
"""How the tables' reader names a resource. Nobody wrote that name in haresources."""


class Draft:
    """notes: what hamgr does differently, or leaves out. problems: the mistakes so far. waiting: those that may be none
    once the interfaces of this machine are up. implied: the `ucast` lines for this machine's own addresses that ha.cf
    lacks. has_media: ha.cf names a link, whether or not it became a table."""

    program = "Heartbeat"

    def __init__(self) -> None:
        self.tables: dict[str, Any] = {}
        self.origins: dict[str, Line] = {}
        self.notes: list[ConfigWarning] = []
        self.problems: list[Problem] = []
        self.waiting: list[Problem] = []
        self.implied: list[str] = []
        self.has_media = False

    def name_of(self, file: Path) -> str:
        """In the comments of hamgr.toml."""
        return file.name

    def put(self, line: Line, *path: str, value: Any) -> None:
        """Set the key at `path`; a table is added to one that is there."""
        *tables, name = path
        table, where = self.tables, ""
        for part in tables:
            table = table.setdefault(part, {})
            where = key_of(where, part)
        table[name] = value
        self.origins[key_of(where, name)] = line

    def note(self, line: Line, text: str) -> None:
        self.notes.append(ConfigWarning(line.file, line.key, text))

    def wrong(self, line: Line, found: str, allowed: str) -> None:
        """Raises ConfigError when there are so many mistakes that this can't be the right file."""
        self._keep(Problem(line.file, line.key, *_with_sign(line, found, allowed)))

    def _keep(self, problem: Problem) -> None:
        self.problems.append(problem)
        if len(self.problems) >= MOST_MISTAKES:
            last = Problem(problem.file, "the file", f"{MOST_MISTAKES} mistakes so far", f"a file of {self.program}")
            raise ConfigError((*self.problems, last))

    def can_read(self, line: Line) -> bool:
        """Notes a line's odd sign: as a mistake, or as a warning if it may be meant."""
        if (sign := line.odd_sign) is None:
            return True
        if line.is_readable:
            self.note(line, f"this line has {sign[0]}, and hamgr uses it as it is. Did you mean {sign[1]}?")
        else:
            self._keep(Problem(line.file, line.key, *sign))
        return line.is_readable

    def wrong_for_now(self, line: Line, found: str, allowed: str) -> None:
        self.waiting.append(Problem(line.file, line.key, found, allowed))

    def origin(self, key: str) -> Line | None:
        """The line that made a key, or the table around it."""
        while key:
            if key in self.origins:
                return self.origins[key]
            key = key[: max(key.rfind("."), key.rfind("["), 0)]
        return None

    def located(self, problem: Problem) -> Problem:
        """A mistake of the tables' reader, at its line. A key that no line made keeps its name."""
        lines = [line for key in problem.key.split(", ") if (line := self.origin(key)) is not None]
        if not lines:
            return problem
        line = max(lines, key=lambda line: line.number)  # rather a line than a default
        return Problem(
            line.file, line.key, *_with_sign(line, self._by_lines(problem.found, line.file), problem.allowed)
        )

    def located_warning(self, warning: ConfigWarning) -> ConfigWarning:
        """A warning about the tables, at its line if it has one."""
        line = self.origin(warning.key)
        return ConfigWarning(line.file, line.key, warning.text) if line is not None and line.number else warning

    def _by_lines(self, text: str, file: Path) -> str:
        def written(match: re.Match[str]) -> str:
            line = self.origin(f"group.{match['group']}.resource")
            if line is None or not line.number:
                return match[0]
            return f"line {line.number}" + ("" if line.file == file else f" of {line.file.name}")

        return _MADE_UP.sub(written, text)


def _with_sign(line: Line, found: str, allowed: str) -> tuple[str, str]:
    """An odd sign is the likely cause of a mistake in its line, and is hard to see."""
    sign = line.odd_sign
    return found, f"{allowed}. The line has {sign[0]}: write {sign[1]}" if sign else allowed


def nowhere(file: Path, word: str) -> Line:
    """In place of a line: for what is said of a whole file."""
    return Line(file, 0, word)
