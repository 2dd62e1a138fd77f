"""Reads the files that people type, in the forms in which editors save them.

Every function raises OSError for a file that it can't use. `TextError` is an OSError that knows the line and the cure.
No message quotes the file, because the file may hold a password.
"""

from __future__ import annotations

import codecs
import errno
import os
import re
import select
import stat
import sys
import time
from collections.abc import Collection
from pathlib import Path

MOST_BYTES = 1 << 20
MOST_PEM_BYTES = 4 << 20
"""A bundle of all public authorities, with their descriptions, has about 1 MiB."""

UTF8 = "text that is saved as UTF-8"

SPECIAL_FILE_SECONDS = 0.3
"""How long a FIFO or a device may take to end."""

PIPELINE_SECONDS = 60.0
"""How long a shell's pipeline or a terminal may take. In `ssh a cat FILE | hamgr check /dev/stdin`, ssh may prompt."""

_OPEN = os.O_RDONLY | os.O_CLOEXEC | os.O_NONBLOCK | os.O_NOCTTY

_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # first: it begins with the mark of UTF-16
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)

SPACES = "\u00a0\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a\u202f\u205f\u3000"
INVISIBLE = "\u00ad\u200b\u200c\u200d\u200e\u200f\u2060\ufeff"
DOUBLE_QUOTES = "\u201c\u201d\u201e\u201f\u00ab\u00bb"
SINGLE_QUOTES = "\u2018\u2019\u201a\u201b"
DASHES = "\u2010\u2011\u2012\u2013\u2014\u2212"

_SIGNS = (
    (SPACES, " ", "a non-breaking or typographic space", "a plain space"),
    (INVISIBLE, "", "an invisible character", "the line without it"),
    (DOUBLE_QUOTES, '"', "a curly quote", 'a straight quote (")'),
    (SINGLE_QUOTES, "'", "a curly quote", "a straight quote (')"),
    (DASHES, "-", "a typographic dash", "a hyphen (-)"),
)
_PLAIN = {ord(sign): meant for signs, meant, _, _ in _SIGNS for sign in signs}
_NAMES = {sign: (name, meant) for signs, _, name, meant in _SIGNS for sign in signs}


class TextError(OSError):
    """A file that can't be read as text. line: from 1, or 0 for the whole file."""

    def __init__(self, file: Path, found: str, allowed: str, line: int = 0) -> None:
        super().__init__(errno.EINVAL, f"{f'line {line}: ' if line else ''}found {found}, allowed {allowed}", str(file))
        self.file, self.found, self.allowed, self.line = file, found, allowed, line

    def __str__(self) -> str:
        return f"{self.file}: {self.strerror}"

    @property
    def where(self) -> str:
        return f"line {self.line}" if self.line else "the file"

    @staticmethod
    def of(file: Path, error: OSError) -> TextError:
        """Any error of reading, in this form."""
        if isinstance(error, TextError):
            return error
        return TextError(file, error.strerror or str(error), "a file that can be read")


def read_text(file: Path, most: int = MOST_BYTES) -> str:
    """The file as `decode` gives it, with LF for CRLF."""
    return decode(read_bytes(file, most), file).replace("\r\n", "\n")


def read_bytes(file: Path, most: int = MOST_BYTES) -> bytes:
    """The bytes of a file that ends, and has at most `most` of them."""
    descriptor = os.open(file, _OPEN)
    try:
        return read_open(descriptor, file, most)
    finally:
        os.close(descriptor)


def read_open(descriptor: int, file: Path, most: int = MOST_BYTES) -> bytes:
    """As `read_bytes`, from a descriptor that was opened with O_NONBLOCK."""
    mode = os.fstat(descriptor).st_mode
    if stat.S_ISDIR(mode):
        raise IsADirectoryError(errno.EISDIR, os.strerror(errno.EISDIR), str(file))
    content = bytearray()
    began = time.monotonic()
    while len(content) <= most:
        try:
            part = os.read(descriptor, 1 << 16)
        except BlockingIOError:
            _await_more(descriptor, file, began)
            continue
        # A FIFO also reads as empty before its writer has come (fifo(7)).
        if not part and (content or not stat.S_ISFIFO(mode) or not _await_more(descriptor, file, began)):
            return bytes(content)
        content += part
    raise _too_long(file, most)


def read_input() -> str:
    """Standard input, as `decode_exactly` gives it. It has no time limit: a person may be typing."""
    content = sys.stdin.buffer.read(MOST_BYTES + 1)
    name = Path("standard input")
    if len(content) > MOST_BYTES:
        raise _too_long(name, MOST_BYTES)
    return decode_exactly(content, name)


def readable_mode(file: Path) -> int:
    """The permission bits of a file that this process can open. A FIFO does not block it."""
    with open(file, "rb", opener=lambda name, _flags: os.open(name, _OPEN)) as opened:
        return stat.S_IMODE(os.fstat(opened.fileno()).st_mode)


