"""What each command gets from the global options, and gives back: 0 done, 1 refused or failed, 2 wrong usage."""

from __future__ import annotations

import argparse
import json
import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from hamgr.cli import target
from hamgr.config.default_paths import DEFAULT_ADMIN_SOCKET, DEFAULT_CONFIG

if TYPE_CHECKING:
    from hamgr.client import Client
    from hamgr.config.source import Loaded, Places

DONE, FAILED, USAGE = 0, 1, 2


class WrongUsage(Exception):
    """The command ends with this text, and with the code USAGE."""


def client_for(args: argparse.Namespace) -> Client:
    """For the cluster that `hamgr.cli.target` has chosen, or for this machine's hamgrd."""
    from hamgr.client import Client

    return Client(args.remote, node=args.via) if args.remote else Client(socket=socket_path(args))


def socket_path(args: argparse.Namespace) -> Path:
    """--socket, else the admin_socket of --config, else HAMGR_SOCKET, else the default."""
    if args.socket is not None:
        return Path(args.socket)
    if args.config is not None:
        return places(args.config).admin_socket
    return Path(os.environ.get("HAMGR_SOCKET") or DEFAULT_ADMIN_SOCKET)


def config_path(args: argparse.Namespace) -> Path:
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


def tell_outcome(args: argparse.Namespace, request: Callable[[], str], command: str = "") -> int:
    """Make a request, print its answer, and return the exit code. command: its name, if it has two words."""
    from hamgr.client import NotAllowed, OutcomeUnknown, Refused

    try:
        text = request()
    except (Refused, NotAllowed) as error:
        return tell_refusal(args, str(error), command)
    except OutcomeUnknown as error:
        if args.json:
            print(json.dumps({"done": False, "text": str(error), "unknown": True}))
        raise
    print(json.dumps({"done": True, "text": text}) if args.json else text or "done")
    return DONE


def tell_refusal(args: argparse.Namespace, text: str, command: str = "") -> int:
    if args.json:
        print(json.dumps({"done": False, "text": text}))
    print(f"hamgr {command or args.command}: refused: {text}", file=sys.stderr)
    return FAILED


def explained(command: str, error: Exception) -> int:
    """One clear line for hamgr's own errors. Any other error is raised again.

    The classes are looked up here, so that a command that ends well never imports them.
    """
    from hamgr.client import ClientError, LoginError
    from hamgr.config.problems import ConfigError

    if isinstance(error, ClientError | WrongUsage):
        print(f"{command}: {error}", file=sys.stderr)
        return USAGE if isinstance(error, LoginError | WrongUsage) else FAILED
    if isinstance(error, ModuleNotFoundError) and target.is_client_only():
        print(f"{command}: {target.NEEDS_A_NODE} ({error})", file=sys.stderr)
        return USAGE
    if isinstance(error, ConfigError):
        print(error, file=sys.stderr)
        return USAGE
    raise error
