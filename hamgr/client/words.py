"""Status and events as text for a human at three in the morning. Pure: values in, text out."""

from __future__ import annotations

import time
from collections.abc import Iterator

from hamgr.client.values import Event
from hamgr.core.cluster import GroupState
from hamgr.core.status import GroupStatus, GuardStatus, LinkStatus, NodeStatus, Status, runs_another
from hamgr.machine.terminal import printable
from hamgr.machine.words import counted, different_keys, first_few, in_state, local_time

_GOOD_STATES = ("online", "self")
_RED, _GREEN, _YELLOW = "31", "32", "33"

MOST_NAMED = 5
"""Groups in the first line."""


def render(status: Status, colour: bool = False) -> str:
    """The whole status. The first line says whether all is well, or what is wrong."""
    first = first_line(status)
    lines = [first, ""]
    colours = {first: _GREEN if is_well(status) else _RED}
    coordinator = status.coordinator or "nobody"
    quorum = "has quorum" if status.quorate else "NO QUORUM"
    if status.override:
        quorum = "NO QUORUM, BUT AN OVERRIDE"
    lines.append(
        f"seen from {status.node} ({status.role}{', standby' if status.standby else ''}): {quorum} "
        f"({status.votes} of {status.all_votes} votes, {status.majority} needed), "
        f"coordinator {coordinator}, epoch {status.epoch}"
    )
    lines += ["", "groups"]
    for group in status.groups:
        lines.append(f"  {_group(group)}")
        lines += [f"    failed on {one.node}{_at(one.at)}: {one.text}" for one in group.failures]
    lines += [] if status.groups else ["  none configured"]
    lines += ["", "nodes"]
    pinged = any(node.health for node in status.nodes)
    weighted = any(node.votes != 1 for node in status.nodes) or status.arbiter.votes > 1
    lines += [f"  {_node(node, pinged, weighted)}" for node in status.nodes]
    if status.arbiter.configured:
        lines.append(f"  arbiter  {_arbiter(status, weighted)}")
    if status.guard is not None:
        lines.append(f"  guard of {status.node}  {_guard(status.guard)}")
    lines += _troubles(status)
    sections = (("waiting", waits(status)), ("warnings", status.warnings), ("what you can do", advice(status)))
    for title, texts in sections:
        if texts:
            colours[title] = _YELLOW
            lines += ["", title, *(f"  {text}" for text in dict.fromkeys(texts))]
    return "".join(_paint(printable(line), colours.get(line, "") if colour else "") + "\n" for line in lines)


def _troubles(status: Status) -> list[str]:
    """The sections on fencing, and on what a takeover would lack."""
    lines: list[str] = []
    if status.fences:
        lines += ["", "fencing"]
        for fence in status.fences:
            detail = f": {fence.detail}" if fence.detail else ""
            lines.append(
                f"  {fence.node}  {fence.outcome} (level {fence.level + 1}, attempts {fence.attempts}; "
                f"{fence.reason}){detail}"
            )
    bad = [device for device in status.devices if not device.good]
    if bad:
        lines += ["", "fence devices that do not work from here"]
        lines += [f"  {one.name} of {one.node}, tried {one.tried_ago:.0f} s ago: {one.detail}" for one in bad]
    if unready := [f"  {node.name}: {text}" for node in status.nodes for text in node.unready]:
        lines += ["", "fix these before the node must take over", *unready]
    if status.without_reserve:
        lines += ["", "groups that no other node could take over"]
        lines += [f"  {group}: {why}" for group, why in status.without_reserve.items()]
    return lines


def first_line(status: Status) -> str:
    """The cluster's name, then "all is well" or everything that is wrong."""
    return f"{status.cluster}: {'; '.join(_wrong(status)) or 'all is well'}"


def waits(status: Status) -> list[str]:
    """What the cluster and its groups wait for, in sentences."""
    found = [*status.waits, *(f"{group.name}: {wait}" for group in status.groups for wait in group.waits)]
    return list(dict.fromkeys(found))


def is_well(status: Status) -> bool:
    """Nothing is wrong: nobody needs to do anything."""
    return not any(_wrong(status))


