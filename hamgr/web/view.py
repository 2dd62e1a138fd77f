"""Everything that the page says about a cluster, as values for JSON. The browser only lays them out."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from hamgr.client import Event, advice, first_line, is_well, waits
from hamgr.core.status import GroupStatus, LinkStatus, NodeStatus, Status
from hamgr.machine.words import counted, first_few
from hamgr.web import states
from hamgr.web.snapshot import BLOCKED_FENCING, Snapshot
from hamgr.web.states import Badge, badge
from hamgr.web.timeline import GAP, Timeline

Json = dict[str, Any]

MOST_NAMED = 6
FEW_LANES = 12
"""With more groups and nodes than this, the time line shows only those that have changed."""

WARNINGS = {
    *("link-down", "node-suspected", "node-outside", "node-dead", "arbiter-lost", "arbiter-changed"),
    *("takeover-waits", "takeover-asked", "paused", "late", "not-ready", "drill-failed", "warning"),
}
ERRORS = {
    *("node-double", "quorum-lost", "fence-failed", "fence-limited", "power-on-failed", "fence-device-failed"),
    *("group-failed", "address-conflict", "split-brain", "disk-failed", "self-fence"),
}
"""Kinds of events. A test compares them with the daemon's log levels, whose import would cost 1.5 MB."""

_COMMAND = re.compile(r"(?<=: )((?:hamgr |systemctl |fence-test)[\w .-]*)(?=$|[;)])")


def summary(name: str, last: Snapshot | None, problem: str) -> Json:
    found: Json = {"name": name or "This machine", "problem": problem, "seen": last and last.time, "wrong": []}
    if last is None or problem:
        return {**found, **badge("No answer", "bad")}
    # A protobuf map has no order, and a screen reader announces each change of these lines.
    status = replace(last.status, without_reserve=dict(sorted(last.status.without_reserve.items())))
    wrong = [] if is_well(status) else first_line(status).removeprefix(f"{status.cluster}: ").split("; ")
    if len(wrong) > MOST_NAMED:
        wrong[MOST_NAMED:] = [f"and {len(wrong) - MOST_NAMED} more"]
    size = f"{counted(len(status.nodes), 'node')}, {counted(len(status.groups), 'group')}"
    return {**found, **_verdict(status, wrong), "wrong": wrong, "size": size}


def _verdict(status: Status, wrong: list[str]) -> Badge:
    if not wrong:
        return badge("All is well", "good")
    if not status.quorate:
        return badge("No quorum", "bad")
    if down := sum(states.group_badges(group)[0]["tone"] == "bad" for group in status.groups):
        return badge(f"{counted(down, 'group')} {'is' if down == 1 else 'are'} down", "bad")
    planned = status.maintenance or any(one.maintenance for one in status.nodes + status.groups)
    return badge("In maintenance" if planned and len(wrong) == 1 else "Needs attention", "warn")


def sections(seen: Snapshot, timeline: Timeline, now: float) -> Json:
    return {
        "overview": _overview(seen.status),
        "attention": _attention(seen.status),
        "groups": [_group(group) for group in seen.status.groups],
        "nodes": [_node(node, seen) for node in seen.status.nodes],
        "safety": [{"name": name, "state": state, "detail": detail} for name, state, detail in _safety(seen.status)],
        "lanes": _lanes(timeline),
        "events": [_event(event) for event in timeline.events(now)],
    }


def _overview(status: Status) -> Json:
    facts = [
        ("Coordinator", status.coordinator or "nobody"),
        ("Votes", f"{status.votes} of {status.all_votes}, {status.majority} needed"),
        ("Epoch", str(status.epoch)),
        ("Seen from", status.node),
    ]
    note = f"Only the coordinator, {status.coordinator}, shows fencings and the standby of other nodes."
    return {"facts": facts, "note": "" if status.coordinator in ("", status.node) else note}


def _attention(status: Status) -> list[Json]:
    failures = [f"{one.group} on {one.node}: {one.text}" for group in status.groups for one in group.failures]
    topics = {
        "What you can do": [_COMMAND.split(line) for line in dict.fromkeys(advice(status))],
        # These lines can hold the output of a script, so nothing in them is offered as a command.
        "Waiting": [[line] for line in waits(status)],
        "Failures": [[line] for line in failures],
        "No reserve": [[f"{group}: {why}"] for group, why in sorted(status.without_reserve.items())],
        "Warnings": [[line] for line in dict.fromkeys(status.warnings)],
    }
    return [{"title": title, "lines": lines} for title, lines in topics.items() if lines]


