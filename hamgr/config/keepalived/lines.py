"""The lines of keepalived.conf as one node sees them, after includes, `@host`, `$NAME`, `~SEQ` and `~LST`."""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Iterator
from pathlib import Path

from hamgr.config.linuxha.draft import Draft
from hamgr.config.linuxha.lines import Line
from hamgr.config.problems import ConfigError, Problem
from hamgr.machine.text import TextError, plain, read_text

HOME = Path("/etc/keepalived")
MOST_LINES = 50_000
LONGEST_LINE = 16_384
DEEPEST = 16

QUOTED = r""""(?:\\.|[^"\\])*"|'[^']*'"""
_CODE = re.compile(rf"(?:{QUOTED}|(?!(?<!\S)//(?!\w+/))[^#!])*")
"""`//` is no comment for keepalived, but works as one after a value."""
_PASSWORD = re.compile(rf"\b(auth_pass)[\s=:]+(?!\{{\{{\s|<%=)(?:{QUOTED}|\S)+")
_VARIABLE = re.compile(r"\$\{(\w+)\}|\$(\w+)(?=\s|$)")
_TEMPLATE = re.compile(r"\{\{|\{%|<%|\$\{")
_OF_A_COMMAND = re.compile(r"""(?:sh -c|--format|inspect -f)[ =]+\\?['"].*""")
"""A shell has its own `${`, and docker its own `{{`."""


def copy_of(path: Path, main: Path) -> Path:
    """The directory of a node's keepalived.conf stands for that node's /etc/keepalived."""
    return main.parent / path.relative_to(HOME) if path.is_relative_to(HOME) else path


class Lines:
    """hosts: the names after `@`. included: the other files that were read, each with its `include` line."""

    def __init__(self, draft: Draft, node: str, main: Path) -> None:
        self._draft, self._main = draft, main
        self.own_names = {node, node.partition(".")[0]}
        self._values = {"_INSTANCE": node.partition(".")[0], "_HASH": "#", "_BANG": "!"}
        self._open: list[str] = []
        self._count = 0
        self.hosts: dict[str, Line] = {}
        self.included: dict[str, Line] = {}

    def read(self, file: Path) -> Iterator[tuple[Line, str]]:
        """Each line's place and text. Raises ConfigError if the rest of the file can't be understood."""
        try:
            rows = enumerate(plain(read_text(file)).split("\n"), 1)
        except OSError as error:
            why = TextError.of(file, error)
            raise ConfigError((Problem(file, why.where, why.found, why.allowed),)) from None
        self._open.append(os.path.realpath(file))
        for number, row in rows:
            text = _code(row)
            is_definition = re.match(r"(@\S+\s+)?\$\w+=", text)
            while is_definition and text.endswith("\\") and len(text) <= LONGEST_LINE:
                text = f"{text[:-1].rstrip()}\n{_code(next(rows, (0, ''))[1])}"
            if text:
                yield from self._expanded(Line(file, number, ""), text, 0)
        self._open.pop()

    def _expanded(self, at: Line, text: str, depth: int) -> Iterator[tuple[Line, str]]:
        self._count += 1
        if depth > DEEPEST:
            raise fatal(at, "a $NAME that contains itself", f"up to {DEEPEST} levels of replacement")
        if self._count > MOST_LINES or len(text) > LONGEST_LINE:
            raise fatal(at, "too much text", f"{MOST_LINES} lines of up to {LONGEST_LINE} characters")
        if match := re.fullmatch(r"@(\^?)(\S+)\s*(.*)", text, re.DOTALL):
            self.hosts.setdefault(match[2], Line(at.file, at.number, f"@{match[2]}"))
            if (match[2] in self.own_names) != bool(match[1]):
                yield from self._expanded(at, match[3], depth + 1)
        elif match := re.fullmatch(r"\$(\w+)=(.*)", text, re.DOTALL):
            self._values[match[1]] = match[2].strip()
        elif match := re.fullmatch(r"~(SEQx?|LST)\s*\(([^)]*)\)\s*(.*)", text):
            for values in _rounds(at, match[1], self._replaced(at, match[2])):
                self._values |= values
                yield from self._expanded(at, match[3], depth + 1)
        elif (replaced := self._replaced(at, text)) != text:
            for row in replaced.split("\n"):
                yield from self._expanded(at, row.strip(), depth + 1)
        elif match := _TEMPLATE.search(_OF_A_COMMAND.sub("", text)):
            allowed = f"a rendered file. Import {HOME}/keepalived.conf of each node"
            raise fatal(at, f"a template (`{match[0]}`)", allowed)
        elif not "".join(text.split()).isprintable():
            raise fatal(at, "a control character", "the text of a keepalived.conf")
        elif match := re.fullmatch(r"include[rmwba]?\s+(.+)", text):
            yield from self._include(Line(at.file, at.number, "include"), match[1].strip("\"'"))
        else:
            yield at, text

    def _replaced(self, at: Line, text: str) -> str:
        folder, main = at.file.parent, self._main.parent
        self._values["_PWD"] = str(HOME / folder.relative_to(main) if folder.is_relative_to(main) else folder)
        return _VARIABLE.sub(lambda name: self._values.get(name[1] or name[2], name[0]), text)

    def _include(self, line: Line, written: str) -> Iterator[tuple[Line, str]]:
        if written.count(",") > DEEPEST:
            raise fatal(line, "too many alternatives", f"up to {DEEPEST}")
        for pattern in map(Path, _alternatives(written)):
            folder = line.file.parent
            if pattern.is_relative_to(HOME):
                folder, pattern = self._main.parent, pattern.relative_to(HOME)
            wanted = folder / pattern
            files = [folder / name for name in sorted(glob.glob(str(pattern), root_dir=folder))]
            files = [file for file in files if not os.path.isdir(file)]
            if not files and re.search(r"[*?\[{]", written) and os.path.isdir(wanted.parent):
                self._draft.note(line, f"no file matches {wanted}. If the node has such files, copy them there")
            elif not files:
                self._draft.wrong(line, f"no file {wanted}", f"files that exist. Copy the node's whole {HOME}")
            for file in files:
                if os.path.realpath(file) in self._open or len(self._open) > DEEPEST:
                    raise fatal(line, f"a loop of includes through {file}", "files that do not include themselves")
                self.included[os.path.realpath(file)] = line
                yield from self.read(file)


