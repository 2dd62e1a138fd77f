"""What an operator's wish would do to the groups: a round of placement, tried before anything is moved.

A wish that would move nothing is refused with the reason, and one that would stop a group for good says so.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Mapping

from hamgr.core.cluster import GroupSpec, Mode
from hamgr.core.placing.hindrance import Candidate, in_maintenance
from hamgr.core.placing.placement import Placing, Situation, candidates_of
from hamgr.core.reign.coordinator import Coordinator


def stopped_by_standby(coordinator: Coordinator, node: str) -> dict[str, str]:
    """The groups that run now, and would run nowhere if this node went on standby: each with the reason."""
    now = coordinator.allocation.situation()
    candidates = dict(now.candidates)
    candidates[node] = dataclasses.replace(candidates[node], idle=f"{node} is on standby")
    before = _tried(coordinator, now)
    after = _tried(coordinator, dataclasses.replace(now, candidates=candidates))
    if restarted := _restarted(coordinator, after):
        candidates = {name: _without(coordinator, one, restarted) for name, one in candidates.items()}
        after = _tried(coordinator, dataclasses.replace(now, candidates=candidates))
    found: dict[str, str] = {}
    for group in after.turns():
        name = group.name
        if not coordinator.view.owner(name) or not before.targets[name] or name in now.fixed:
            continue
        if not after.targets[name]:
            found[name] = _nobody_else(coordinator, after, group, node)
        elif gone := [leader for leader in group.after if leader in found]:
            found[name] = f"it runs after {' and '.join(gone)}"
    return found


def left_alone_on(coordinator: Coordinator, node: str) -> dict[str, str]:
    """The groups that stay on this member whatever it is told, with the reason."""
    member, parts = coordinator.members[node], coordinator.draft.state.left_alone()
    return {name: in_maintenance(part) for name, part in parts.items() if member.may_run(name)}


def _restarted(coordinator: Coordinator, after: Placing) -> set[str]:
    """The groups that run, and start anew because one that they run after moves."""
    found: set[str] = set()
    for group in after.turns():
        moved = any(
            leader in found or after.targets[leader] != coordinator.view.owner(leader) for leader in group.after
        )
        if moved and coordinator.view.owner(group.name):
            found.add(group.name)
    return found


def _without(coordinator: Coordinator, candidate: Candidate, groups: Collection[str]) -> Candidate:
    """This node, without those of the groups that it could not start: what runs needs less than a start."""
    reports = coordinator.members[candidate.name].groups
    unready = {name: reports[name].unready for name in groups if name in reports and reports[name].unready}
    refused = {name: f"{candidate.name} is not ready for it: {why}" for name, why in unready.items()}
    return dataclasses.replace(candidate, refused={**refused, **candidate.refused})


def given_up(coordinator: Coordinator, node: str, groups: Collection[str]) -> tuple[dict[str, str], dict[str, str]]:
    """Where these groups would go if this node did not run them any more, and why the others can't."""
    now = coordinator.allocation.situation()
    candidates = dict(now.candidates)
    here = candidates[node]
    refused = {**here.refused, **dict.fromkeys(groups, f"{node} gives it up")}
    candidates[node] = dataclasses.replace(here, refused=refused)
    pins = {group: wanted for group, wanted in now.pins.items() if group not in groups}
    after = _tried(coordinator, dataclasses.replace(now, candidates=candidates, pins=pins))
    moves = {name: after.targets[name] for name in groups if after.targets[name] and name not in now.fixed}
    stuck = {
        name: _nobody_else(coordinator, after, coordinator.spec.group(name), node)
        for name in groups
        if name not in moves
    }
    return moves, stuck


def kept_from(coordinator: Coordinator, node: str, groups: Collection[str]) -> dict[str, str]:
    """Why those of these groups that would not come to this node, though an operator wants them there, don't."""
    now = coordinator.allocation.situation()
    after = _tried(coordinator, dataclasses.replace(now, pins={**now.pins, **dict.fromkeys(groups, node)}))
    kept = [name for name in groups if after.targets[name] != node or name in now.fixed]
    return {name: after.why_not(coordinator.spec.group(name), node) for name in kept}


def moved_with(coordinator: Coordinator, node: str, group: str) -> dict[str, str]:
    """The groups that would get another node if an operator wanted this one there: each with that node, "" for none."""
    now = coordinator.allocation.situation()
    after = _tried(coordinator, dataclasses.replace(now, pins={**now.pins, group: node}))
    return {name: target for name, target in after.targets.items() if target != now.owners.get(name, "")}


def without_reserve(coordinator: Coordinator) -> dict[str, str]:
    """The groups that no other node could run if their own died now: each with the reason. One that has a single node
    was never meant to go on.

    Asked again and again, so it does not try a round of placement: those that would move are placed one after the
    other beside the others, which stay.
    """
    now = coordinator.allocation.situation()
    found: dict[str, str] = {}
    for dead in sorted(set(now.owners.values())):
        others = {name: node for name, node in now.owners.items() if node != dead}
        placing = coordinator.allocation.placing_with(dataclasses.replace(now, owners=others, kept={}), {}, {})
        for name, node in others.items():
            placing.settle(name, node)
        for group in placing.turns():
            nodes = [node for node in candidates_of(coordinator.spec, group) if node != dead]
            if now.owners.get(group.name) != dead or not nodes or not group.enabled or group.name in now.fixed:
                continue
            reasons = []
            for node in nodes:
                reason = placing.hindrance(group, node)
                if not reason:
                    placing.settle(group.name, node)
                    break
                reasons.append(reason)
            else:
                found[group.name] = ", ".join(reasons)
    return found


MOST_NAMED = 5
"""Groups that an answer names; of more it says how many they are."""


def in_words(reasons: Mapping[str, str]) -> str:
    """Groups with their reasons."""
    named = [f"{group}: {why}" for group, why in list(reasons.items())[:MOST_NAMED]]
    more = [f"and {len(reasons) - MOST_NAMED} more groups"] if len(reasons) > MOST_NAMED else []
    return "; ".join(named + more)


def _tried(coordinator: Coordinator, situation: Situation) -> Placing:
    """Where all groups would get their nodes then."""
    placing = coordinator.allocation.placing_with(
        situation, dict(coordinator.allocation.targets), dict(coordinator.allocation.moving)
    )
    for group in placing.turns():
        placing.settle(group.name, _after_asking(coordinator, placing, group))
    return placing


def _after_asking(coordinator: Coordinator, placing: Placing, group: GroupSpec) -> str:
    """A group that is not moved without a human's word stays where it is, be it nowhere."""
    name, target = group.name, placing.choose(group)
    pins: Mapping[str, str] = placing.situation.pins
    if target in ("", pins.get(name)) or name in placing.situation.fixed:
        return target
    if name in coordinator.approvals.questions:
        return ""
    owner = placing.situation.owners.get(name, "")
    return owner if group.mode is not Mode.AUTOMATIC and owner in placing.able(group) else target


def _nobody_else(coordinator: Coordinator, placing: Placing, group: GroupSpec, node: str) -> str:
    others = [name for name in candidates_of(coordinator.spec, group) if name != node]
    reasons = [placing.why_not(group, name) for name in others]
    return ", ".join(dict.fromkeys(reasons)) or f"{node} is its only node"
