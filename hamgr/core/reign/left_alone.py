"""Groups in the maintenance of a node or a group, as a coordinator treats them: they stay as they are, on all nodes."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping

from hamgr.core.cluster import ClusterSpec, GroupState
from hamgr.core.cluster_state import ClusterState, Part
from hamgr.core.reign.members import MemberRecord


def with_found_groups(part: Part, members: Mapping[str, MemberRecord]) -> Part:
    """A node's maintenance takes in each group that is found there, or on its way there. It gives none back: a group
    that the administrator stops must not start elsewhere."""
    member = members.get(part.node)
    if member is None or member.report is None or not member.report.probed:
        return part
    found = {name for name in member.groups if member.may_run(name)}
    return dataclasses.replace(part, groups=tuple(sorted(found.union(part.groups, member.run))))


def place_of(spec: ClusterSpec, name: str, owners: Mapping[str, str], before: str) -> str:
    """Where the other groups shall see it. While it is stopped it keeps its place, so those that run with it go on."""
    beside = (owners[group.name] for group in spec.groups if name in group.together_with and group.name in owners)
    return owners.get(name) or next(beside, before)


def waits_of(name: str, part: Part, state: ClusterState, members: Mapping[str, MemberRecord]) -> tuple[str, ...]:
    started = [node for node, member in members.items() if member.state(name) is GroupState.STARTED]
    if len(started) > 1:
        return (f"waits for a human: it was found running on {' and on '.join(started)}; stop it on all but one",)
    if left := state.left_with(name):
        return (f"waits for hamgrd on {', '.join(left)}: it ended, and left {name} as it was",)
    return () if started else (f"waits for the end of the maintenance: {part.command('off')}",)
