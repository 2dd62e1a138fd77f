"""Decides whether a command works on this machine, or on a cluster from `hamgr login`."""

from __future__ import annotations

import argparse
import os
from collections.abc import Mapping
from importlib.util import find_spec

from hamgr.machine.arguments import Parser

REMOTE = frozenset(
    {"status", "explain", "links", "watch", "audit", "report", "why", "events", "what-if", "rehearse", "drill"}
    | {"standby", "online", "takeover", "release", "rebalance", "fence", "confirm", "maintenance", "cleanup"}
    | {"config", "node", "quorum", "alert", "arbiter", "key"}
)
"""The commands that take --cluster. Every other command refuses it."""

_REMOTE_VERBS = {"arbiter": ("accept",), "key": ("list", "reload")}
"""Their other verbs work on a node's files."""

_ABOUT_ONE_NODE = (("quorum", "override"), ("key", "reload"))

LOGINS = frozenset({"login", "logout", "clusters"})

OF_THE_CLIENT = (REMOTE | LOGINS) - {"rehearse"}
"""The commands of hamgr-client. A rehearsal runs daemons here, whichever cluster it copies."""

NEEDS_A_NODE = "this needs the full hamgr, and only hamgr-client is installed"
NAME_A_CLUSTER = "name a cluster with --cluster or HAMGR_CLUSTER; `hamgr clusters` lists them"


def is_client_only() -> bool:
    """Whether this is the distribution hamgr-client."""
    return find_spec("hamgr.daemon") is None


def add_options(parser: Parser) -> None:
    text = "ask this cluster over the network; see `hamgr login` (default: HAMGR_CLUSTER)"
    parser.add_later_option("--cluster", dest="remote", default="", metavar="NAME", help=text)
    text = "with --cluster: ask only this node (default: the coordinator)"
    parser.add_later_option("--via", default="", metavar="NODE", help=text)


def settle(args: argparse.Namespace, environment: Mapping[str, str] = os.environ) -> str:
    """Complete `args.remote` from the environment. Returns what is wrong with the options, or ""."""
    local = args.socket is not None or args.config is not None
    if args.remote and local:
        return "--cluster does not go with --socket, --config or --ha-dir"
    # hamgrd gives HAMGR_CLUSTER and HAMGR_REPORTER to an alert's program, whose commands are meant for its own node.
    if not (args.remote or local or "HAMGR_REPORTER" in environment):
        args.remote = environment.get("HAMGR_CLUSTER", "")
    if not args.remote and is_client_only() and args.socket is None and "HAMGR_SOCKET" not in environment:
        return NAME_A_CLUSTER
    return "--via needs --cluster" if args.via and not args.remote else ""


def settle_command(args: argparse.Namespace, environment: Mapping[str, str]) -> str:
    """As `settle`, for a command of `hamgr`."""
    if args.command not in REMOTE and (args.remote or args.via):
        return f"this command works on this machine only, so it takes no {'--cluster' if args.remote else '--via'}"
    if args.command not in OF_THE_CLIENT and is_client_only():
        return NEEDS_A_NODE
    if args.command not in REMOTE:
        return ""
    if (wrong := settle(args, environment)) or not args.remote:
        return "" if (args.command, wrong) == ("what-if", NAME_A_CLUSTER) else wrong  # a file is enough for it
    verb = getattr(args, "verb", "")
    if verb not in _REMOTE_VERBS.get(args.command, (verb,)):
        return f"`{verb}` works on a node's own files: run it there, without --cluster or HAMGR_CLUSTER"
    if (args.command, verb) in _ABOUT_ONE_NODE and not args.via:
        return f"`{verb}` acts on one node: name it with --via NODE"
    return ""
