"""The state of a group or a node as the page names it, with the reasons for it."""

from __future__ import annotations

from typing import Literal, TypedDict

from hamgr.core.cluster import GroupState
from hamgr.core.status import FenceStatus, GroupStatus, NodeStatus, Status
from hamgr.web.snapshot import Snapshot, node_state
from hamgr.web.timeline import Lane, Span

Tone = Literal["good", "idle", "warn", "bad"]
_MILDEST_FIRST = ("idle", "good", "warn", "bad")
_NODE_TONES: dict[str, Tone] = {"online": "good", "dead": "bad"}


class Badge(TypedDict):
    text: str
    tone: Tone


def badge(text: str, tone: Tone) -> Badge:
    return {"text": text, "tone": tone}


def group_badges(group: GroupStatus) -> list[Badge]:
    """The state comes first."""
    tone: Tone = "bad"
    if group.state is GroupState.STARTED and group.owner:
        tone = "good"
    elif group.state in (GroupState.STARTING, GroupState.STOPPING):
        tone = "warn"
    elif group.state is GroupState.STOPPED and (group.maintenance or not group.enabled):
        tone = "idle"
    found = [badge(group.state.value + (f" on {group.owner}" if group.owner else ""), tone)]
    found += [badge("maintenance", "warn")] if group.maintenance else []
    found += [badge(f"held on {group.held}", "idle")] if group.held else []
    return found + ([] if group.enabled else [badge("disabled", "idle")])


def group_reasons(group: GroupStatus) -> tuple[str, ...]:
    failures = (f"failed on {one.node}: {one.text}" for one in group.failures)
    return tuple(dict.fromkeys([*group.waits, *failures, *group.why]))


def node_badges(node: NodeStatus) -> list[Badge]:
    flags = {"standby": node.standby, "maintenance": node.maintenance, "not ready": node.unready}
    state = badge(node_state(node), _NODE_TONES.get(node_state(node), "warn"))
    return [state, *(badge(text, "warn") for text, holds in flags.items() if holds)]


def node_faults(node: NodeStatus) -> list[str]:
    return [*([f"can't run groups: {node.unfit}"] if node.unfit else []), *node.unready]


def fence_reason(fence: FenceStatus) -> str:
    return fence.reason + (f" ({fence.detail})" if fence.detail else "")


def _node_reasons(node: NodeStatus, status: Status) -> tuple[str, ...]:
    found = node_faults(node)
    if node_state(node) != "online":
        found += [f"fencing {one.outcome}: {fence_reason(one)}" for one in status.fences if one.node == node.name]
    if silent := [link.link for link in node.links if not link.up]:
        found.append(f"{status.node} does not hear it on {', '.join(silent)}")
    return tuple(found)


def spans(seen: Snapshot) -> dict[Lane, Span]:
    def span(badges: list[Badge], why: tuple[str, ...]) -> Span:
        tone = max((one["tone"] for one in badges), key=_MILDEST_FIRST.index)
        return Span(seen.time, ", ".join(one["text"] for one in badges), tone, why)

    status = seen.status
    groups = {("group", one.name): span(group_badges(one), group_reasons(one)) for one in status.groups}
    return groups | {("node", one.name): span(node_badges(one), _node_reasons(one, status)) for one in status.nodes}
