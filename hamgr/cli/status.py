"""`hamgr status` and `hamgr watch`: how the cluster is, and what happens in it."""

from __future__ import annotations

import argparse
import json
import sys
from dataclasses import asdict

from hamgr.cli.invocation import DONE, FAILED, client_for
from hamgr.client import ClientError
from hamgr.client.words import event_line, first_line, is_well, render
from hamgr.machine import terminal

NO_ANSWER = 2
"""Of `status --check`."""


def status(args: argparse.Namespace) -> int:
    try:
        with client_for(args) as client:
            found = client.status()
    except ClientError as error:
        if not args.check:
            raise
        # Monitoring reads standard output; what reads JSON there finds nothing.
        print(f"no answer: {error}", file=sys.stderr if args.json else sys.stdout)
        return NO_ANSWER
    if args.json:
        print(json.dumps(asdict(found), default=lambda state: state.value))
    elif args.check:
        print(terminal.printable(first_line(found)))
    else:
        with terminal.own_escape_codes():
            sys.stdout.write(render(found, terminal.has_colours(sys.stdout)))
    return FAILED if args.check and not is_well(found) else DONE


def watch(args: argparse.Namespace) -> int:
    with client_for(args) as client:
        # On a node, the command ends with its daemon.
        events = client.events(args.past) if args.no_follow else client.watch(args.past, resume=bool(args.remote))
        for event in events:
            print(json.dumps(asdict(event)) if args.json else event_line(event), flush=True)
            if terminal.reader_is_gone():
                break
    return DONE