def event_line(event: Event) -> str:
    """One line of `hamgr watch`: 15:04:05.123 b  fence-confirmed  a is off (fence bmc-a, 21 ms)."""
    milliseconds = int(event.time * 1000)
    clock = time.strftime("%H:%M:%S", time.localtime(milliseconds // 1000))
    return f"{clock}.{milliseconds % 1000:03d} {event.reporter}  {event.kind}  {event.text}"


def _wrong(status: Status) -> Iterator[str]:
    if status.network_maintenance:
        yield "MAINTENANCE of the network, nothing is started, stopped, fenced or reset"
    elif status.maintenance:
        why = "a configuration is pushed" if status.pushing else "MAINTENANCE"
        yield f"{why}, nothing is started, stopped or fenced"
    parts = [f"node {node.name}" for node in status.nodes if node.maintenance]
    parts += [f"group {group.name}" for group in status.groups if group.maintenance]
    if parts:
        yield f"in maintenance: {first_few(parts, MOST_NAMED, 'more')}"
    if status.override:
        yield f"OVERRIDE: {status.override}"
    if not status.quorate:
        yield "NO QUORUM, nothing is started"
    yield from _wrong_with_groups(status)
    yield from _wrong_with_nodes(status)
    if alone := list(status.without_reserve):
        yield f"no other node could run {first_few(alone, MOST_NAMED, 'more groups')}"
    if status.arbiter.configured and not status.arbiter.connected:
        yield "the arbiter does not answer"
    elif status.arbiter.configured and not status.arbiter.voter:
        yield "the arbiter does not vote yet"
    if status.role == "learning":
        yield f"node {status.node} does not vote yet"
    if status.guard is not None and not status.guard.pid:
        yield f"nothing guards what {status.node} runs"
    yield from _wrong_with_fencing(status)


def _wrong_with_groups(status: Status) -> Iterator[str]:
    for group in status.groups:
        wanted = GroupState.STARTED if group.enabled else GroupState.STOPPED
        if group.state is not wanted or (group.enabled and not group.owner):
            yield f"group {group.name} is {group.state.value}{f' on {group.owner}' if group.owner else ''}"
        for failure in group.failures:
            yield f"group {group.name} failed on {failure.node}{_at(failure.at)}"


def _wrong_with_nodes(status: Status) -> Iterator[str]:
    own = next((node.config for node in status.nodes if node.state == "self"), "")
    for node in status.nodes:
        if node.state not in _GOOD_STATES:
            causes = [one for one in different_keys(node.name, status.node) if _warns(status, one)]
            yield in_state(f"node {node.name}", node.state) + "".join(f" ({cause})" for cause in causes)
        if node.unfit:
            yield f"node {node.name} can't run groups ({node.unfit})"
        if node.unready:
            yield f"node {node.name} is not ready to take over"
        if runs_another(own, node.config):
            yield f"node {node.name} runs another configuration file"
        for link in node.links:
            if not link.up and node.state in _GOOD_STATES:
                yield f"link {link.link} to {node.name} is down"


def _warns(status: Status, beginning: str) -> bool:
    return any(warning.startswith(beginning) for warning in status.warnings)


def _wrong_with_fencing(status: Status) -> Iterator[str]:
    for fence in status.fences:
        if fence.outcome in ("failed", "unknown"):
            yield f"node {fence.node} could not be fenced"
        elif fence.outcome == "asked":
            yield f"a human must decide on the fencing of {fence.node}"
        elif fence.outcome == "limited":
            yield f"node {fence.node} is not fenced again by itself"
    for device in status.devices:
        if not device.good:
            yield f"fence device {device.name} of {device.node} does not work from {status.node}"


def advice(status: Status) -> list[str]:
    """Commands, whole, that can help with what is wrong."""
    advice = _fencing_advice(status)
    for group in status.groups:
        for where, state in () if group.maintenance else group.states.items():
            if state == GroupState.FAILED.value and where not in [failure.node for failure in group.failures]:
                advice.append(f"repair {group.name} on {where}, then: hamgr cleanup {group.name} --node {where}")
        for failure in group.failures:
            where = failure.node
            advice.append(f"repair {group.name} on {where}, then: hamgr cleanup {group.name} --node {where}")
    if status.maintenance and not status.pushing:
        advice.append("when the work is done: hamgr maintenance off")
    advice += [f"when the work is done: hamgr maintenance off --{part}" for part in status.maintenances]
    for node in status.nodes:
        if node.state == "left":
            advice.append(f"to bring {node.name} back, run there: systemctl start hamgrd")
        if node.standby:
            advice.append(f"let {node.name} run groups again: hamgr online {node.name}")
    if status.role == "learning":
        advice.append("only if this cluster has never run: stop hamgrd here, run `hamgr init`, and start hamgrd")
    return advice


def _fencing_advice(status: Status) -> list[str]:
    advice = []
    for fence in status.fences:
        if fence.outcome in ("failed", "unknown"):
            advice.append(f"make sure with your own eyes that {fence.node} is off, then: hamgr fence ack {fence.node}")
        elif fence.outcome == "asked":
            name = fence.node
            advice.append(f"have {name} fenced: hamgr fence {name}; if it is off: hamgr fence ack {name}")
        elif fence.outcome == "limited":
            advice.append(f"find out why {fence.node} fails again and again, then fence it: hamgr fence {fence.node}")
    if bad := [device.name for device in status.devices if not device.good]:
        advice.append(f"repair {', '.join(bad)}, then try it from {status.node}: fence-test")
    return advice


def _group(group: GroupStatus) -> str:
    where = f"on {group.owner}" if group.owner else "nowhere"
    unknown = [node for node, state in group.states.items() if state == GroupState.UNKNOWN.value]
    if group.maintenance and unknown and not group.owner:
        where = f"on {', '.join(unknown)}"
    target = f", to run on {group.target}" if group.target not in ("", group.owner) else ""
    target = ", in maintenance" if group.maintenance else target
    disabled = "" if group.enabled else ", disabled"
    held = f", held on {group.held} by an administrator (hamgr release {group.name})" if group.held else ""
    return f"{group.name}  {group.state.value} {where}{target}{disabled}{held}"


def _at(when: float) -> str:
    """In local time; "" when it is not known."""
    return f" at {local_time(when)}" if when else ""


def explained(group: GroupStatus, by: str, epoch: int, arbiter: str) -> list[str]:
    """Where a group runs, and why there and not elsewhere, as the node `by` says. arbiter: why that has its vote."""
    waits = [sentence for sentence in group.waits if sentence not in group.why]
    by_arbiter = [f"{by} decides, by the arbiter's vote of epoch {epoch}: {arbiter}"] if arbiter else []
    return [_group(group), *(f"  {sentence}" for sentence in (*group.why, *waits, *by_arbiter))]


def _node(node: NodeStatus, pinged: bool, weighted: bool) -> str:
    links = [_link(link) for link in node.links]
    parts = [f"{node.name}  {node.state}"]
    parts += [counted(node.votes, "vote")] if weighted else []
    parts += [f"health {node.health}"] if pinged and node.health is not None else []
    parts += ["standby"] if node.standby else []
    parts += ["in maintenance"] if node.maintenance else []
    parts += ["links: " + ", ".join(links)] if links else []
    parts += [f"unfit: {node.unfit}"] if node.unfit else []
    return "  ".join(parts)


def _link(link: LinkStatus) -> str:
    why = f": {link.detail}" if link.detail else ""
    return f"{link.link} {'up' if link.up else 'DOWN'}{_ago(link.heard_ago)}{why}"


def _arbiter(status: Status, weighted: bool) -> str:
    arbiter = status.arbiter
    state = "connected" if arbiter.connected else "NOT CONNECTED"
    state += f"  {counted(arbiter.votes, 'vote')}" if weighted else ""
    learning = "" if arbiter.voter else ", does not vote yet"
    where = f" at {arbiter.address}" if arbiter.address and arbiter.connected else ""
    detail = f": {arbiter.detail}" if arbiter.detail else ""
    why = f"; its vote is with {status.node}: {arbiter.why}" if arbiter.why else ""
    return state + where + _ago(arbiter.answered_ago) + learning + detail + why


def _guard(guard: GuardStatus) -> str:
    watchdog = f", watchdog {guard.watchdog} ({guard.timeout:g} s)" if guard.watchdog else ""
    return f"runs (process {guard.pid}){watchdog}" if guard.pid else f"MISSING: {guard.reason}{watchdog}"


def _ago(seconds: float | None) -> str:
    return " (never heard)" if seconds is None else f" ({seconds:.1f} s ago)"


def _paint(text: str, code: str) -> str:
    return f"\x1b[{code}m{text}\x1b[0m" if code else text
