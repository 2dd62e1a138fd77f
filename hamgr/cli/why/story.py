"""Tells one incident in sentences and times. Pure: events in, a story out."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from hamgr.cli.why import facts
from hamgr.cli.why.causes import MOST_NAMED, ORDER, Subject, first_sentence, outages_of
from hamgr.cli.why.clocks import clock_notes, time_of
from hamgr.cli.why.incident import Incident, Trigger
from hamgr.client import Event
from hamgr.machine.words import CLOCK_SET, EVENTS_DROPPED, first_few, lasting, listed

LEAD = 10.0
"""Seconds before an incident in which an event may have led to it."""

FIRST_STEPS, LAST_STEPS = 25, 15

_NOISE = {
    *("started", "link-up", "vote-asked", "view", "voters", "node-fenced", "ip-request-resp", "ready", "disk-ok"),
    *("fence-device-ok", "node-suspected", "arbiter-up", "not-ready", "node-up", "came-back", "rebalance"),
}
_FOREBODING = {ORDER, CLOCK_SET, "link-down", "health", "arbiter-lost", "paused", "late", "warning", "disk-failed"}

_CLAUSES = {
    "stopped-there": "reported that the group is stopped there",
    "fenced": "was fenced",
    "left-cleanly": "had left cleanly",
    "stopped-by-watchdog": "was stopped by its watchdog by then",
    "operator-said-so": "was off, as an operator confirmed",
}


@dataclass(frozen=True, slots=True)
class Step:
    """who: the node that tells it, or "arbiter"."""

    time: float
    who: str
    text: str


@dataclass(frozen=True, slots=True)
class Story:
    """cause: the first sentence. down: group -> seconds without it; None if no start is on record."""

    cause: str
    trigger: str
    began: float
    steps: list[Step]
    down: dict[str, float | None]
    remarks: list[str]


def tell(incident: Incident, subject: Subject, events: Sequence[Event], now: float, since: float = 0.0) -> Story:
    """events: all, the oldest first, with the orders. since: the end of the incident before."""
    outages = outages_of(incident, subject)
    shown = list(_relevant(incident, {*list(outages)[:MOST_NAMED], subject.group}, events, since))
    steps = sorted((step for event in _once_each(shown) for step in _steps(event)), key=lambda step: step.time)
    if (more := len(steps) - FIRST_STEPS - LAST_STEPS) > 1:
        gap = Step(steps[FIRST_STEPS].time, "", f"... {more} more steps: `hamgr events` lists them")
        steps[FIRST_STEPS:-LAST_STEPS] = [gap]
    down = {
        group: outage.end.time - outage.began if outage.end else None
        for group, outage in outages.items()
        if not outage.stayed and incident.trigger is not Trigger.START
    }
    remarks = [*_downtimes(incident, down), *clock_notes(shown)]
    return Story(
        first_sentence(incident, subject, events, now), incident.trigger.value, incident.began, steps, down, remarks
    )


def _relevant(incident: Incident, groups: set[str], events: Sequence[Event], since: float) -> Iterator[Event]:
    own = {id(event) for event in (*incident.events, *incident.afterwards)}
    lead = min(max(since, incident.began - LEAD), incident.began)
    for event in events:
        if event.group and event.group not in groups and event is not incident.opener:
            continue
        if id(event) in own:
            yield event
        elif event.kind in _NOISE or (event.kind == "coordinator" and event.reporter != event.node):
            continue
        elif (
            incident.began <= event.time <= incident.ended
            or (lead <= event.time < incident.began and event.kind in _FOREBODING)
            or (event.kind == EVENTS_DROPPED and incident.began <= event.time <= incident.ended + 60)
        ):
            yield event


def _once_each(events: Sequence[Event]) -> Iterator[Event]:
    """Several nodes tell the same, and a failed fence is tried again and again."""
    same: dict[tuple[str, ...], list[Event]] = {}
    for event in events:
        words = event.text if event.kind in (ORDER, "health") else re.sub(r"(?<![\w.-])\d[\d.]*", "", event.text)
        epoch = event.facts.get("epoch", "") if event.kind == "coordinator" else ""
        same.setdefault((event.kind, event.node, event.group, words, epoch), []).append(event)
    for first, *rest in same.values():
        again = [event for event in rest if event.reporter == first.reporter]
        often = f" ({len(again) + 1} times, until {time_of(again[-1].time)[:8]})" if again else ""
        yield replace(first, facts=first.facts | {"often": often})


def _steps(event: Event) -> Iterator[Step]:
    node, text = event.node, event.text
    match event.kind:
        case "node-dead":
            links = facts.times(event, "links_ms")
            last = max(links.values(), default=event.time - facts.silence(event))
            on = [link + (f" ({lasting(last - at)} earlier)" if last - at > 0.05 else "") for link, at in links.items()]
            where = f", on {listed(on)}" if on else ""
            yield Step(last, event.reporter, f"{event.reporter} hears {node} for the last time{where}")
        case "coordinator":
            for lost, at in facts.times(event, "arbiter_silent_ms").items():
                hung_up = "; then the connection is closed" * (lost in event.facts.get("hung_up", "").split())
                if event.time - at < 3600:
                    yield Step(at, "arbiter", f"the arbiter hears {lost} for the last time before it votes{hung_up}")
            if found := re.fullmatch(r"(.*arbiter) \((.*)\)", text):
                yield Step(event.time, "arbiter", f"the arbiter votes for {node}: {found[2]}")
                text = found[1]
        case "vote-refused":
            yield Step(event.time, "arbiter", f"{text} (asked by {node}){event.facts['often']}")
            return
        case "ip-request" if "why" in event.facts:
            text += f": {event.facts['why']}"
        case "group-starting" if cleared := facts.pairs(event, "cleared"):
            by_clause = {clause: [one for one in cleared if cleared[one] == clause] for clause in cleared.values()}
            reasons = (
                f"{first_few(nodes, MOST_NAMED)} {_CLAUSES.get(one, 'was clear')} (clause `{one}`)"
                for one, nodes in by_clause.items()
            )
            text += f"; the takeover rule allows it: {'; '.join(reasons)}"
    yield Step(event.time, event.reporter, text + event.facts["often"])


def _downtimes(incident: Incident, down: dict[str, float | None]) -> Iterator[str]:
    """A silent node may have served until it was fenced, and a service fails some time before its check notices."""
    back = {group: seconds for group, seconds in down.items() if seconds is not None}
    if back:
        long, was = lasting(max(back.values())), "was" if len(back) == 1 else "were"
        if incident.trigger is Trigger.SILENCE or len(back) > 1:
            long = f"at most {long}"
        elif incident.opener.facts.get("during") == "run":
            long += " after hamgr noticed the failure"
        yield f"{first_few(list(back), MOST_NAMED, 'more groups')} {was} down for {long}."
    if waiting := [group for group in down if group not in back]:
        yield f"No start of {first_few(waiting, MOST_NAMED, 'more groups')} is on record since then."
    if stayed := [group for group, outage in incident.outages.items() if outage.stayed]:
        yield f"hamgr did not move {first_few(stayed, MOST_NAMED, 'more groups')}: the node was heard again."
