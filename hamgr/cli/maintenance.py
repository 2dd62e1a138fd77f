"""`hamgr maintenance on|off`: of the whole cluster, of one node, of one group, or for work on the network."""

from __future__ import annotations

import argparse
import sys

from hamgr.cli.invocation import FAILED, USAGE, client_for, tell_outcome
from hamgr.machine import typed_name

NETWORK_WARNING = """\
In a network maintenance, hamgr protects nothing until you end it:
  - No group is started, stopped, moved or recovered, and no node is fenced.
  - A node that loses all others keeps its groups and addresses. Its watchdog and its guard do not end them.
  - So a silent node may still run its groups. Do not start them by hand on another node.
  - To end it you need a quorum, and each node must be back or confirmed off.
Touch the network only after this command has answered that the maintenance is on."""


def maintenance(args: argparse.Namespace) -> int:
    on = args.word == "on"
    with client_for(args) as client:
        if on and args.network and not args.yes:
            print(NETWORK_WARNING, file=sys.stderr)
            name = client.status().cluster
            if not typed_name.confirms("hamgr maintenance", f"This is the cluster {name}.", "cluster", name):
                return FAILED if sys.stdin.isatty() else USAGE
        return tell_outcome(
            args, lambda: client.maintenance(on, node=args.node, group=args.group, network=args.network)
        )
