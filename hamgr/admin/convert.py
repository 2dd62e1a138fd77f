"""Status and events as protobuf. `hamgr.client.values` reads them back."""

from __future__ import annotations

from hamgr.admin.events import LoggedEvent
from hamgr.core.status import (
    GroupStatus,
    GuardStatus,
    Status,
)
from hamgr.links.convert import failure_out
from hamgr.v1 import admin_pb2 as pb


def status_to_proto(status: Status) -> pb.ClusterStatus:
    arbiter = status.arbiter
    return pb.ClusterStatus(
        cluster=status.cluster,
        node=status.node,
        incarnation=status.incarnation,
        role=status.role,
        epoch=status.epoch,
        coordinator=status.coordinator,
        quorate=status.quorate,
        votes=status.votes,
        majority=status.majority,
        all_votes=status.all_votes,
        lease_left=status.lease_left,
        standby=status.standby,
        arbiter=pb.ArbiterStatus(
            configured=arbiter.configured,
            connected=arbiter.connected,
            answered_ago=arbiter.answered_ago,
            voter=arbiter.voter,
            detail=arbiter.detail,
            votes=arbiter.votes,
            why=arbiter.why,
            address=arbiter.address,
            store=arbiter.store,
            accepted=arbiter.accepted,
        ),
        nodes=[
            pb.NodeStatus(
                name=node.name,
                state=node.state,
                incarnation=node.incarnation,
                standby=node.standby,
                links=[pb.LinkStatus(link=x.link, up=x.up, heard_ago=x.heard_ago, detail=x.detail) for x in node.links],
                unfit=node.unfit,
                health=node.health,
                config=node.config,
                votes=node.votes,
                unready=node.unready,
                maintenance=node.maintenance,
            )
            for node in status.nodes
        ],
        groups=map(group_to_proto, status.groups),
        fences=[
            pb.FenceStatus(
                node=fence.node,
                outcome=fence.outcome,
                level=fence.level,
                attempts=fence.attempts,
                reason=fence.reason,
                detail=fence.detail,
            )
            for fence in status.fences
        ],
        waits=status.waits,
        warnings=status.warnings,
        without_reserve=status.without_reserve,
        maintenance=status.maintenance,
        network_maintenance=status.network_maintenance,
        maintenances=status.maintenances,
        pushing=status.pushing,
        override=status.override,
        electorate=status.electorate,
        devices=[
            pb.FenceDeviceStatus(name=x.name, node=x.node, good=x.good, detail=x.detail, tried_ago=x.tried_ago)
            for x in status.devices
        ],
        guard=_guard_to_proto(status.guard),
    )


def group_to_proto(group: GroupStatus) -> pb.GroupStatus:
    return pb.GroupStatus(
        name=group.name,
        owner=group.owner,
        state=group.state.value,
        target=group.target,
        waits=group.waits,
        states=group.states,
        home=group.home,
        disabled=not group.enabled,
        why=group.why,
        failures=map(failure_out, group.failures),
        held=group.held,
        maintenance=group.maintenance,
        addresses=group.addresses,
    )


def _guard_to_proto(guard: GuardStatus | None) -> pb.GuardStatus | None:
    if guard is None:
        return None
    timeout = guard.timeout
    return pb.GuardStatus(pid=guard.pid, watchdog=guard.watchdog, watchdog_timeout=timeout, reason=guard.reason)


def event_to_proto(event: LoggedEvent) -> pb.Event:
    said = event.announce
    return pb.Event(
        number=event.number,
        time=event.time,
        monotonic=event.monotonic,
        reporter=event.reporter,
        kind=said.kind.value,
        node=said.node,
        group=said.group,
        link=said.link,
        text=said.text,
        facts=said.facts,
    )
