"""Why a node fell silent. Silence alone does not tell a power loss from a cut, so other witnesses are asked."""

from __future__ import annotations

import re
from collections.abc import Sequence

from hamgr.cli.why import facts
from hamgr.cli.why.incident import OFF, Incident
from hamgr.client import Event
from hamgr.machine.words import WAS_OFF, WAS_ON, lasting, listed

PROMPT = 60.0
"""Seconds. A fence device that is asked later does not tell how the node was when it fell silent."""

TRANSIT = 0.05
"""Seconds. A node may notice a pulled cable while its last heartbeat is still on the way."""

_STILL_ON = ("still reads on", "its status says on")
"""In the text of a fence that failed."""

_NOTICING = ("node-suspected", "node-dead", "quorum-lost")


def why_silent(incident: Incident, node: str, events: Sequence[Event]) -> str:
    """A clause for after "because". It says what is known, and no more. events: all of that time."""
    deaths = incident.of("node-dead", node=node)
    dead = deaths[0]
    heard = dead.time - facts.silence(dead)
    others = listed(
        sorted({one.reporter for one in deaths if one.time - dead.time < facts.silence(dead) / 2} | {dead.reporter})
    )
    own = _told_meanwhile(incident, node, heard, events)
    power = _power(incident, node, heard)
    vote = next((one for one in events if _is_vote_on(one, node) and dead.time <= one.time <= dead.time + PROMPT), None)
    back = next(iter(incident.of("came-back", node=node)), None)

    for event in own:
        paused = re.search(r"did not run for (\d+) ms", event.text) if event.kind == "paused" else None
        if paused and (seconds := int(paused[1]) / 1000) >= facts.silence(dead) / 2:
            return f"hamgrd on {node} was frozen: it did not run for {lasting(seconds)}, as it told afterwards"
    # A machine may outlive its switch by a moment, when both lose their power.
    after = heard + facts.silence(dead) / 2 if power == WAS_OFF else 0.0
    noticed = [event for event in own if event.kind in _NOTICING and event.time > after]
    if any("deaf" in event.facts for event in noticed) and "deaf" not in dead.facts:
        return f"the links carried one way only: {node} still heard {others}, but {others} did not hear {node}"
    if "deaf" in dead.facts:
        return f"the links carried one way only: {others} still heard {node}, but {node} did not hear {others}"
    if noticed:
        cables = next((f" ({one.facts['own_down']})" for one in noticed if "own_down" in one.facts), "")
        return f"all links from {node} to {others} were cut{cables}: {node} still ran, as its own events show"
    if vote is not None and facts.times(vote, "arbiter_silent_ms")[node] > heard + facts.silence(dead) / 2:
        return f"all links from {node} to {others} were cut: the arbiter still heard {node}"
    if power == WAS_OFF:
        return f"{node} lost its power or was switched off: its fence device found it off already"
    if back is not None and back.facts.get("orderly") == "yes":
        return f"hamgrd on {node} was stopped, and no farewell of it was heard"
    if back is not None and back.facts.get("booted") == "no":
        return f"hamgrd on {node} died, and the machine stayed up, as its next hamgrd found"
    if vote is not None and node in vote.facts.get("hung_up", "").split():
        closed = "its connection to the arbiter was closed at that moment"
        if power == WAS_ON:
            return f"hamgrd on {node} died: {closed}, and the power was still on"
        return f"hamgrd on {node} ended without a farewell: {closed}"
    if power == WAS_ON and back is not None:
        return f"hamgrd on {node} or the whole machine hung or crashed: the power was on, but it recorded nothing more"
    if power == WAS_ON:
        witness = "the arbiter did not hear it either" if vote else "no link heard it"
        return f"{node} hung, crashed or lost all its networks: its power was still on, but {witness}"
    if back is not None and not incident.of("fence-asked", node=node):
        return f"{node} went down without a farewell, and booted again"
    arbiter = " and for the arbiter" if vote else ""
    return f"{node} fell silent on all links{arbiter}; nothing tells yet whether it lost its power, hung or was cut off"


def _is_vote_on(event: Event, node: str) -> bool:
    return event.kind == "coordinator" and node in facts.times(event, "arbiter_silent_ms")


def _told_meanwhile(incident: Incident, node: str, heard: float, events: Sequence[Event]) -> list[Event]:
    """What the node's hamgrd told while nobody heard it. It reaches the others when the node is back."""
    end = next((event.time for event in incident.of(*OFF, "node-up", node=node)), float("inf"))
    own = []
    for event in events:
        if event.reporter == node and event.time > heard - TRANSIT:
            # It tells of a pause when it is heard again.
            if event.kind == "started" or event.time > end + (event.kind == "paused"):
                break
            own.append(event)
    return own


def _power(incident: Incident, node: str, heard: float) -> str:
    """WAS_ON, WAS_OFF, or "". After an earlier order of hamgr itself, a node that is off proves nothing."""
    confirmed = next(iter(incident.of("fence-confirmed", node=node)), None)
    if any(words in event.text for event in incident.of("fence-failed", node=node) for words in _STILL_ON):
        return WAS_ON
    if confirmed is None:
        return ""
    if WAS_ON in confirmed.text:
        return WAS_ON
    first = len(incident.of("fence-asked", node=node)) == 1 and confirmed.time - heard < PROMPT
    return WAS_OFF if first and confirmed.facts.get("attempts") == str(confirmed.text.count(WAS_OFF)) else ""
