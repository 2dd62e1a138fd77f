"""`hamgr events`: the past events of all nodes, in one line of time."""

from __future__ import annotations

import argparse
import difflib
import json
import sys
import time
from dataclasses import asdict

from hamgr.cli.invocation import DONE, WrongUsage
from hamgr.cli.times import moment
from hamgr.cli.why.clocks import clock_notes, day_of
from hamgr.cli.why.source import Source, opened
from hamgr.client.words import event_line
from hamgr.core.effects import Kind
from hamgr.machine.words import JOURNAL_KINDS
from hamgr.v1 import admin_pb2 as pb

LAST = 50
"""Events that people see unless they ask for more. Programs get all."""


def events(args: argparse.Namespace) -> int:
    now = time.time()
    wanted = pb.EventsRequest(
        since=moment(args.since, now) if args.since else 0,
        until=moment(args.until, now) if args.until else 0,
        group=args.group,
        node=args.node,
        kinds=[kind.strip().lower().replace("_", "-") for kinds in args.kind for kind in kinds.split(",")],
        last=args.last or (0 if args.all or args.json or args.since else LAST),
    )
    if 0 < wanted.until < wanted.since:
        raise WrongUsage(f"found --until {args.until!r}, allowed a time after --since {args.since!r}")
    with opened(args) as source:
        _check_names(source, wanted)
        found = source.journal(wanted)
    if found.problem:
        print(f"hamgr events: warning: {found.problem}", file=sys.stderr)
    if args.json:
        print(json.dumps(asdict(found)))
        return DONE
    for event in found.events:
        print(day_of(event.time), event_line(event))
    if not found.events:
        print("no event found")
    for note in clock_notes(found.events):
        print(note)
    if found.earlier:
        print(f"{found.earlier} earlier not shown; --all shows them")
    return DONE


def _check_names(source: Source, wanted: pb.EventsRequest) -> None:
    """A typing mistake must not look like a quiet night."""
    if wanted.group and not source.group(wanted.group):
        raise source.unknown(wanted.group, groups=True, nodes=False)
    if wanted.node and not source.node(wanted.node):
        raise source.unknown(wanted.node, groups=False, nodes=True)
    known = [*(kind.value for kind in Kind), *JOURNAL_KINDS]
    for kind in wanted.kinds:
        # A newer hamgrd has more kinds.
        if kind not in known and not source.journal(pb.EventsRequest(kinds=[kind], last=1)).events:
            like = difflib.get_close_matches(kind, known, 5, 0.5) or sorted(known)
            raise WrongUsage(f"found --kind {kind!r}, allowed a kind of event such as {', '.join(like)}")
