"""What each command gets from the global options, and gives back: 0 done, 1 refused or failed, 2 wrong usage."""

from __future__ import annotations

import argparse
import json
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from hamgr.config.source import Loaded, Places
    from hamgr.v1 import admin_pb2 as pb

DONE, FAILED, USAGE = 0, 1, 2


def socket_path(args: argparse.Namespace) -> Path:
    """--socket, else the admin_socket of --config, else HAMGR_SOCKET, else the default."""
    from hamgr.config.model import DEFAULT_ADMIN_SOCKET

    if args.socket is not None:
        return Path(args.socket)
    if args.config is not None:
        return places(args.config).admin_socket
    return Path(os.environ.get("HAMGR_SOCKET") or DEFAULT_ADMIN_SOCKET)


def config_path(args: argparse.Namespace) -> Path:
    from hamgr.config.model import DEFAULT_CONFIG

    return args.config or DEFAULT_CONFIG


def places(path: Path) -> Places:
    from hamgr.config import source
    from hamgr.resources.kinds import RESOURCE_KINDS

    return source.places(path, RESOURCE_KINDS)


def load(path: Path, node: str = "") -> Loaded:
    """A hamgr.toml, or a directory of Heartbeat's. node: who this machine is, "" to go by its host name."""
    from hamgr.config import source
    from hamgr.resources.kinds import RESOURCE_KINDS

    return source.load(path, RESOURCE_KINDS, node)


def tell_answer(args: argparse.Namespace, answer: pb.Answer, command: str = "") -> int:
    """What hamgrd said to a request, for people or as JSON; the exit code. command: its name, if it has two words."""
    if args.json:
        print(json.dumps({"done": answer.done, "text": answer.text}))
    if not answer.done:
        print(f"hamgr {command or args.command}: refused: {answer.text}", file=sys.stderr)
    elif not args.json:
        print(answer.text or "done")
    return DONE if answer.done else FAILED
