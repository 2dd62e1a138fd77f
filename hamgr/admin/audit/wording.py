"""Says a request and its reply in the words of the command line. Only the fields that are named here are recorded."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from hamgr.admin.audit.entries import DONE, FAILED, REFUSED, UNKNOWN
from hamgr.machine.words import LOST_ON_THE_WAY
from hamgr.v1 import admin_pb2 as pb


def _maintenance_of(r: pb.MaintenanceOfRequest, here: str) -> str:
    part = f"--node {r.node}" if r.node else f"--group {r.group}" if r.group else "--network" * r.network
    return f"maintenance {'on' if r.on else 'off'} {part}"


WORDS: Mapping[str, Callable[[Any, str], str]] = {
    "AcceptArbiter": lambda r, here: f"arbiter accept {r.store}",
    "Changeover": lambda r, here: "changeover commit",
    "Cleanup": lambda r, here: f"cleanup {r.group} --node {r.node or here}",
    "Confirm": lambda r, here: f"confirm {r.name}",
    "ConfirmFenced": lambda r, here: f"fence ack {r.node}",
    "Fence": lambda r, here: f"fence {r.node}",
    "Leave": lambda r, here: f"leave {here}",
    "Maintenance": lambda r, here: f"maintenance {'on' if r.on else 'off'}",
    "MaintenanceOf": _maintenance_of,
    "OverrideQuorum": lambda r, here: f"quorum override {' '.join(r.off[:32])}",
    "Rebalance": lambda r, here: f"rebalance {r.group} to {r.node}",
    "Release": lambda r, here: f"release {r.group}",
    "ReloadKeys": lambda r, here: f"key reload {'--force' * r.force}",
    "RunDrills": lambda r, here: f"drill run {' '.join([*r.proofs[:8], *(f'--group {g}' for g in r.groups[:8])])}",
    "StageConfig": lambda r, here: f"config {'check' if r.check_only else 'send'}",
    "Standby": lambda r, here: (
        f"{'online' if r.online else 'standby'} {r.node or here} {r.groups} {'--force' * r.force}"
    ),
    "SwitchConfig": lambda r, here: f"config push {r.digest}",
    "Takeover": lambda r, here: f"takeover {r.group or 'all'} --node {r.node or here}",
    "TestAlerts": lambda r, here: f"alert test {r.alert}",
    "WithdrawConfig": lambda r, here: "config withdraw",
}
"""By method. Each takes the request, and the node that was asked."""


def what(method: str, request: object, here: str) -> str:
    """request: None for a signal."""
    if request is None:
        return {"Leave": f"leave {here}", "ReloadKeys": "key reload"}.get(method, method)
    return WORDS[method](request, here) if method in WORDS else method


def only_looks(request: object) -> bool:
    """`hamgr changeover` repeats this one while it waits."""
    return isinstance(request, pb.ChangeoverRequest) and not request.commit


def outcome(reply: object) -> tuple[str, str]:
    """The result, and a sentence."""
    match reply:
        case pb.Answer() if not reply.done and LOST_ON_THE_WAY.match(reply.text):
            return UNKNOWN, reply.text
        case pb.Answer():
            return DONE if reply.done else REFUSED, reply.text
        case pb.StageConfigReply():  # its problems quote a file whose secrets are not known here
            against = ", ".join(verdict.node for verdict in reply.verdicts if verdict.problems)
            return (REFUSED, f"problems on {against}") if against else (DONE, f"configuration {reply.digest}")
        case pb.TestAlertsReply():
            failed = ", ".join(result.alert for result in reply.results if not result.done)
            return (FAILED, f"not delivered: {failed}") if failed else (DONE, "")
        case pb.ChangeoverReport():
            failed = ", ".join(node.node for node in reply.nodes if node.problem)
            return (FAILED, f"problems on {failed}") if failed else (DONE, "")
        case _:
            return DONE, ""
