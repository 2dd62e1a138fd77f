"""Heartbeat's scripts that have no meaning in hamgr. Each one changes nothing, says what to use, and fails."""

from __future__ import annotations

import argparse

from hamgr.cli.linuxha_scripts.script import Refused, Script


def basic_sanity_check() -> int:
    return _use("BasicSanityCheck", "Check a node with `hamgr check /etc/ha.d --node NODE` and `fence-test`.")


def resource_manager() -> int:
    return _use(
        "ResourceManager",
        "List the groups with `hamgr status`. Move one with `hamgr takeover GROUP --node NODE`. "
        "Test its scripts with `hamgr resource check GROUP`.",
    )


def heartbeat_comm() -> int:
    return _use("TestHeartbeatComm", "Look at the links with `hamgr links`. Rehearse broken links in `hamgr lab`.")


def mach_down() -> int:
    return _use(
        "mach_down",
        "hamgrd takes over by itself after it has fenced a node. If fencing fails, make sure that the node is off, "
        "then run `hamgr fence ack NODE`.",
    )


def req_resource() -> int:
    return _use("req_resource", "Move a group to this node with `hamgr takeover GROUP`.")


def _use(prog: str, advice: str) -> int:
    text = f"This script of Heartbeat does nothing in hamgr. {advice}"

    def refuse(args: argparse.Namespace) -> int:
        raise Refused(text)

    script = Script(prog, text)
    script.add_argument("words", nargs="*", metavar="ARGUMENT", help="ignored")
    return script.run(refuse)
