"""Who may call which method of the admin service. A method without a row is refused."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from hamgr.admin.failures import CallFailed, Reason
from hamgr.config.model import Role


class Caller(NamedTuple):
    """address: the client's IP address, "" on the local socket. There, the name is what the request claims."""

    name: str
    role: Role
    address: str = ""


class Rule(NamedTuple):
    """role: the least one; None for the local socket only. changes: the call goes into the audit record."""

    role: Role | None
    changes: bool = False


METHODS: Mapping[str, Rule] = {
    "Describe": Rule(Role.VIEWER),
    "GetStatus": Rule(Role.VIEWER),
    "GetLinks": Rule(Role.VIEWER),
    "GetKeys": Rule(Role.VIEWER),
    "GetFenceHistory": Rule(Role.VIEWER),
    "GetAudit": Rule(Role.VIEWER),
    "GetEvents": Rule(Role.VIEWER),
    "GetDrills": Rule(Role.VIEWER),
    "Explain": Rule(Role.VIEWER),
    "PlanRebalance": Rule(Role.VIEWER),
    "Watch": Rule(Role.VIEWER),
    "TestFences": Rule(Role.OPERATOR),
    "TestAlerts": Rule(Role.OPERATOR, changes=True),
    "RunDrills": Rule(Role.OPERATOR, changes=True),
    "Standby": Rule(Role.OPERATOR, changes=True),
    "Takeover": Rule(Role.OPERATOR, changes=True),
    "Release": Rule(Role.OPERATOR, changes=True),
    "Rebalance": Rule(Role.OPERATOR, changes=True),
    "Cleanup": Rule(Role.OPERATOR, changes=True),
    "Confirm": Rule(Role.OPERATOR, changes=True),
    "Maintenance": Rule(Role.OPERATOR, changes=True),
    "MaintenanceOf": Rule(Role.OPERATOR, changes=True),
    # These can destroy data, or they can't be undone over the network.
    "Fence": Rule(Role.ADMIN, changes=True),
    "ConfirmFenced": Rule(Role.ADMIN, changes=True),
    "OverrideQuorum": Rule(Role.ADMIN, changes=True),
    "AcceptArbiter": Rule(Role.ADMIN, changes=True),
    "Leave": Rule(Role.ADMIN, changes=True),
    "ReloadKeys": Rule(Role.ADMIN, changes=True),
    # A configuration may hold passwords, and even its check runs programs as root.
    "GetConfig": Rule(Role.ADMIN),
    "GetReport": Rule(Role.ADMIN),
    "StageConfig": Rule(Role.ADMIN, changes=True),
    "SwitchConfig": Rule(Role.ADMIN, changes=True),
    "WithdrawConfig": Rule(Role.ADMIN, changes=True),
    # These are steps of programs that work on the node itself.
    "FenceDrbdPeer": Rule(None),
    "Changeover": Rule(None, changes=True),
}


def changes(method: str) -> bool:
    return method in METHODS and METHODS[method].changes


def check(caller: Caller, method: str) -> None:
    """Raises CallFailed unless the caller may call the method."""
    if method not in METHODS:
        raise CallFailed(Reason.UNKNOWN_METHOD, f"no role may call {method}")
    needed = METHODS[method].role
    if needed is None and caller.address:
        raise CallFailed(Reason.LOCAL_ONLY, f"{method} works only on the node itself, not over the network")
    if needed is not None and not caller.role.includes(needed):
        text = f"{method} needs the role {needed}, but {caller.name} has the role {caller.role}"
        raise CallFailed(Reason.ROLE_TOO_LOW, text, role=caller.role, role_needed=needed)
