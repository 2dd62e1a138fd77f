"""Turns a TOML file as people type it into tables, within limits that keep the parser fast.

Outside of quotes and comments, the signs of a word processor count as those of a keyboard. TOML allows none of them
there, so a valid file never changes.
"""

from __future__ import annotations

import re
import tomllib
from pathlib import Path
from typing import Any

from hamgr.config.problems import ConfigError, Problem
from hamgr.config.secrets import is_secret
from hamgr.core.cluster import MAX_NODES
from hamgr.machine import text as typed
from hamgr.machine.text import DOUBLE_QUOTES, SINGLE_QUOTES, TextError

MOST_BYTES = 4 << 20
MOST_ITEMS = 100_000
"""Keys, tables and items of arrays. A group takes about ten."""
MOST_LINES = 200_000
MOST_MARKS = 400_000
"""Quotes, backslashes and braces. Each costs a step in Python."""
DEEPEST = 32
"""Arrays in arrays, or parts of a dotted key. tomllib recurses on the first, and is quadratic in the second."""
LONGEST_WORD = 1000
"""Characters of a key or a number."""
_SLOW_NODES = 1000
"""More nodes than this are refused before the parser spends seconds on them."""

# Each closing quote is optional. Otherwise many opening quotes would take quadratic time.
_QUOTED = (
    r"#[^\n]*"
    r'|"""[^"\\]*(?:(?:\\.|"(?!""))[^"\\]*)*"{0,5}'
    r"|'''[^']*(?:'(?!'')[^']*)*'{0,5}"
    r'|"[^"\\\n]*(?:\\.[^"\\\n]*)*"?'
    r"|'[^'\n]*'?"
)
_MISTYPED = (
    rf'(?P<curly>[{DOUBLE_QUOTES}][^"\n{DOUBLE_QUOTES}]*["{DOUBLE_QUOTES}]'
    rf"|[{SINGLE_QUOTES}][^'\n{SINGLE_QUOTES}]*['{SINGLE_QUOTES}])"
    rf"|(?P<word>[{typed.SPACES}{typed.INVISIBLE}{typed.DASHES}]+"
    rf"|=[ \t{typed.SPACES}]*(?:True|TRUE|False|FALSE)\b)"
)


def read(path: Path) -> bytes:
    """Raises ConfigError."""
    try:
        return typed.read_bytes(path, MOST_BYTES)
    except OSError as error:
        raise _refusal(TextError.of(path, error)) from None


def text_of(content: bytes, path: Path) -> str:
    """The file as standard TOML, with its lines and comments where they were. Raises ConfigError."""
    try:
        exact = typed.decode_exactly(content, path)
        text = typed.as_latin1(exact)
        _check_counts(text, path)
        _check_passwords(exact, path)
        if not text.isascii() or any(word in text for word in ("True", "TRUE", "False", "FALSE")):
            text = re.sub(f"{_QUOTED}|{_MISTYPED}", _meant, text, flags=re.DOTALL)
        _check_limits(text, path)
    except TextError as error:
        raise _refusal(error) from None
    return text


