"""An incident: its events, and the groups that it took down."""

from __future__ import annotations

import enum
from dataclasses import dataclass, field

from hamgr.cli.why import facts
from hamgr.client import Event

OFF = ("fence-confirmed", "fence-acknowledged")

GRAVE = {"split-brain", "node-double", "disk-failed", "address-conflict", "node-outside"}
"""They are incidents by themselves."""


class Trigger(enum.Enum):
    SILENCE = "silence"
    RESTART = "restart"
    SELF_FENCE = "self-fence"
    FENCE = "fence"
    QUORUM = "quorum"
    FAILURE = "failure"
    STANDBY = "standby"
    LEAVE = "leave"
    MOVE = "move"
    STOP = "stop"
    START = "start"
    NOTE = "note"


@dataclass(eq=False)
class Outage:
    """The time of one group without service. source: its node before. at: where it may be active now.

    end: its start; or the return of a lost node on which it had run on.
    """

    opener: Event
    source: str
    began: float
    at: str
    end: Event | None = None

    @property
    def stayed(self) -> bool:
        return self.end is not None and self.end.kind != "group-started"


@dataclass(eq=False)
class Incident:
    """afterwards: what a lost node told, or what was told of it, when it came back."""

    trigger: Trigger
    events: list[Event]
    outages: dict[str, Outage] = field(default_factory=dict)
    afterwards: list[Event] = field(default_factory=list)

    @property
    def opener(self) -> Event:
        return self.events[0]

    @property
    def began(self) -> float:
        return self.opener.time - facts.silence(self.opener)

    @property
    def ended(self) -> float:
        return self.events[-1].time

    def of(self, *kinds: str, node: str = "") -> list[Event]:
        found = (event for event in (*self.events, *self.afterwards) if event.kind in kinds)
        return [event for event in found if node in ("", event.node)]

    @property
    def off(self) -> set[str]:
        """The nodes that counted as off in the end."""
        starts = (facts.pairs(event, "cleared") for event in self.of("group-starting"))
        reset = {node for cleared in starts for node, clause in cleared.items() if clause == "stopped-by-watchdog"}
        return reset | {event.node for event in self.of(*OFF)}

    @property
    def lost(self) -> list[str]:
        """In a cut, each side calls the other dead. The word of the side that went on counts."""
        deaths, off = self.of("node-dead"), self.off
        return list(dict.fromkeys(one.node for one in [one for one in deaths if one.reporter not in off] or deaths))

    @property
    def nodes(self) -> set[str]:
        """Those whose trouble it is, and those that lost or got a group by it."""
        own = {*self.lost, *(event.node for event in self.of("quorum-lost", "fence-asked", "group-starting"))}
        return own | ({self.opener.node or self.opener.reporter} if self.trigger is not Trigger.SILENCE else set())

    @property
    def is_routine(self) -> bool:
        """Nothing went wrong, and nobody ordered it; or no group and no node was at stake."""
        if self.of("group-failed", "fence-asked", "node-dead"):
            return False
        match self.trigger:
            case Trigger.NOTE:
                return self.opener.kind not in GRAVE
            case Trigger.MOVE:
                return self.opener.facts.get("cause") == "failback"
            case Trigger.RESTART:
                return any(event.facts.get("orderly") == "yes" for event in self.of("came-back"))
        return self.trigger is Trigger.START

    def add(self, event: Event) -> Incident:
        if self.events[-1] is not event:
            self.events.append(event)
        return self
