"""`hamgr fence history`: every fencing, with who did it and why, by which devices, and how it ended."""

from __future__ import annotations

import argparse
import json

from hamgr.cli.invocation import DONE, client_for
from hamgr.cli.proto_json import plain
from hamgr.machine.words import counted, local_time
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1.cluster_pb2 import PastFence


def history(args: argparse.Namespace, node: str) -> int:
    with client_for(args) as client:
        found = client.read("GetFenceHistory", pb.FenceHistoryRequest(node=node))
    fences = found.fences
    if args.json:
        print(json.dumps({"fences": list(map(plain, fences))}))
        return DONE
    for fence in fences:
        print(told(fence))
    if not fences:
        print(f"no fencing of {node} is known" if node else "no fencing is known")
    return DONE


def told(fence: PastFence) -> str:
    """Three lines for a human: what, who and why, by what."""
    when = local_time(fence.asked_at)
    took = f" after {fence.finished_at - fence.asked_at:.2f} s" if fence.level else ""
    votes = f" by the votes of {', '.join(fence.votes)}" if fence.votes else ""
    lines = [f"{when}  {fence.node}  {fence.outcome}{took}"]
    lines.append(f"    {fence.by}, epoch {fence.epoch}{votes}: {fence.reason}")
    if fence.operator and fence.operator not in fence.reason:
        lines.append(f"    {fence.operator} asked for it too")
    if fence.level:
        devices = ", ".join(fence.devices) or "no device"
        attempts = counted(fence.attempts, "attempt")
        lines.append(f"    level {fence.level} ({devices}), {attempts}: {fence.detail}")
    return "\n".join(lines)