def tables_of(text: str, path: Path) -> dict[str, Any]:
    """text: from `text_of`. Raises ConfigError."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        raise _refusal(_explained(str(error), text, path)) from None


def odd_texts(text: str) -> dict[str, int]:
    """The quoted texts that hold a sign of a word processor, each with the first line that has it."""
    found: dict[str, int] = {}
    line, counted = 1, 0
    for match in () if text.isascii() else re.finditer(_QUOTED, text, re.DOTALL):
        if not match[0].startswith("#") and typed.odd_sign(match[0]):
            line, counted = line + text.count("\n", counted, match.start()), match.start()
            found.setdefault(tomllib.loads(f"text = {match[0]}")["text"], line)
    return found


def _meant(match: re.Match[str]) -> str:
    if curly := match["curly"]:
        return typed.plain(curly[0]) + curly[1:-1] + typed.plain(curly[-1])
    return typed.plain(match[0]).lower() if match["word"] else match[0]


def _check_passwords(exact: str, path: Path) -> None:
    """Latin-1 is a guess, and `hamgr.machine.text.read_secret` says why a password gets none."""
    if typed.stray_byte(exact) < 0:
        return
    for match in re.finditer(rf"#[^\n]*|\b(\w+) *= *({_QUOTED})", exact, re.DOTALL):
        if match[1] and is_secret(match[1]) and typed.stray_byte(match[2]) >= 0:
            raise TextError(path, f"a character that is not UTF-8 in {match[1]}", typed.UTF8, _line_of(match))


def _check_counts(text: str, path: Path) -> None:
    if (lines := text.count("\n")) > MOST_LINES:
        raise TextError(path, f"{lines:,} lines", f"at most {MOST_LINES:,}")
    if (marks := sum(map(text.count, "\"'\\{}" + DOUBLE_QUOTES + SINGLE_QUOTES))) > MOST_MARKS:
        raise TextError(path, f"{marks:,} quotes, backslashes and braces", f"at most {MOST_MARKS:,}")


def _check_limits(text: str, path: Path) -> None:
    bare = re.sub(_QUOTED, lambda match: "\n" * match[0].count("\n"), text, flags=re.DOTALL)
    if "\0" in bare:
        raise TextError(path, "binary data", "a text file", bare.count("\n", 0, bare.index("\0")) + 1)
    if (nodes := len(set(re.findall(r"\n\[?node\.([\w-]+)", bare)))) > _SLOW_NODES:
        raise TextError(path, f"{nodes:,} nodes", f"at most {MAX_NODES}")
    items = sum(map(bare.count, "=,[")) - bare.count("\n[[")
    if items >= MOST_ITEMS:
        raise TextError(path, f"{items:,} keys, tables and array items", f"fewer than {MOST_ITEMS:,}")
    if match := re.search(rf"\b\w{{{LONGEST_WORD + 1}}}", bare):
        raise TextError(path, "a very long key or number", f"at most {LONGEST_WORD} characters", _line_of(match))
    if match := re.search(rf"\.(?:[\w \t-]*\.){{{DEEPEST - 1}}}", bare) or _too_deep(bare):
        raise TextError(path, "tables or arrays nested too deeply", f"at most {DEEPEST} levels", _line_of(match))


def _too_deep(bare: str) -> re.Match[str] | None:
    depth = 0
    for match in re.finditer(r"[][{}]", bare):
        depth += 1 if match[0] in "[{" else -1
        if not 0 <= depth <= DEEPEST:
            return match if depth > 0 else None  # tomllib refuses a bracket that closes nothing
    return None


def _line_of(match: re.Match[str]) -> int:
    return match.string.count("\n", 0, match.start()) + 1


def _explained(error: str, text: str, path: Path) -> TextError:
    """tomllib's complaint with its likely cause. The line itself is not shown: it may hold a password."""
    what, _, place = error.rpartition(" (at ")
    lines = text.split("\n")
    number, column = [*map(int, re.findall(r"\d+", place))] or [len(lines), len(lines[-1]) + 1]
    line = lines[number - 1][: column + LONGEST_WORD]
    bare = re.sub(_QUOTED, lambda match: "" if match[0].startswith("#") else '""', line)
    said = re.sub(_QUOTED, lambda match: "" if match[0].startswith("#") else match[0], line)
    if what.startswith(("Cannot", "Duplicate")):
        found, allowed = "a key or a table for the second time", "each key and each table once"
    elif line.startswith("```"):
        found, allowed = "a Markdown code fence (```)", "only the text between the fences"
    elif sign := typed.odd_sign("".join(one for one in said if one in DOUBLE_QUOTES + SINGLE_QUOTES)):
        found, allowed = sign
    elif what.startswith(("Unescaped", "Invalid hex")):
        found, allowed = "a backslash between double quotes", "two backslashes, or 'single quotes'"
    elif what.endswith(("'\\n'", '"\'"', "Unterminated string")):
        found, allowed = "a text without its closing quote", "a quote at each end"
    elif re.search(r"= *(?:\[ *)?(?!true\b|false\b)(?:[A-Za-z/]|[0-9.]+ ?[A-Za-z]|\d+\.\d+\.)", bare):
        found, allowed = "a value without quotes", 'a text in quotes ("2s", "eth0"), a number, true or false'
    else:
        return TextError(path, f"a syntax error in line {number}, column {column} ({what})", "TOML 1.0")
    return TextError(path, found, allowed, number)


def _refusal(error: TextError) -> ConfigError:
    found = f"{error.found} in line {error.line}" if error.line else error.found
    return ConfigError((Problem(error.file, "the file", found, error.allowed),))
