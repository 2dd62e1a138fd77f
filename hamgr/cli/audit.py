"""`hamgr audit`: who changed what, from where, and with which result."""

from __future__ import annotations

import argparse
import json
import sys
import time
from collections.abc import Iterator, Sequence
from typing import Any

from hamgr.cli.invocation import DONE, client_for
from hamgr.cli.target import is_client_only
from hamgr.cli.times import moment
from hamgr.client import NotAnswering
from hamgr.machine.words import local_time
from hamgr.v1 import admin_pb2 as pb

LAST = 50
"""Entries that people see unless they ask for more. Programs get all."""


def audit(args: argparse.Namespace) -> int:
    wanted = pb.AuditRequest(
        since=moment(args.since, time.time()) if args.since else 0,
        until=moment(args.until, time.time()) if args.until else 0,
        who=args.who,
        node=args.asked,
        words=" ".join(args.words).split(),
        results=args.result,
        last=args.last or (0 if args.all or args.json or args.since else LAST),
    )
    record = _fetch(args, wanted)
    if record.problem:
        print(f"hamgr audit: warning: {record.problem}", file=sys.stderr)
    if args.json:
        print(json.dumps({"entries": list(map(_plain, record.entries)), "earlier": record.earlier}))
        return DONE
    print("\n".join(lines(record.entries)) if record.entries else "no entry found")
    if record.earlier:
        print(f"{record.earlier} earlier not shown; --all shows them")
    return DONE


def lines(entries: Sequence[pb.AuditEntry]) -> Iterator[str]:
    """A table. The reason stands below each entry that was not done."""
    rows = [("time", "who", "from", "asked", "result", "what")]
    for entry in entries:
        what = f"{entry.what} ({entry.repeats + 1} times)" if entry.repeats else entry.what
        rows.append((local_time(entry.time), entry.who, entry.address, entry.node, entry.result, what))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    for row, entry in zip(rows, (pb.AuditEntry(), *entries), strict=True):
        yield "  ".join(map(str.ljust, row, widths)).rstrip()
        if entry.text and entry.result != "done":
            yield f"    {entry.text}"


def _fetch(args: argparse.Namespace, wanted: pb.AuditRequest) -> pb.AuditRecord:
    try:
        with client_for(args) as client:
            record: pb.AuditRecord = client.read("GetAudit", wanted)
    except NotAnswering:
        if args.remote or is_client_only():
            raise
        from hamgr.admin.audit.search import from_disk
        from hamgr.cli.node_places import used_state_dir

        if (state_dir := used_state_dir(args)) is None:
            raise
        record = from_disk(state_dir, wanted)
        record.problem = f"hamgrd does not answer. This is the copy in {state_dir}; other nodes may know more"
    return record


def _plain(entry: pb.AuditEntry) -> dict[str, Any]:
    names = ("time", "who", "role", "address", "node", "what", "result", "text", "repeats")
    return {"id": f"{entry.id:016x}", **{name: getattr(entry, name) for name in names}, "ended": entry.ended or None}
