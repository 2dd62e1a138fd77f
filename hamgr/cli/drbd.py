"""`hamgr-drbd-fence`: DRBD's handler for fence-peer, which tells DRBD what the cluster knows, and never more.

It looks at the copies here first: while they are not UpToDate, nobody is asked. Otherwise a better copy on the peer
would be outdated, and DRBD could not connect to it, which it does not do before its handler has ended.
"""

from __future__ import annotations

import argparse
import os
import sys
import syslog
import time
from collections.abc import Mapping
from pathlib import Path

from hamgr.admin.drbd_answer import Answer, answer, lacking
from hamgr.cli.drbd_disks import local_disks
from hamgr.machine import arguments
from hamgr.machine.entry_point import run_command
from hamgr.machine.terminal import printable

PATIENCE = 60.0
"""Seconds until the answer is that nothing is known: a fencing with some attempts fits in."""

MARGIN = 5.0
RETRY = 0.5
"""Seconds until a hamgrd that just starts anew is asked again."""


def main(argv: list[str] | None = None) -> int:
    return run_command("hamgr-drbd-fence", lambda: _main(argv), usage=Answer.UNKNOWN, interrupted=Answer.UNKNOWN)


def _main(argv: list[str] | None) -> int:
    parser = arguments.Parser(
        prog="hamgr-drbd-fence",
        description=(
            "DRBD calls this program as its fence-peer handler. Add `unfence` for the handlers unfence-peer and"
            " after-resync-target."
        ),
    )
    parser.add_argument("verb", nargs="?", choices=("fence", "unfence"), default="fence")
    parser.add_argument(
        "--timeout",
        type=arguments.seconds,
        default=PATIENCE,
        metavar="SECONDS",
        help="how long to wait for an answer (default: %(default)g)",
    )
    parser.add_argument("--socket", metavar="PATH", help="hamgrd's admin socket (or HAMGR_SOCKET)")
    parser.add_argument("--config", type=Path, metavar="FILE", help="take the admin socket from this file")
    args = parser.parse_args(argv)
    resource, peer = os.environ.get("DRBD_RESOURCE", ""), peer_of(os.environ)
    if args.verb == "unfence":
        # An outdated copy is good again by its resynchronisation; there is nothing else to take back.
        return _say(f"{resource}: in sync again", 0)
    if not resource:
        return _say(
            "DRBD_RESOURCE is not set: only DRBD should call this program, as its fence-peer handler", Answer.UNKNOWN
        )
    if wrong := lacking(local_disks(resource, os.environ)):
        return _say(_waits(resource, peer, wrong), Answer.UNKNOWN)
    known, text = _ask(args, resource, peer)
    # They were good when the peer was asked; that may have taken a minute.
    disks = local_disks(resource, os.environ)
    if (told := answer(known, disks)) is not known:
        text = _waits(resource, peer, lacking(disks))
    return _say(text, told)


def _waits(resource: str, peer: str, wrong: str) -> str:
    return (
        f"{resource} here is {wrong}, not UpToDate, so {peer or 'the peer'} may have newer data. This node does not"
        f" write to {resource} until DRBD reconnects to {peer or 'the peer'}. If the data there is lost forever, run:"
        f" drbdadm primary --force {resource}"
    )


def peer_of(environment: Mapping[str, str]) -> str:
    """The host name of DRBD's peer: DRBD_PEER, or (DRBD 9) that of DRBD_PEER_NODE_ID; "" when it is not told."""
    if named := environment.get("DRBD_PEER", ""):
        return named
    number = environment.get("DRBD_PEER_NODE_ID", "")
    if named := environment.get(f"DRBD_NODE_ID_{number}", ""):
        return named
    several = environment.get("DRBD_PEERS", "").split()
    return several[0] if len(several) == 1 else ""


def _ask(args: argparse.Namespace, resource: str, peer: str) -> tuple[Answer, str]:
    """What hamgrd knows of the peer."""
    from hamgr.cli.invocation import socket_path
    from hamgr.client import Client, ClientError
    from hamgr.config.problems import ConfigError
    from hamgr.v1 import admin_pb2 as pb

    until = time.monotonic() + args.timeout
    while True:
        left = max(0.0, until - time.monotonic())
        try:
            with Client(socket=socket_path(args)) as client:
                request = pb.FenceDrbdPeerRequest(resource=resource, peer=peer, patience=left)
                said = client.change("FenceDrbdPeer", request, left + MARGIN)
        except (ClientError, ConfigError) as error:
            if isinstance(error, ConfigError) or left <= RETRY:
                return Answer.UNKNOWN, f"{resource}, peer {peer}: {error}"
            time.sleep(RETRY)
            continue
        return Answer(said.code), f"{resource}, peer {peer}: {said.text}"


def _say(text: str, code: int) -> int:
    """To syslog: what a handler prints is seen by nobody."""
    text = printable(text)
    syslog.openlog("hamgr-drbd-fence", syslog.LOG_PID, syslog.LOG_DAEMON)
    syslog.syslog(syslog.LOG_WARNING if code == Answer.UNKNOWN else syslog.LOG_NOTICE, f"{text} ({code})")
    print(f"hamgr-drbd-fence: {text} ({code})", file=sys.stderr)
    return code


if __name__ == "__main__":
    sys.exit(main())
