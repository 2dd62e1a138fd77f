"""When a node may act although it hears nothing new. A leap must end before each of these times.

The core asks for some of them with `WakeAt`, and finds the others with the next heartbeat. So this module looks into
its parts. A rule with a new wait needs a line here: tests/unit/what_if/test_shortcuts.py compares with runs that never
leap. Times are by the node's clock.
"""

from __future__ import annotations

from collections.abc import Iterator

from hamgr.core.node import Node
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.view import JOINING

Renewable = tuple[str, ...]

LEASE: Renewable = ("lease",)


def renewable(node: Node) -> dict[Renewable, float]:
    """Those that each heartbeat puts off, for as long as heartbeats come. That a node is suspected, or that one
    of its links is silent, decides nothing: a leap may pass over it."""
    timing, membership = node.spec.timing, node.membership
    found = {LEASE: node.leases.until}
    if node.arbitration.connected:
        found["arbiter",] = node.arbitration.answered_at + timing.deadtime
    for name, peer in membership.peers.items():
        if not peer.heard:
            continue
        found["silent", name] = peer.heard_at + timing.deadtime
        found["deaf", name] = peer.mutual_at + membership.mutual_time
    return found


def fixed(node: Node) -> Iterator[float]:
    """The others, but for elections and for the retries of groups and of fencings."""
    yield from (node.mesh.due, node.following.due, node.coordinating._decisions.due)
    yield from node.outbox.deadlines()
    yield from (group.stop_by for group in node.own_groups.groups.values())
    if node.coordinator is not None:
        yield from _of_coordinator(node, node.coordinator)


def elections(node: Node) -> Iterator[float]:
    yield node.voting.due
    if (claim := node.election.claim) is not None:
        timing = node.spec.timing
        waits = (2 * timing.keepalive, node.election.patience, timing.settle, timing.deadtime)
        yield from (claim.began + wait for wait in waits)


def _of_coordinator(node: Node, coordinator: Coordinator) -> Iterator[float]:
    spec, allocation = node.spec, coordinator.allocation
    for peer in node.membership.peers.values():
        if not peer.heard and not coordinator.evidence.standing(peer):
            yield coordinator._watchdogs.safe_at(peer) or node.me.started_at + spec.timing.initdead
    yield coordinator.view._began + JOINING * spec.timing.keepalive
    if allocation.health_settles:
        yield allocation._health._nodes.since + spec.health_delay
    for group, since in coordinator.approvals._lost_at.items():
        yield since + spec.group(group).takeover_delay
    for group, lives in allocation._delays._fit_since.items():
        yield from (since + spec.group(group).failback_delay for since in lives.values())
    if spec.last_man_standing is not None:
        yield from (since + spec.last_man_standing for since in node.coordinating._voters._off_since.values())


def fencings(node: Node) -> Iterator[tuple[str, float]]:
    """Each victim, with the time of its next fence level."""
    if node.coordinator is not None:
        plans = node.coordinator.fence_plans
        waiting = set(plans.deadlines())
        yield from ((plan.node, plan.due) for plan in plans.plans.values() if plan.due in waiting)


def retries(node: Node) -> Iterator[tuple[str, float]]:
    """Each group that has failed here too often, with the time when it may be tried again."""
    return ((name, group.barred_until) for name, group in node.own_groups.groups.items() if group.barred)
