"""The commands that send one request to the cluster and print its answer."""

from __future__ import annotations

import argparse
import sys

from hamgr.cli.invocation import FAILED, USAGE, socket_path, tell_answer
from hamgr.machine import typed_name


def standby(args: argparse.Namespace) -> int:
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    node, groups = _node_and_selection(args.words)
    request = pb.StandbyRequest(
        node=node, online=args.command == "online", operator=operator(), groups=groups, force=args.force
    )
    with admin(socket_path(args)) as stub:
        return tell_answer(args, stub.Standby(request, timeout=ANSWER_TIMEOUT))


def _node_and_selection(words: list[str]) -> tuple[str, str]:
    """`[NODE] [all|local|foreign|failback]`."""
    from hamgr.core.cluster import SELECTIONS

    groups = words[-1] if words and words[-1] in SELECTIONS else ""
    rest = words[:-1] if groups else words
    return (rest[0] if rest else ""), groups


def takeover(args: argparse.Namespace) -> int:
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    request = pb.TakeoverRequest(group=args.group, node=args.node, operator=operator())
    with admin(socket_path(args)) as stub:
        return tell_answer(args, stub.Takeover(request, timeout=ANSWER_TIMEOUT))


def release(args: argparse.Namespace) -> int:
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    request = pb.ReleaseRequest(group=args.group, operator=operator())
    with admin(socket_path(args)) as stub:
        return tell_answer(args, stub.Release(request, timeout=ANSWER_TIMEOUT))


def maintenance(args: argparse.Namespace) -> int:
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    request = pb.MaintenanceRequest(on=args.word == "on", operator=operator())
    with admin(socket_path(args)) as stub:
        return tell_answer(args, stub.Maintenance(request, timeout=ANSWER_TIMEOUT))


def confirm(args: argparse.Namespace) -> int:
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    with admin(socket_path(args)) as stub:
        return tell_answer(
            args, stub.Confirm(pb.ConfirmRequest(name=args.name, operator=operator()), timeout=ANSWER_TIMEOUT)
        )


def cleanup(args: argparse.Namespace) -> int:
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    request = pb.CleanupRequest(group=args.group, node=args.node, operator=operator())
    with admin(socket_path(args)) as stub:
        return tell_answer(args, stub.Cleanup(request, timeout=ANSWER_TIMEOUT))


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
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    with admin(socket_path(args)) as stub:
        return tell_answer(
            args, stub.Fence(pb.FenceRequest(node=args.words[0], operator=operator()), timeout=ANSWER_TIMEOUT)
        )


def _acknowledge(args: argparse.Namespace, node: str) -> int:
    if not args.yes and not _confirmed(node):
        return USAGE if not sys.stdin.isatty() else FAILED
    from hamgr.cli.client import ANSWER_TIMEOUT, admin, operator
    from hamgr.v1 import admin_pb2 as pb

    with admin(socket_path(args)) as stub:
        request = pb.ConfirmFencedRequest(node=node, operator=operator())
        return tell_answer(args, stub.ConfirmFenced(request, timeout=ANSWER_TIMEOUT))


def _confirmed(node: str) -> bool:
    warning = (
        f"You are about to confirm that {node} is off. Its groups will then start elsewhere.\n"
        f"Check first, at the machine or its power supply: is {node} really powered off, or unplugged?\n"
        "If it still runs, two nodes will run the same service and data can be destroyed."
    )
    return typed_name.confirms("hamgr fence ack", warning, "node", node)
