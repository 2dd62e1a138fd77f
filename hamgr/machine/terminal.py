"""Writes text so that any terminal can show it, and so that a failed write does not stop a command halfway."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, TextIO

_UNPRINTABLE = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
"""Control characters except tab and newline, and the marks that reverse the direction of text."""

_RAW_BYTE = re.compile("[\udc80-\udcff]")
"""How Python keeps a byte of a file name that is not UTF-8."""


def printable(text: str) -> str:
    r"""The text with its control characters spelled out, as in \x1b. A service must not steer a terminal."""
    text = _RAW_BYTE.sub(lambda found: f"\\x{ord(found[0]) & 0xFF:02x}", text)
    return _UNPRINTABLE.sub(lambda found: ascii(found[0])[1:-1], text)


def is_screen(stream: TextIO) -> bool:
    """Whether a terminal reads the stream, and understands escape codes."""
    return stream.isatty() and os.environ.get("TERM", "") not in ("", "dumb", "unknown")


def has_colours(stream: TextIO) -> bool:
    monochrome = re.fullmatch(r"vt\d+|.*-(m|mono)", os.environ.get("TERM", ""))
    return is_screen(stream) and not monochrome and not os.environ.get("NO_COLOR")


class Output:
    """Stands in for a text stream. It writes printable text, and keeps an error in `failure` instead of raising it."""

    def __init__(self, stream: TextIO) -> None:
        self.stream = stream
        self.failure: OSError | None = None
        self.filters = True

    def write(self, text: str) -> int:
        coding = self.stream.encoding or "utf-8"
        shown = printable(text) if self.filters else text
        with self._attempt():
            self.stream.write(shown.encode(coding, "backslashreplace").decode(coding))
        return len(text)

    def write_bytes(self, data: bytes) -> None:
        with self._attempt():
            self.stream.flush()
            self.stream.buffer.write(data)

    def flush(self) -> None:
        with self._attempt():
            self.stream.flush()

    def drop_unwritten(self) -> None:
        """Python would try it again at the exit, and replace the exit code by 120."""
        if self.failure is not None:
            nowhere = os.open(os.devnull, os.O_WRONLY)
            os.dup2(nowhere, self.stream.fileno())
            os.close(nowhere)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.stream, name)

    @contextmanager
    def _attempt(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            self.failure = self.failure or error


def reader_is_gone() -> bool:
    """Whether standard output has failed. A command that prints for ever must ask, and then end."""
    return isinstance(sys.stdout, Output) and sys.stdout.failure is not None


@contextmanager
def own_escape_codes() -> Iterator[None]:
    """Lets the caller's colours through. The caller must pass all foreign text through `printable`."""
    out = sys.stdout
    if not isinstance(out, Output):
        yield
        return
    out.filters = False
    try:
        yield
    finally:
        out.filters = True


def write_document(text: str) -> None:
    """For output that becomes a file: behind `>` it is unchanged UTF-8, whatever the locale says."""
    out = sys.stdout
    if isinstance(out, Output) and not out.isatty() and hasattr(out.stream, "buffer"):
        out.write_bytes(text.encode(errors="surrogateescape"))
    else:
        out.write(text)
