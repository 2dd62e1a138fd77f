"""keepalived.conf as a tree. Each entry remembers whether it was taken, so that none is dropped without a word."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from hamgr.config.keepalived.lines import DEEPEST, QUOTED, fatal
from hamgr.config.linuxha.draft import Draft, nowhere
from hamgr.config.linuxha.lines import Line

_TOKEN = re.compile(rf"[{{}}]|(?:{QUOTED}|[^\s{{}}])+")
_NAMED = ("vrrp_instance", "vrrp_sync_group", "vrrp_script", "vrrp_track_process", "vrrp_track_file", "virtual_server")


@dataclass(slots=True, eq=False)
class Entry:
    """A keyword with its arguments and its block. line: for messages; it has no word that may be a password."""

    line: Line
    word: str
    args: list[str] = field(default_factory=list)
    block: list[Entry] = field(default_factory=list)
    taken: bool = False

    @property
    def value(self) -> str:
        return self.args[0] if self.args else ""

    @property
    def is_on(self) -> bool:
        return self.value.lower() not in ("off", "false", "no")

    def all(self, *words: str) -> list[Entry]:
        found = [entry for entry in self.block if entry.word in words]
        for entry in found:
            entry.taken = True
        return found

    def one(self, *words: str) -> Entry | None:
        """The last one counts."""
        return next(reversed(self.all(*words)), None)

    def text(self, *words: str) -> str:
        return entry.value if (entry := self.one(*words)) else ""

    def items(self, *words: str) -> list[Entry]:
        """The lines of the blocks that are lists."""
        found = [item for entry in self.all(*words) for item in entry.block]
        for item in found:
            item.taken = True
        return found


def tree(draft: Draft, file: Path, lines: Iterable[tuple[Line, str]]) -> Entry:
    """Raises ConfigError."""
    path = [Entry(nowhere(file, "the file"), "")]
    continued = False
    for at, text in lines:
        words: list[str] = []
        for token in (*_TOKEN.findall(text), ""):
            if token not in ("{", "}", ""):
                words.append(token)
                continue
            if words and path[-1].word != "authentication":
                path[-1].block.append(_entry(draft, at, words, continued))
            words = []
            if token == "{":
                if not path[-1].block or len(path) > DEEPEST:
                    raise fatal(at, "a `{` that can't start a block here", "a `}` for each block before it")
                path.append(path[-1].block[-1])
            elif token == "}":
                if len(path) == 1:
                    raise fatal(at, "a `}` that closes no block", "one `}` for each `{`")
                path.pop()
        continued = text.endswith("\\") or '"' in re.sub(QUOTED, "", text)
    if path[1:]:
        raise fatal(path[-1].line, f"no `}}` that closes {path[-1].line.word}", "one `}` for each `{`")
    return path[0]


def _entry(draft: Draft, at: Line, tokens: list[str], continued: bool) -> Entry:
    """continued: it may be the rest of a command, so its first word may be a password."""
    word, *args = (re.sub(QUOTED, lambda text: text[0][1:-1].replace('\\"', '"'), token) for token in tokens)
    shown = "?" if continued or word.startswith("-") else re.split(r"[=\s]", word)[0] or "?"
    line = Line(at.file, at.number, shown, args[0] if args and word in _NAMED else "")
    if any('"' in re.sub(QUOTED, "", token) for token in tokens):
        draft.wrong(line, "a quote that is not closed", "both quotes on one line")
    return Entry(line, word, args)
