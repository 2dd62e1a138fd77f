"""One import at work: its draft, its questions, and the lines that it marks for the administrator."""

from __future__ import annotations

import re
from collections.abc import Callable, Container
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from hamgr.config.addresses import free_name
from hamgr.config.keepalived.blocks import Entry
from hamgr.config.linuxha.draft import Draft
from hamgr.config.linuxha.lines import Line
from hamgr.config.problems import ConfigWarning, describe
from hamgr.config.table import MARK

Values = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Question:
    """option: answers it on the command line. subject: the NAME of `--option NAME=ANSWER`."""

    text: str
    option: str
    check: Callable[[str], str]
    subject: str = ""


class Reading(Draft):
    """ask: returns "" for a question that stays open. script_user: runs the scripts for which the files name none."""

    program = "keepalived"

    def __init__(self, ask: Callable[[Question], str] = lambda _: "", script_user: str = "") -> None:
        super().__init__()
        self.ask, self.script_user = ask, script_user
        self.marks: list[ConfigWarning] = []
        self._noted: dict[tuple[str, str], set[Line]] = {}

    def name_of(self, file: Path) -> str:
        """Every node's file may be named keepalived.conf."""
        return str(Path(*file.parts[-2:]))

    def note(self, line: Line, text: str) -> None:
        """For one file only, though most lines are in the file of every node."""
        noted = self._noted.setdefault((line.text, text), set())
        if line not in noted and next(iter(noted), line).file == line.file:
            noted.add(line)
            super().note(line, text)

    def mark(self, line: Line, text: str, table: Values | None = None) -> None:
        """Add a line that hamgr refuses to load, by default to [cluster]."""
        table = self.tables.setdefault("cluster", {}) if table is None else table
        if text not in table.values():
            table[free_name(MARK, table)] = text
            self.marks.append(ConfigWarning(line.file, line.key, text))

    def number(self, entry: Entry | None, default: float, lowest: float, highest: float) -> float:
        if entry is None:
            return default
        # keepalived reads "2s" as 2.
        match = re.fullmatch(r"([-+]?(?:[0-9]+\.?[0-9]*|\.[0-9]+))s?;?", entry.value)
        if not match or not lowest <= float(match[1]) <= highest:
            self.wrong(entry.line, describe(entry.value), f"a number from {lowest:g} to {highest:g}")
            return default
        if set(entry.args[1:]) - {"reverse", "noreverse"}:
            self.note(entry.line, "the words after the number are left out. Each setting needs its own line")
        return float(match[1])


def name_for(word: str, taken: Container[str]) -> str:
    """keepalived allows more signs in a name than hamgr does."""
    return free_name(re.sub(r"[^A-Za-z0-9_-]+", "-", word).strip("-_")[:56] or "vrrp", taken)
