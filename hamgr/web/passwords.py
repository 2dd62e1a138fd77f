"""The users file of hamgr-web. Each line is `NAME:pbkdf2-sha256:ROUNDS:SALT:HASH`, with salt and hash in hex."""

from __future__ import annotations

import hashlib
import hmac
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from hamgr.machine.files import write_private
from hamgr.machine.text import read_text

ROUNDS = 600_000
"""OWASP's advice for PBKDF2. With scrypt or Argon2, each stranger's attempt would take tens of megabytes."""

NAME = re.compile(r"[A-Za-z0-9_.@-]{1,64}")
_LINE = re.compile(rf"({NAME.pattern}):pbkdf2-sha256:([1-9][0-9]{{0,6}}):([0-9a-f]{{32}}):([0-9a-f]{{64}})")


class UsersError(Exception):
    """The users file has a mistake. The text names the line and never shows it."""


@dataclass(frozen=True, slots=True)
class Hashed:
    rounds: int
    salt: bytes
    digest: bytes

    @classmethod
    def of(cls, password: bytes, rounds: int = ROUNDS) -> Hashed:
        salt = os.urandom(16)
        return cls(rounds, salt, hashlib.pbkdf2_hmac("sha256", password, salt, rounds))

    def matches(self, password: bytes) -> bool:
        return hmac.compare_digest(self.digest, hashlib.pbkdf2_hmac("sha256", password, self.salt, self.rounds))


def read_users(file: Path) -> dict[str, Hashed]:
    """Raises UsersError and OSError."""
    users = {}
    for number, line in enumerate(map(str.strip, read_text(file).splitlines()), 1):
        if found := _LINE.fullmatch(line):
            users[found[1]] = Hashed(int(found[2]), bytes.fromhex(found[3]), bytes.fromhex(found[4]))
        elif line and not line.startswith("#"):
            raise UsersError(f"{file}, line {number}: `hamgr-web password` did not write this line; delete it")
    return users


def write_users(file: Path, users: Mapping[str, Hashed]) -> None:
    lines = (f"{name}:pbkdf2-sha256:{one.rounds}:{one.salt.hex()}:{one.digest.hex()}\n" for name, one in users.items())
    file.parent.mkdir(parents=True, exist_ok=True)
    write_private(file, "".join(lines))
