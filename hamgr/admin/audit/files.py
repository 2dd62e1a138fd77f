"""The audit record in the state directory: one JSON object a line. Every function here waits for the disk."""

from __future__ import annotations

import json
import os
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from hamgr.admin.audit.entries import END, new_id
from hamgr.machine.files import private_directory, replace_file, require_room
from hamgr.state.store import AUDIT
from hamgr.v1 import admin_pb2 as pb

VERSION = 1
"""In each line. A reader skips lines of another version, and keys that it does not know."""

RESERVE = 4 << 20
"""Bytes of the disk that the record leaves free: the node needs them for its votes."""

MOST_NOTES = 200

_PLAIN = ("revision", "time", "node", "who", "role", "address", "what", "result", "text", "ended", "repeats")
_LONGEST_LINE = 8192


class AuditFiles:
    """hamgrd alone writes the record. Commands leave notes beside it. All methods may raise OSError."""

    def __init__(self, state_dir: Path) -> None:
        self._directory = state_dir / AUDIT
        self.path = self._directory / "record.jsonl"

    def read(self, path: Path | None = None) -> Iterator[pb.AuditEntry | None]:
        """The lines of the record, or of a note; None for one that is damaged."""
        with suppress(FileNotFoundError), (path or self.path).open("rb") as file:
            while line := file.readline(_LONGEST_LINE):
                yield _entry(line)

    def append(self, entries: Iterable[pb.AuditEntry]) -> None:
        self._prepare()
        with open(os.open(self.path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600), "wb") as file:
            file.writelines(map(_line, entries))

    def sync(self) -> None:
        with self.path.open("rb") as file:
            os.fsync(file.fileno())

    def rewrite(self, entries: Iterable[pb.AuditEntry]) -> None:
        self._prepare()
        for torn in self._directory.glob(f".{self.path.name}.*"):
            torn.unlink()
        replace_file(self.path, b"".join(map(_line, entries)))

    def leave_note(self, entry: pb.AuditEntry) -> None:
        """The entry gets its id here."""
        self._prepare()
        entry.id = new_id(entry.time, max((one.id for one in self.read() if one is not None), default=0))
        for old in self.notes()[: 1 - MOST_NOTES]:
            old.unlink(missing_ok=True)
        replace_file(self._directory / f"{entry.id:016x}.note", _line(entry))

    def notes(self) -> list[Path]:
        return sorted(self._directory.glob("*.note"))

    def _prepare(self) -> None:
        require_room(self._directory.parent, RESERVE)
        private_directory(self._directory)


def _line(entry: pb.AuditEntry) -> bytes:
    # As text, because many readers of JSON round numbers of 64 bits.
    head = {"version": VERSION, "id": f"{entry.id:016x}", "incarnation": f"{entry.incarnation:x}"}
    rest = {name: value for name in _PLAIN if (value := getattr(entry, name))}
    return json.dumps(head | rest, ensure_ascii=False, separators=(",", ":")).encode() + b"\n"


def _entry(line: bytes) -> pb.AuditEntry | None:
    try:
        found = json.loads(line)
        if found["version"] != VERSION or not line.endswith(b"\n"):
            return None
        plain = {name: found[name] for name in _PLAIN if name in found}
        entry = pb.AuditEntry(id=int(found["id"], 16), incarnation=int(found["incarnation"], 16), **plain)
    except (ValueError, TypeError, KeyError, RecursionError):
        return None
    return entry if entry.id < END else None
