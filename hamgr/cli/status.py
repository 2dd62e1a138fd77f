"""`hamgr status` and `hamgr watch`: how the cluster is, and what happens in it."""

from __future__ import annotations

import argparse
import json
import sys
from dataclasses import asdict

from hamgr.cli.invocation import DONE, FAILED, socket_path
from hamgr.machine import terminal

NO_ANSWER = 2
"""Of `status --check`."""


def status(args: argparse.Namespace) -> int:
    from hamgr.cli.client import STATUS_TIMEOUT, NotAnswering, admin
    from hamgr.client.values import status_from_proto
    from hamgr.client.words import is_well, render
    from hamgr.v1 import admin_pb2 as pb

    try:
        with admin(socket_path(args)) as stub:
            found = status_from_proto(stub.GetStatus(pb.StatusRequest(), timeout=STATUS_TIMEOUT))
    except NotAnswering as error:
        if not args.check:
            raise
        # Monitoring reads standard output; what reads JSON there finds nothing.
        print(f"no answer: {error}", file=sys.stderr if args.json else sys.stdout)
        return NO_ANSWER
    if args.json:
        print(json.dumps(asdict(found), default=lambda state: state.value))
    elif args.check:
        print(render(found).partition("\n")[0])
    else:
        with terminal.own_escape_codes():
            sys.stdout.write(render(found, terminal.has_colours(sys.stdout)))
    return FAILED if args.check and not is_well(found) else DONE


def watch(args: argparse.Namespace) -> int:
    from hamgr.cli.client import admin
    from hamgr.client.values import event_from_proto
    from hamgr.client.words import event_line
    from hamgr.v1 import admin_pb2 as pb

    with admin(socket_path(args)) as stub:
        for proto in stub.Watch(pb.WatchRequest(past=args.past, follow=not args.no_follow)):
            event = event_from_proto(proto)
            print(json.dumps(asdict(event)) if args.json else event_line(event), flush=True)
            if terminal.reader_is_gone():
                break
    return DONE
