"""The commands that send one request to the cluster and print its answer."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Callable

from hamgr.cli.invocation import FAILED, USAGE, WrongUsage, client_for, tell_outcome
from hamgr.client import Client
from hamgr.machine import typed_name


def standby(args: argparse.Namespace) -> int:
    if args.command == "online":
        return _send(args, lambda client: client.online(_named(args, "".join(args.words), "NODE")))
    node, groups = _node_and_selection(args.words)
    return _send(args, lambda client: client.standby(_named(args, node, "NODE"), groups=groups, force=args.force))


def _node_and_selection(words: list[str]) -> tuple[str, str]:
    """`[NODE] [all|local|foreign|failback]`."""
    from hamgr.core.cluster import SELECTIONS

    groups = words[-1] if words and words[-1] in SELECTIONS else ""
    rest = words[:-1] if groups else words
    return (rest[0] if rest else ""), groups


def takeover(args: argparse.Namespace) -> int:
    return _send(args, lambda client: client.takeover(args.group or "all", _named(args, args.node, "--node NODE")))


def release(args: argparse.Namespace) -> int:
    return _send(args, lambda client: client.release(args.group))


def confirm(args: argparse.Namespace) -> int:
    return _send(args, lambda client: client.confirm(args.name or None))


def cleanup(args: argparse.Namespace) -> int:
    return _send(args, lambda client: client.cleanup(args.group, _named(args, args.node, "--node NODE")))


def fence(args: argparse.Namespace) -> int:
    """`hamgr fence NODE`, `hamgr fence ack NODE` and `hamgr fence history [NODE]`."""
    if args.words[0] == "history" and len(args.words) <= 2:
        from hamgr.cli.history import history

        return history(args, "".join(args.words[1:]))
    if len(args.words) == 2 and args.words[0] == "ack":
        return _acknowledge(args, args.words[1])
    if len(args.words) != 1:
        found = " ".join(args.words)
        print(f"hamgr fence: found {found}, allowed NODE, ack NODE or history [NODE]", file=sys.stderr)
        return USAGE
    return _send(args, lambda client: client.fence(args.words[0]))


def _acknowledge(args: argparse.Namespace, node: str) -> int:
    if not args.yes and not _confirmed(node):
        return USAGE if not sys.stdin.isatty() else FAILED
    return _send(args, lambda client: client.acknowledge_off(node))


def _confirmed(node: str) -> bool:
    warning = (
        f"You are about to confirm that {node} is off. Its groups will then start elsewhere.\n"
        f"Check first, at the machine or its power supply: is {node} really powered off, or unplugged?\n"
        "If it still runs, two nodes will run the same service and data can be destroyed."
    )
    return typed_name.confirms("hamgr fence ack", warning, "node", node)


def _send(args: argparse.Namespace, request: Callable[[Client], str]) -> int:
    with client_for(args) as client:
        return tell_outcome(args, lambda: request(client))


def _named(args: argparse.Namespace, node: str, how: str) -> str:
    if args.remote and not node:
        raise WrongUsage(f'name the node ({how}): there is no "this node" in the remote cluster {args.remote}')
    return node