def _group(group: GroupStatus) -> Json:
    badges, why = states.group_badges(group), states.group_reasons(group)
    return {"name": group.name, "addresses": group.addresses, "badges": badges, "why": why}


def _node(node: NodeStatus, seen: Snapshot) -> Json:
    groups = [group.name for group in seen.status.groups if group.owner == node.name]
    links = [_link(node.name, link, seen) for link in node.links]
    if node.state == "self":
        for own in seen.links.links:
            state = badge("this end works", "good") if own.up else badge(f"down: {own.detail}", "bad")
            links.append({"name": own.link, **state})
    return {
        "name": node.name,
        "role": "coordinator" if node.name == seen.status.coordinator else "",
        "badges": states.node_badges(node),
        "runs": f"Groups: {first_few(groups, MOST_NAMED) or 'none'}",
        "notes": states.node_faults(node) + ([f"Health score {node.health}"] if node.health else []),
        "links": links,
    }


def _link(node: str, link: LinkStatus, seen: Snapshot) -> Json:
    if not link.up:
        return {"name": link.link, **badge(f"down: {link.detail}" if link.detail else "down", "bad")}
    text = "up"
    for measured in seen.links.peers:
        if (measured.peer, measured.link) == (node, link.link):
            text += f", {measured.round_trip * 1000:.1f} ms" if measured.HasField("round_trip") else ""
            text += f", {measured.loss:.0%} lost" if measured.loss >= 0.01 else ""
    return {"name": link.link, **badge(text, "good")}


def _safety(status: Status) -> Iterator[tuple[str, Badge, str]]:
    yield "Arbiter", _arbiter(status), status.arbiter.detail or status.arbiter.address
    for fence in status.fences:
        blocked, done = fence.outcome in BLOCKED_FENCING, fence.outcome == "confirmed"
        state = badge(fence.outcome, "bad" if blocked else "idle" if done else "warn")
        yield f"Fencing of {fence.node}", state, states.fence_reason(fence)
    for device in status.devices:
        state = badge("ready", "good") if device.good else badge("does not work", "bad")
        detail = "" if device.good else f": {device.detail}"
        yield device.name, state, f"Fence device of {device.node}, tested from {status.node}{detail}"
    if not status.devices:
        yield "Fence devices", badge("not tested", "idle"), f"{status.node} has none, or has not tested them yet"
    if guard := status.guard:
        state = badge("runs", "good") if guard.pid else badge("missing", "bad")
        watchdog = f"With the watchdog {guard.watchdog}" if guard.watchdog else "Without a watchdog"
        yield f"Guard of {status.node}", state, watchdog if guard.pid else guard.reason


def _arbiter(status: Status) -> Badge:
    if not status.arbiter.configured:
        return badge("none", "idle")
    if not status.arbiter.connected:
        return badge("does not answer", "bad")
    return badge("votes", "good") if status.arbiter.voter else badge("does not vote yet", "warn")


def _lanes(timeline: Timeline) -> Json:
    shown = [
        {"kind": kind, "name": name, "spans": [span._asdict() for span in spans]}
        for (kind, name), spans in timeline.lanes.items()
        if len(timeline.lanes) <= FEW_LANES or len({span.text for span in spans} - {GAP}) > 1
    ]
    return {"shown": shown, "quiet": len(timeline.lanes) - len(shown)}


def _event(event: Event) -> Json:
    exactly = datetime.fromtimestamp(event.time, UTC).isoformat(" ", "milliseconds")
    about = {"time": exactly, "reported by": event.reporter, "node": event.node, "group": event.group}
    return {
        "id": f"{event.reporter} {event.number} {event.time}",
        "time": event.time,
        "tone": "bad" if event.kind in ERRORS else "warn" if event.kind in WARNINGS else "idle",
        "kind": event.kind,
        "text": event.text,
        "details": [pair for pair in (*about.items(), ("link", event.link), *sorted(event.facts.items())) if pair[1]],
    }
