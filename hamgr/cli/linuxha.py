"""`hb_standby`, `hb_takeover` and `cl_status`: Heartbeat's everyday commands. The others are in `linuxha_scripts`."""

from __future__ import annotations

import argparse
import sys

from hamgr.cli.linuxha_scripts.script import Script
from hamgr.cli.main import on_this_node as hamgr
from hamgr.core.cluster import SELECTIONS
from hamgr.machine.entry_point import run_command


def hb_standby() -> int:
    text = "Move groups from this node to another one. This node stays ready to take them over again."
    return _script("hb_standby", text).run(_standby)


def hb_takeover() -> int:
    return _script("hb_takeover", "Move groups to this node.").run(lambda args: hamgr(["takeover", args.groups]))


def cl_status() -> int:
    """`cl_status COMMAND`: see hamgr.cli.cl_status."""
    from hamgr.cli.cl_status import WRONG, main

    return run_command("cl_status", lambda: main(sys.argv[1:]), usage=WRONG)


def _script(prog: str, description: str) -> Script:
    script = Script(prog, description)
    text = (
        "all groups (the default); local: those that prefer this node; foreign: those that prefer another node; "
        "failback: return groups to their preferred node"
    )
    script.add_argument("groups", nargs="?", choices=SELECTIONS, default="all", help=text)
    return script


def _standby(args: argparse.Namespace) -> int:
    if args.groups != "all":
        return hamgr(["standby", args.groups])
    # Heartbeat's standby hands over and is over; ours lasts until `online`, so the groups are handed over in two parts.
    return max(hamgr(["standby", "local"]), hamgr(["standby", "foreign"]))
