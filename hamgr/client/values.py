"""The values that a client returns, read from protobuf. A newer daemon may send words that we don't know."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster import GroupState
from hamgr.core.cluster_state import Failure
from hamgr.core.status import (
    ArbiterStatus,
    FenceDeviceStatus,
    FenceStatus,
    GroupStatus,
    GuardStatus,
    LinkStatus,
    NodeStatus,
    Status,
)
from hamgr.v1 import admin_pb2 as pb

_STATES = {state.value: state for state in GroupState}


@dataclass(frozen=True, slots=True)
class Event:
    """reporter: the node that tells it. number: counts its events; 0 for a note of the watch itself.

    time: seconds since 1970. monotonic: seconds, by the reporter's CLOCK_MONOTONIC. kind: see docs/events.md.
    """

    number: int
    time: float
    monotonic: float
    reporter: str
    kind: str
    node: str
    group: str
    link: str
    text: str
    facts: dict[str, str]


@dataclass(frozen=True, slots=True)
class Explanation:
    """by: the node that explains. arbiter: why it has the arbiter's vote. problem: why it is not the coordinator."""

    group: GroupStatus
    by: str
    epoch: int
    arbiter: str
    problem: str


def status_from_proto(proto: pb.ClusterStatus) -> Status:
    arbiter = proto.arbiter
    answered = arbiter.answered_ago if arbiter.HasField("answered_ago") else None
    return Status(
        cluster=proto.cluster,
        node=proto.node,
        incarnation=proto.incarnation,
        role=proto.role,
        epoch=proto.epoch,
        coordinator=proto.coordinator,
        quorate=proto.quorate,
        votes=proto.votes,
        majority=proto.majority,
        all_votes=proto.all_votes,
        lease_left=proto.lease_left,
        standby=proto.standby,
        arbiter=ArbiterStatus(
            arbiter.configured,
            arbiter.connected,
            answered,
            arbiter.voter,
            arbiter.detail,
            arbiter.votes,
            arbiter.address,
            arbiter.store,
            arbiter.accepted,
            arbiter.why,
        ),
        nodes=tuple(_node(x) for x in proto.nodes),
        groups=tuple(map(group_from_proto, proto.groups)),
        fences=tuple(FenceStatus(x.node, x.outcome, x.level, x.attempts, x.reason, x.detail) for x in proto.fences),
        waits=tuple(proto.waits),
        warnings=tuple(proto.warnings),
        without_reserve=dict(proto.without_reserve),
        maintenance=proto.maintenance,
        network_maintenance=proto.network_maintenance,
        maintenances=tuple(proto.maintenances),
        pushing=proto.pushing,
        override=proto.override,
        electorate=proto.electorate,
        devices=tuple(FenceDeviceStatus(x.name, x.node, x.good, x.detail, x.tried_ago) for x in proto.devices),
        guard=_guard(proto.guard) if proto.HasField("guard") else None,
    )


def group_from_proto(group: pb.GroupStatus) -> GroupStatus:
    return GroupStatus(
        group.name,
        group.owner,
        _STATES.get(group.state, GroupState.UNKNOWN),
        group.target,
        tuple(group.waits),
        dict(group.states),
        group.home,
        not group.disabled,
        tuple(group.why),
        tuple(Failure(x.group, x.node, x.at, x.text) for x in group.failures),
        group.held,
        group.maintenance,
        tuple(group.addresses),
    )


def _guard(proto: pb.GuardStatus) -> GuardStatus:
    return GuardStatus(proto.pid, proto.watchdog, proto.watchdog_timeout, proto.reason)


def _node(proto: pb.NodeStatus) -> NodeStatus:
    links = tuple(map(_link, proto.links))
    health = proto.health if proto.HasField("health") else None
    return NodeStatus(
        proto.name,
        proto.state,
        proto.incarnation,
        proto.standby,
        links,
        proto.unfit,
        health,
        proto.config,
        proto.votes,
        tuple(proto.unready),
        proto.maintenance,
    )


def _link(proto: pb.LinkStatus) -> LinkStatus:
    heard_ago = proto.heard_ago if proto.HasField("heard_ago") else None
    return LinkStatus(proto.link, proto.up, heard_ago, proto.detail)


def event_from_proto(x: pb.Event) -> Event:
    return Event(x.number, x.time, x.monotonic, x.reporter, x.kind, x.node, x.group, x.link, x.text, dict(x.facts))
