"""Heartbeat's files line by line: comments off, continuations joined, each line with its number.

Heartbeat cuts ha.cf and haresources at the first "#" of a line, wherever it stands; authkeys only has whole lines of
comment, because a secret may contain one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from hamgr.config.problems import ConfigError, Problem
from hamgr.machine.text import INVISIBLE, SPACES, TextError, as_latin1, decode_exactly, odd_sign, read_bytes, stray_byte

MOST_WORDS = 2_000
MOST_RESOURCE_WORDS = 10_000
"""Outside comments, in ha.cf and in haresources. Each link and resource is compared with the others."""

LATIN1_SPACE = "\udca0"
"""The non-breaking space of a file that is not UTF-8."""

_LONGEST_WORD = 63
_BLANKS = dict.fromkeys(map(ord, SPACES + LATIN1_SPACE), " ") | dict.fromkeys(map(ord, INVISIBLE), "")

_SEPARATORS = re.compile(r"[,\s]+")
"""Heartbeat takes commas for blanks between the words of ha.cf."""


@dataclass(frozen=True, slots=True)
class Line:
    """A line that says something. rest: what follows its first word, as it is written."""

    file: Path
    number: int
    word: str
    rest: str = ""

    @property
    def key(self) -> str:
        """What a message names the line by."""
        word = "".join(sign if sign.isprintable() else "?" for sign in self.word[:_LONGEST_WORD])
        return f"line {self.number} ({word})" if self.number else self.word

    @property
    def words(self) -> list[str]:
        """The words after the first; commas count as blanks."""
        return [word for word in _SEPARATORS.split(self.rest) if word]

    @property
    def public_rest(self) -> str:
        """For messages. The parameters of a stonith device may hold a password: HOST and TYPE are enough."""
        words = self.rest.split(None, 2)
        return f"{words[0]} {words[1]} ..." if self.word.startswith("stonith") and len(words) > 2 else self.rest

    @property
    def is_readable(self) -> bool:
        return all(word.isprintable() for word in self.text.split())

    @property
    def odd_sign(self) -> tuple[str, str] | None:
        """A sign that an editor may have put there, and what was meant. Paths and passwords are never guessed."""
        words = " ".join(self.text.split())
        if (sign := odd_sign(as_latin1(words))) or self.is_readable:
            return sign
        if stray_byte(words) >= 0:
            return "a character that is not UTF-8 (Latin-1?)", "text in UTF-8"
        code = next(ord(sign) for sign in words if not sign.isprintable())
        return f"the control character U+{code:04X}", "text in UTF-8 without control characters"

    @property
    def text(self) -> str:
        return f"{self.word} {self.rest}".strip()


def lines_of(file: Path) -> Iterator[Line]:
    """The lines of ha.cf. Raises ConfigError."""
    for number, text in _without_comments(file, MOST_WORDS):
        if (line := _line(file, number, text)) is not None:
            yield line


def joined_lines_of(file: Path) -> Iterator[Line]:
    """The lines of haresources: one that ends with a backslash goes on in the next. Raises ConfigError."""
    begun, last, kept = 0, 0, ""
    # The comment goes first, as in Heartbeat: a backslash inside of one joins nothing.
    for number, text in _without_comments(file, MOST_RESOURCE_WORDS):
        if kept.endswith("\\") and number == last + 1:
            kept = kept[:-1] + text
        else:
            if (line := _line(file, begun, kept.removesuffix("\\"))) is not None:
                yield line
            begun, kept = number, text
        last = number
    if (line := _line(file, begun, kept.removesuffix("\\"))) is not None:
        yield line


def _without_comments(file: Path, most_words: int) -> Iterator[tuple[int, str]]:
    """The lines that have words, with their numbers."""
    words = 0
    for number, whole in enumerate(read(file).translate(_BLANKS).split("\n"), 1):
        if text := whole.partition("#")[0].rstrip():
            words += len(text.split())
            if words > most_words:
                allowed = f"up to {most_words} words outside comments"
                raise ConfigError((Problem(file, f"line {number}", "too many words in the file", allowed),))
            yield number, text


def read(file: Path) -> str:
    """The text of a file. Bytes that are not UTF-8 stay as surrogates; most are in comments. Raises ConfigError."""
    try:
        return decode_exactly(read_bytes(file), file)
    except OSError as error:
        why = TextError.of(file, error)
        raise ConfigError((Problem(file, why.where, why.found, why.allowed),)) from None


def _line(file: Path, number: int, text: str) -> Line | None:
    word, *rest = text.split(None, 1)[:2] or [""]
    return Line(file, number, word, rest[0].strip() if rest else "") if word else None