def fatal(at: Line, found: str, allowed: str) -> ConfigError:
    return ConfigError((Problem(at.file, f"line {at.number}", found, allowed),))


def _code(row: str) -> str:
    """Without the comment, and without the password, which may contain quotes and braces."""
    match = _CODE.match(_PASSWORD.sub(r"\1", row[: 2 * LONGEST_LINE]))
    assert match is not None
    return match[0].strip()


def _alternatives(pattern: str) -> list[str]:
    """a.conf and b.conf for {a,b}.conf."""
    if not (match := re.fullmatch(r"(.*)\{([^{}]*,[^{}]*)\}(.*)", pattern)):
        return [pattern]
    return list(dict.fromkeys(one for word in match[2].split(",") for one in _alternatives(match[1] + word + match[3])))


def _rounds(at: Line, kind: str, text: str) -> Iterator[dict[str, str]]:
    """The variables of each round of ~SEQ or ~LST."""
    try:
        parts = re.findall(r"\{([^}]*)\}", text) or text.split(",")
        names, *rows = ([word.strip() for word in part.split(",")] for part in parts)
        if kind == "LST":
            yield from (dict(zip(names, row, strict=True)) for row in rows)
            return
        *before, end = (int(row[0], 0) for row in rows)
        start = before[0] if before else 1 if end > 0 else -1
        step = before[1] if before[1:] else 1 if end >= start else -1
        for number in range(start, end + (1 if step > 0 else -1), step):
            yield {names[0]: format(number, "x" if kind == "SEQx" else "d")}
    except ValueError:
        raise fatal(at, f"a wrong ~{kind}", "~SEQ(NAME, START, STEP, END) or ~LST(NAME, VALUE, ...)") from None
