"""`hamgr drill`: shows the calendar of the proofs, or runs them now."""

from __future__ import annotations

import argparse
import json
import sys
import time
from collections.abc import Collection, Sequence

from hamgr.cli.drill.table import in_order, lines
from hamgr.cli.invocation import DONE, FAILED, USAGE, WrongUsage, client_for, tell_refusal
from hamgr.client import Client, NotAllowed, Refused
from hamgr.config import proofs
from hamgr.config.proofs import HANDOVER, HARMLESS, PASSED, PENDING, PROOFS, RESERVE, RUNNING
from hamgr.machine.text import spelled
from hamgr.machine.typed_name import confirms
from hamgr.machine.words import first_few
from hamgr.v1 import admin_pb2 as pb

LOOK = 0.5
"""Seconds between two looks at proofs that run."""

TELL = 2.0
"""Seconds after which it is said what is waited for."""

PATIENCE = 30.0
"""Seconds for a report: hamgrd asks all nodes for it."""

LOST = 10.0
"""Seconds for which a node that was at work may be silent."""

INTERRUPTED = 130

_FIELDS = ("proof", "node", "subject", "result", "text", "cure", "time", "due")


def drill(args: argparse.Namespace) -> int:
    if args.json and HANDOVER in args.proofs and not args.yes:
        raise WrongUsage("a hand-over with --json needs --yes")
    with client_for(args) as client:
        groups = _groups(client, args.groups)
        if args.verb:
            return _run(args, client, groups)
        report = _report(client)
    return _show(args, _chosen(report, PROOFS, groups), report)


def _groups(client: Client, named: Sequence[str]) -> list[str]:
    known = [group.name for group in client.status().groups] if named else []
    groups = [spelled(name, known) for name in named]
    if unknown := [name for name in groups if name not in known]:
        raise WrongUsage(f"there is no group {unknown[0][:60]!r}; there are {first_few(known, 20) or 'none'}")
    return groups


def _run(args: argparse.Namespace, client: Client, groups: Sequence[str]) -> int:
    moves = HANDOVER in args.proofs
    if moves and not args.yes and not _confirmed(client, groups):
        return FAILED if sys.stdin.isatty() else USAGE
    before = {(row.subject, row.time) for row in _report(client).results if row.proof == HANDOVER} if moves else set()
    try:
        client.request("RunDrills", pb.RunDrillsRequest(proofs=args.proofs, groups=groups))
    except (Refused, NotAllowed) as error:
        return tell_refusal(args, str(error))
    wanted = PROOFS if moves else args.proofs or HARMLESS
    try:
        report = _finished(client, wanted)
    except KeyboardInterrupt:
        print("hamgr drill: interrupted; the proofs go on, and `hamgr drill` shows them", file=sys.stderr)
        return INTERRUPTED
    rows = [
        row
        for row in _chosen(report, wanted, groups)
        if row.proof != HANDOVER or (row.result != PENDING and (row.subject, row.time) not in before)
    ]
    code = _show(args, rows, report)
    results = {row.result for row in rows if row.proof == HANDOVER or not moves}
    if moves and not results:
        print("hamgr drill: no group was handed over, because the coordinator changed", file=sys.stderr)
    return FAILED if report.problems or results - {PASSED} or (moves and not results) else code


def _confirmed(client: Client, groups: Sequence[str]) -> bool:
    status = client.status()
    names = first_few(groups or [group.name for group in status.groups], 20)
    warning = (
        f"This stops each of these groups, starts it on its reserve, and moves it back: {names}.\n"
        "Its clients see two outages."
    )
    return confirms("hamgr drill", warning, "cluster", status.cluster)


def _finished(client: Client, wanted: Collection[str]) -> pb.DrillReport:
    began, told = time.monotonic(), ""
    at_work: dict[str, float] = {}
    while True:
        report, now = _report(client), time.monotonic()
        running = [row for row in report.results if row.result == RUNNING and row.proof in wanted]
        at_work |= {row.node: now for row in running}
        if not running and not any(now < at_work[node] + LOST for node in at_work.keys() & report.problems.keys()):
            return report
        what = ", ".join(dict.fromkeys(row.proof + (row.text and f" ({row.text})") for row in in_order(running)))
        if what and what != told and now > began + TELL:
            print(f"waiting for: {(told := what)}", file=sys.stderr, flush=True)
        time.sleep(LOOK)


def _report(client: Client) -> pb.DrillReport:
    report: pb.DrillReport = client.read("GetDrills", pb.DrillsRequest(), PATIENCE)
    return report


def _chosen(report: pb.DrillReport, wanted: Collection[str], groups: Collection[str]) -> list[pb.DrillResult]:
    def of_another_group(row: pb.DrillResult) -> bool:
        return bool(groups and row.subject) and row.proof in (RESERVE, HANDOVER) and row.subject not in groups

    return in_order([row for row in report.results if row.proof in wanted and not of_another_group(row)])


def _show(args: argparse.Namespace, rows: Sequence[pb.DrillResult], report: pb.DrillReport) -> int:
    if args.json:
        results = [{name: getattr(row, name) for name in _FIELDS} for row in rows]
        print(json.dumps({"results": results, "problems": dict(report.problems)}))
    else:
        print("\n".join(lines(rows, report.problems, time.time())) or "this cluster has nothing of that kind to prove")
    return FAILED if any(row.result == proofs.FAILED for row in rows) else DONE
