"""The results of the drills as a table for people. The failures follow it, each with its cure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from hamgr.config.proofs import FAILED, PROOFS, RUNNING
from hamgr.machine.words import about
from hamgr.v1 import admin_pb2 as pb

_HEAD = ("PROOF", "OF", "NODE", "RESULT", "LAST", "NEXT", "")


def in_order(rows: Sequence[pb.DrillResult]) -> list[pb.DrillResult]:
    return sorted(rows, key=lambda row: (PROOFS.index(row.proof) if row.proof in PROOFS else len(PROOFS), row.subject))


def lines(rows: Sequence[pb.DrillResult], problems: Mapping[str, str], now: float) -> Iterator[str]:
    # A proof with several faults has one line.
    cells = list(dict.fromkeys([_HEAD, *(_cells(row, now) for row in rows)]))
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    for line in cells if rows else ():
        yield "  ".join(map(str.ljust, line, widths)).rstrip()
    faults: dict[tuple[str, str], list[str]] = {}
    for row in (row for row in rows if row.result == FAILED):
        title = f"{row.proof}{row.subject and f' of {row.subject}'} failed on {row.node}:"
        faults.setdefault((title, row.cure), []).append(row.text)
    for (title, cure), texts in faults.items():
        yield from ("", title, *(f"  {text}" for text in texts), f"  Cure: {cure}.")
    if problems and rows:
        yield ""
    for node in sorted(problems):
        yield f"no results from {node}: {problems[node]}"


def _cells(row: pb.DrillResult, now: float) -> tuple[str, ...]:
    last = "-" if not row.time else f"{about(now - row.time)} ago" if now - row.time >= 1 else "just now"
    due = "-" if not row.due else f"in {about(row.due - now)}" if row.due - now >= 1 else "now"
    result, text = (FAILED.upper(), "see below") if row.result == FAILED else (row.result, row.text)
    return row.proof, row.subject or "-", row.node or "-", result, last, "now" if row.result == RUNNING else due, text
