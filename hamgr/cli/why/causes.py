"""The first sentence of a story: what became of a group or a node, and the cause."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from hamgr.cli.why import facts
from hamgr.cli.why.clocks import when
from hamgr.cli.why.incident import Incident, Outage, Trigger
from hamgr.cli.why.silence import why_silent
from hamgr.client import Event
from hamgr.machine.words import first_few, listed

ORDER = "order"
"""The kind of an entry of the audit record among the events. Its facts are `who`, `what` and `result`."""

ORDER_TAKES = 120.0
"""Seconds from an order to its effect, at most."""

MOST_NAMED = 3


class Subject(NamedTuple):
    """What is asked about: a group, a node, or neither."""

    group: str = ""
    node: str = ""


def first_sentence(incident: Incident, subject: Subject, events: Sequence[Event], now: float) -> str:
    """events: all of that time, with the orders."""
    outages = outages_of(incident, subject)
    effects = " and ".join([*(() if subject.group else _fate_of_nodes(incident)), *_fate_of_groups(outages)])
    cause, at = _cause(incident, subject, outages, events), when(incident.began, now)
    cause += _hindrances(incident, outages, cause)
    if not effects:
        return f"{at[0].upper()}{at[1:]}, {cause}."
    if incident.ended - incident.began > 60:  # the time is that of the cause, and the effect came much later
        return f"{effects} because, {at}, {cause}."
    return f"{effects} {at} because {cause}."


def outages_of(incident: Incident, subject: Subject) -> dict[str, Outage]:
    return {group: outage for group, outage in incident.outages.items() if subject.group in ("", group)}


def order_behind(event: Event, events: Sequence[Event], *beginnings: str) -> Event | None:
    """The last order that begins with such words, and may have led to the event."""
    orders = (one for one in events if one.kind == ORDER and -1 <= event.time - one.time <= ORDER_TAKES)
    words = tuple(f"{beginning} " for beginning in beginnings)
    fitting = [one for one in orders if f"{one.facts['what']} ".startswith(words) and one.facts["result"] != "denied"]
    return max(fitting, key=lambda one: (one.time <= event.time, one.time), default=None)


def _fate_of_nodes(incident: Incident) -> list[str]:
    fenced = list(dict.fromkeys(event.node for event in incident.of("fence-confirmed")))
    return [f"{first_few(fenced, MOST_NAMED)} {'was' if len(fenced) == 1 else 'were'} fenced"] if fenced else []


def _fate_of_groups(outages: dict[str, Outage]) -> list[str]:
    fates: dict[str, list[str]] = {}
    for group, outage in outages.items():
        if outage.end is None:
            fate = "began to start" if outage.opener.kind == "group-starting" else "went down"
        elif outage.stayed:
            continue
        elif outage.opener.kind == "group-starting":
            fate = f"started on {outage.end.node}"
        elif outage.end.node == outage.source:
            fate = f"restarted on {outage.source}"
        else:
            fate = f"moved from {outage.source} to {outage.end.node}"
        fates.setdefault(fate, []).append(group)
    return [f"{first_few(groups, MOST_NAMED, 'more groups')} {fate}" for fate, groups in fates.items()]


def _cause(incident: Incident, subject: Subject, outages: dict[str, Outage], events: Sequence[Event]) -> str:
    opener = incident.opener
    node = opener.node
    match incident.trigger:
        case Trigger.SILENCE:
            return _of_silence(incident, subject, outages, events)
        case Trigger.QUORUM:
            return _of_quorum(opener, events)
        case Trigger.RESTART:
            return _of_restart(incident)
        case Trigger.FAILURE if "during" in opener.facts:
            return _failure(opener, outages)
        case Trigger.FENCE if "operator" in opener.facts and opener.kind == "fence-asked":
            return _ordered(opener, events, f"fence {node}") or f"{opener.facts['operator']} ordered `fence {node}`"
        case Trigger.FENCE:
            return opener.facts.get("reason", opener.text)
        case Trigger.STANDBY:
            return _ordered(opener, events, f"standby {node}") or f"an operator put {node} on standby"
        case Trigger.LEAVE:
            order = order_behind(opener, events, f"leave {node}")
            return f"hamgrd on {node} was told to stop" + (f" ({order.facts['who']})" if order else "")
        case Trigger.MOVE:
            return _of_move(outages[subject.group].opener if subject.group in outages else opener, events)
        case Trigger.STOP:
            waits = [event.text.partition(" ")[2] for event in incident.of("takeover-waits")]
            return re.sub("^waits", "it waits", waits[0]) if waits else opener.facts.get("reason", opener.text)
        case Trigger.START:
            return "it ran nowhere, and the coordinator gave it a node"
        case Trigger.NOTE if opener.kind in ("link-down", "arbiter-lost"):
            return f"{opener.reporter} found that {opener.text}"
    return opener.text


def _ordered(event: Event, events: Sequence[Event], *beginnings: str) -> str:
    order = order_behind(event, events, *beginnings)
    return f"{order.facts['who']} ordered `{order.facts['what']}`" if order else ""


def _failure(event: Event, outages: dict[str, Outage]) -> str:
    """outages: those that the sentence has named already."""
    group = "it" if list(outages) == [event.group] else event.group
    start = "its start" if group != event.group else f"the start of {group}"
    words = {"start": f"{start} failed", "stop": f"{group} could not be stopped"}
    return f"{words.get(event.facts['during'], f'{group} failed')} on {event.node}: {facts.said(event)}"


def _of_silence(incident: Incident, subject: Subject, outages: dict[str, Outage], events: Sequence[Event]) -> str:
    lost, off = incident.lost, incident.off
    asked = outages[subject.group].source if subject.group in outages else subject.node
    sources = {outage.source for outage in outages.values()}
    for event in incident.of("quorum-lost"):
        if event.node not in off and asked in ("", event.node) and (event.node in sources or not (off or sources)):
            return _of_quorum(event, events)
    node = asked if asked in lost else min(lost, key=lambda node: node not in sources)
    # After a cut that has healed, both sides are lost, and one sentence tells it.
    accusers = {event.reporter for event in incident.of("node-dead", node=node)}
    also = [other for other in lost if other != node and other not in accusers]
    too = f"; {first_few(also, MOST_NAMED)} fell silent at the same time" if also else ""
    return why_silent(incident, node, events) + too


def _of_quorum(lost: Event, events: Sequence[Event]) -> str:
    """Whom the node did not hear at that time, by its own events."""
    unheard: dict[str, bool] = {}
    for event in events:
        if event.reporter != lost.node or event.time > lost.time:
            continue
        if event.kind == "started":
            unheard.clear()
        elif event.kind in ("node-dead", "node-left", "node-fenced", "node-up"):
            unheard[event.node] = event.kind != "node-up"
        elif event.kind in ("arbiter-lost", "arbiter-up"):
            unheard["the arbiter"] = event.kind == "arbiter-lost"
    names = sorted((name for name, is_lost in unheard.items() if is_lost), key=lambda name: name == "the arbiter")
    why = f"it no longer heard {listed(names, 'or')}" if names else "no majority supported it for a whole lease"
    return f"{lost.node} lost its quorum: {why}"


def _of_restart(incident: Incident) -> str:
    node = incident.opener.node
    back = next((event.facts for event in incident.of("came-back")), {})
    if back.get("orderly") == "yes":
        return f"{node} was rebooted" if back.get("booted") == "yes" else f"hamgrd on {node} was restarted"
    if back.get("booted") == "yes":
        return f"{node} came back from a power loss or a crash: it had booted, and hamgrd had not ended in order"
    return f"hamgrd on {node} {'died and ' * bool(back)}was started again before the others missed it"


def _of_move(request: Event, events: Sequence[Event]) -> str:
    why = request.facts.get("why", request.text)
    match request.facts.get("cause"):
        case "operator":
            return _ordered(request, events, f"takeover {request.group}", "takeover all", "standby") or why
        case "rebalance":
            return _ordered(request, events, f"rebalance {request.group}") or why
        case "health":
            scores = (one for one in events if (one.kind, one.node) == ("health", request.node))
            if known := [one for one in scores if one.group in ("", request.group) and one.time <= request.time]:
                detail = known[-1].text.partition(": ")[2]
                return f"{request.node} was less healthy than {request.facts['target']}: {detail}"
        case "failback" | "placement":
            if order := _ordered(request, events, f"release {request.group}"):
                return f"{order}, and {why}"
    return why


def _hindrances(incident: Incident, outages: dict[str, Outage], cause: str) -> str:
    """What else went wrong on the way: often that is why somebody asks."""
    found: dict[str, str] = {}
    for event in incident.events[1:]:
        during = event.facts.get("during", "")
        # A stop that fails costs the node, and with it the other groups.
        if event.kind == "group-failed" and during and (event.group in outages or during == "stop"):
            if (during, event.node) != (incident.opener.facts.get("during"), incident.opener.node):
                found.setdefault(during, _failure(event, outages))
        elif event.kind == "fence-failed":
            found.setdefault("fence", f"the fencing of {event.node} failed: {facts.said(event)}")
        elif event.kind in ("fence-limited", "takeover-asked"):
            found.setdefault("human", "hamgr waited for a human")
        elif event.kind == "node-dead" and incident.trigger not in (Trigger.SILENCE, Trigger.SELF_FENCE):
            if all(event.time < asked.time for asked in incident.of("fence-asked", node=event.node)):
                found.setdefault("dead", f"{event.node} fell silent")
        elif event.kind == "quorum-lost" and any(not one.end and one.source != event.node for one in outages.values()):
            found.setdefault("quorum", f"{event.node} had no quorum for a takeover")
    if "lost its quorum" in cause:
        found.pop("quorum", None)
    return "".join(f"; then {text}" for text in list(found.values())[:2])
