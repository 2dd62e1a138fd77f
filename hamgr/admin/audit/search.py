"""Finds the entries that somebody asks for."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from hamgr.admin.audit.entries import RUNNING, UNKNOWN, Entries
from hamgr.admin.audit.files import AuditFiles
from hamgr.v1 import admin_pb2 as pb


def matching(packed: Iterable[bytes], wanted: pb.AuditRequest, lives: Mapping[str, int]) -> Iterator[pb.AuditEntry]:
    """lives: the incarnation of each hamgrd that is known to run."""
    who, words, results = wanted.who.lower(), set(wanted.words), set(wanted.results)
    for entry in map(pb.AuditEntry.FromString, packed):
        if entry.result == RUNNING and lives.get(entry.node) != entry.incarnation:
            entry.result = UNKNOWN
            entry.text = f"hamgrd on {entry.node} ended or was cut off before it told the result"
        if (
            wanted.since <= entry.time <= (wanted.until or entry.time)
            and who in entry.who.lower()
            and wanted.node in ("", entry.node)
            and words <= set(entry.what.split())
            and (not results or entry.result in results)
        ):
            yield entry


def keep_last(record: pb.AuditRecord, last: int) -> pb.AuditRecord:
    """last: 0 for all."""
    record.earlier = max(0, len(record.entries) - last) if last else 0
    del record.entries[: record.earlier]
    return record


def from_disk(state_dir: Path, wanted: pb.AuditRequest) -> pb.AuditRecord:
    """For a node whose hamgrd does not answer. Raises OSError."""
    files, entries = AuditFiles(state_dir), Entries()
    for entry in itertools.chain(files.read(), *map(files.read, files.notes())):
        if entry is not None:
            entries.keep(entry)
    return keep_last(pb.AuditRecord(entries=matching(entries.packed(), wanted, {})), wanted.last)