def _await_more(descriptor: int, file: Path, began: float) -> bool:
    """Wait for bytes (True), or for the end (False)."""
    piped = os.isatty(descriptor) or os.readlink(f"/proc/self/fd/{descriptor}").startswith("pipe:")
    limit = PIPELINE_SECONDS if piped else SPECIAL_FILE_SECONDS
    waiting = select.poll()
    waiting.register(descriptor, select.POLLIN)
    ready = waiting.poll(max(0.0, began + limit - time.monotonic()) * 1000)
    if not ready:
        raise TextError(file, f"a pipe or device that does not end within {limit:g} s", "a regular file")
    return bool(ready[0][1] & select.POLLIN)


def _too_long(file: Path, most: int) -> TextError:
    size = f"{most / (1 << 20):g} MiB" if most >= 1 << 20 else f"{most / 1024:g} KiB"
    return TextError(file, f"more than {most} bytes", f"a file of at most {size}")


def decode(content: bytes, file: Path) -> str:
    """The text of UTF-8, UTF-16, UTF-32 or Latin-1, without a byte-order mark. CRLF stays."""
    return as_latin1(decode_exactly(content, file))


def decode_exactly(content: bytes, file: Path) -> str:
    """As `decode`, but a byte that is not UTF-8 becomes a surrogate (PEP 383), so that a secret keeps its bytes."""
    encoding = _wide_encoding(content)
    try:
        text = content.decode(encoding) if encoding else content.decode("utf-8", "surrogateescape")
    except UnicodeDecodeError as error:
        line = content[: error.start].decode(encoding).count("\n") + 1
        raise TextError(file, f"damaged {encoding[:6].upper()}", UTF8, line) from None
    text = text.lstrip("\ufeff")
    return text if "\n" in text else text.replace("\r", "\n")


def _wide_encoding(content: bytes) -> str:
    for mark, encoding in _MARKS:
        if content.startswith(mark):
            return encoding
    # Without a mark, UTF-16 shows by the zero beside each of its first letters.
    if re.match(rb"(?:[^\0]\0){2}", content):
        return "utf-16-le"
    return "utf-16-be" if re.match(rb"(?:\0[^\0]){2}", content) else ""


def as_latin1(text: str) -> str:
    """A text of `decode_exactly`, with its stray bytes read as Windows-1252: Latin-1 with curly quotes."""
    if stray_byte(text) < 0:
        return text
    letters = {0xDC00 + byte: bytes([byte]).decode("cp1252", "ignore") or chr(byte) for byte in range(128, 256)}
    return text.translate(letters)


def stray_byte(text: str) -> int:
    """Where a text of `decode_exactly` has its first byte that is not UTF-8; -1 when it has none."""
    try:
        text.encode()
    except UnicodeEncodeError as error:
        return error.start
    return -1


def plain(text: str) -> str:
    """The text with a keyboard's spaces, quotes and hyphens for those of a word processor. Not for a secret."""
    return text if text.isascii() else text.translate(_PLAIN)


def odd_sign(text: str) -> tuple[str, str] | None:
    """The first sign that `plain` would change, for a message: what was found, and what was meant."""
    for sign in "" if text.isascii() else text:
        if sign in _NAMES:
            name, meant = _NAMES[sign]
            return f"{name} (U+{ord(sign):04X})", meant
    return None


def spelled(word: str, known: Collection[str]) -> str:
    """The one known word that differs from `word` only by letter case, blanks around it or typography; else `word`."""
    if word in known:
        return word
    wanted = plain(word).strip().lower()
    meant = [one for one in known if one.lower() == wanted]
    return meant[0] if len(meant) == 1 else word


def read_secret(file: Path) -> str:
    """The text of a file with passwords or tokens. Lines end with LF, and every other sign stays as it is.

    Latin-1 is refused, unless the locale names it. Only the other side knows which bytes it expects, and wrong guesses
    can lock an account.
    """
    text = decode_exactly(read_bytes(file), file).replace("\r\n", "\n").replace("\r", "\n")
    if stray_byte(text) >= 0:
        text = os.fsdecode(text.encode("utf-8", "surrogateescape"))
    if (at := stray_byte(text)) >= 0:
        line = text.count("\n", 0, at) + 1
        raise TextError(file, "a character that is not UTF-8 (Latin-1?)", UTF8, line)
    return text


def read_password(file: Path) -> str:
    """The first line of `read_secret`. Blanks belong to the password."""
    return read_secret(file).partition("\n")[0]


def read_token(file: Path, encoding: str) -> str:
    """As `read_password`, without blanks around it, for a protocol that can send only this encoding."""
    token = read_password(file).strip()
    try:
        token.encode(encoding)
    except UnicodeEncodeError as error:
        found, allowed = odd_sign(token[error.start]) or ("a character that can't be sent", "ASCII characters")
        raise TextError(file, found, allowed, 1) from None
    return token


def read_pem(file: Path) -> bytes:
    """Certificates or a key as OpenSSL reads them: ASCII, with no blanks around a line."""
    lines = plain(read_text(file, MOST_PEM_BYTES)).split("\n")
    return "\n".join(line.strip() for line in lines).encode("ascii", "replace")
