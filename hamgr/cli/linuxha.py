"""`hb_standby`, `hb_takeover` and `cl_status`: Heartbeat's names for hamgr's commands, for scripts that call them."""

from __future__ import annotations

import sys

from hamgr.cli.invocation import DONE, FAILED
from hamgr.cli.main import main as hamgr
from hamgr.core.cluster import SELECTIONS
from hamgr.machine.entry_point import run_command


def hb_standby() -> int:
    """`hb_standby [all|foreign|local|failback]`: this node gives groups up, and stays ready to take them again."""
    return run_command("hb_standby", lambda: _move("hb_standby", "standby", sys.argv[1:]), usage=FAILED)


def hb_takeover() -> int:
    """`hb_takeover [all|foreign|local|failback]`: this node takes groups over."""
    return run_command("hb_takeover", lambda: _move("hb_takeover", "takeover", sys.argv[1:]), usage=FAILED)


def cl_status() -> int:
    """`cl_status COMMAND`: see hamgr.cli.cl_status."""
    from hamgr.cli.cl_status import WRONG, main

    return run_command("cl_status", lambda: main(sys.argv[1:]), usage=WRONG)


def _move(prog: str, verb: str, words: list[str]) -> int:
    groups = words[0] if words else "all"
    if len(words) > 1 or groups not in SELECTIONS:
        # Exit code 1 for all that is wrong, and for --help, as Heartbeat's scripts.
        if words not in (["--help"], ["-h"]):
            print(f"{prog}: found {' '.join(words)!r}, allowed one of {', '.join(SELECTIONS)}", file=sys.stderr)
        print(f"usage: {prog} [{'|'.join(SELECTIONS)}], for `hamgr {verb}` of this node", file=sys.stderr)
        return FAILED
    if verb == "takeover":
        return hamgr(["takeover", groups])
    if groups != "all":
        return hamgr(["standby", groups])
    # Heartbeat's standby hands over and is over; ours lasts until `online`, so the groups are handed over in two parts.
    return max(hamgr(["standby", "local"]), hamgr(["standby", "foreign"]), DONE)
