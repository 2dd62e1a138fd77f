"""Sorts events into incidents: each gets the event that began it, and all that followed from that."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from hamgr.cli.why import facts
from hamgr.cli.why.incident import GRAVE, OFF, Incident, Outage, Trigger
from hamgr.client import Event

SOON = 30.0
"""Seconds within which an event still follows from an incident that seemed to be over."""

TOGETHER = 2.0
"""Seconds within which groups that leave one node for one reason are one incident."""

_NOTES = GRAVE | {"link-down", "arbiter-lost", "fence-device-failed", "power-on-failed", "maintenance", "paused"}


def incidents(events: Iterable[Event]) -> list[Incident]:
    """events: the oldest first. So is the result."""
    sorter = _Sorter()
    for event in events:
        sorter.take(event)
    return sorter.found


class _Sorter:
    def __init__(self) -> None:
        self.found: list[Incident] = []
        self._away: dict[str, Incident] = {}
        """Nodes that are lost, fenced or gone."""
        self._unbooted: dict[str, Incident] = {}
        """The same, until their next hamgrd has told how it came back."""
        self._newest: dict[tuple[Trigger, str], Incident] = {}
        self._groups: dict[str, Incident] = {}
        """The last incident of each."""
        self._started: dict[str, float] = {}
        self._last_move: dict[str, Event] = {}
        """The last start or stop of each group."""
        self._takers: dict[str, Callable[[Event], object]] = {
            "node-dead": self._dead,
            "node-up": self._up,
            "came-back": self._came_back,
            "node-left": self._left,
            "started": lambda event: self._started.update({event.node: event.time}),
            "self-fence": lambda event: self._gone(
                event, self._holding(event.node) or self._open(Trigger.SELF_FENCE, event)
            ),
            "quorum-lost": self._quorum_lost,
            "standby": self._standby,
            "ip-request": self._asked_to_release,
            "group-stopping": self._stopping,
            "group-failed": self._failed,
            "group-starting": self._starting,
            **dict.fromkeys(("group-stopped", "group-started", "takeover-waits", "takeover-asked"), self._goes_on),
            **dict.fromkeys(("fence-asked", "fence-failed", "fence-limited", *OFF), self._fencing),
        }

    def take(self, event: Event) -> None:
        if event.kind in self._takers:
            self._takers[event.kind](event)
        elif event.kind in _NOTES:
            self._open(Trigger.NOTE, event)

    def _open(self, trigger: Trigger, event: Event) -> Incident:
        incident = self._newest[trigger, event.node] = self._newest[trigger, ""] = Incident(trigger, [event])
        self.found.append(incident)
        return incident

    def _recent(self, trigger: Trigger, node: str, event: Event, within: float) -> Incident | None:
        """node: "" for any."""
        last = self._newest.get((trigger, node))
        return last if last is not None and event.time - last.ended <= within else None

    def _join(self, trigger: Trigger, event: Event, within: float) -> Incident:
        last = self._recent(trigger, event.node, event, within)
        return last.add(event) if last is not None else self._open(trigger, event)

    # -- nodes --------------------------------------------------------------------------------------------------

    def _dead(self, event: Event) -> None:
        last = self._recent(Trigger.SILENCE, "", event, facts.silence(event))
        same = last if last is not None and event.time - last.opener.time <= facts.silence(event) else None
        self._gone(event, self._away.get(event.node) or same or self._open(Trigger.SILENCE, event))

    def _left(self, event: Event) -> None:
        told = self._away.get(event.node)
        again = told is not None and told.trigger is Trigger.LEAVE
        self._gone(event, told if told and again else self._join(Trigger.LEAVE, event, float("inf")))

    def _gone(self, event: Event, incident: Incident) -> None:
        node = event.node
        self._away[node] = self._unbooted[node] = incident.add(event)
        self._newest.pop((Trigger.LEAVE, node), None)
        if (holding := self._holding(node)) is not None:
            holding.add(event)
        for group in self._ran(event) if event.kind in ("node-dead", "fence-asked") else ():
            if self._outage(group, running=True) is None and group not in incident.outages:
                self._begin(incident, group, event)

    def _ran(self, event: Event) -> list[str]:
        """The node's last heartbeat names its groups. A start or a stop may have come after that."""
        started = [
            group for group, one in self._last_move.items() if (one.kind, one.node) == ("group-started", event.node)
        ]
        moved = {group for group, one in self._last_move.items() if event.time - one.time < facts.silence(event) + 1}
        return list(dict.fromkeys([*(group for group in facts.ran(event) if group not in moved), *started]))

    def _holding(self, node: str) -> Incident | None:
        """The incident of a group that is on its way off this node, or onto it."""
        waiting = ((one, one.outages.get(group)) for group, one in self._groups.items())
        return next((one for one, outage in waiting if outage and not outage.end and outage.at == node), None)

    def _fencing(self, event: Event) -> None:
        node = event.node
        incident = self._away.get(node) or (None if "operator" in event.facts else self._holding(node))
        incident = incident or self._open(Trigger.FENCE, event)
        self._gone(event, incident)
        if event.kind in OFF:
            self._clear_the_accused(incident)
            for group, one in self._groups.items():
                if group in one.outages and one.outages[group].at == node:
                    one.outages[group].at = ""
        elif event.kind == "fence-failed" and incident.trigger is Trigger.FENCE and "operator" in incident.opener.facts:
            incident.outages.clear()  # the node lives on
            del self._away[node], self._unbooted[node]

    def _clear_the_accused(self, incident: Incident) -> None:
        """Those whom only the losers have called dead."""
        for node in {event.node for event in incident.of("node-dead")} - {*incident.lost, *incident.off}:
            self._away.pop(node, None)
            self._unbooted.pop(node, None)
            incident.outages = {group: one for group, one in incident.outages.items() if one.source != node}

    def _up(self, event: Event) -> None:
        if (incident := self._away.pop(event.node, None)) is None:
            if "restarted" in event.facts and not self._has_come_back(event):
                self._unbooted[event.node] = self._join(Trigger.RESTART, event, SOON)
            return
        incident.afterwards.append(event)
        for outage in incident.outages.values():
            if outage.at == event.node and outage.opener.kind == "node-dead" and not outage.end:
                outage.end = incident.add(event).events[-1]

    def _has_come_back(self, event: Event) -> bool:
        """Each node tells of one restart."""
        told = (one for incident in self.found[-20:] for one in incident.of("node-up", "came-back", node=event.node))
        return any(event.time - one.time < TOGETHER and one.reporter != event.reporter for one in told)

    def _came_back(self, event: Event) -> None:
        if (incident := self._unbooted.pop(event.node, None)) is not None and _waited_for_it(incident, event):
            incident.afterwards.append(event)
        else:
            self._open(Trigger.RESTART, event)

    def _quorum_lost(self, event: Event) -> None:
        silence = self._recent(Trigger.SILENCE, "", event, SOON)
        if silence is not None and not silence.off and any(self._away.get(node) is silence for node in silence.lost):
            self._newest[Trigger.QUORUM, event.node] = silence.add(event)
        elif event.time - self._started.get(event.node, 0.0) > TOGETHER:  # else it never had one
            self._open(Trigger.QUORUM, event)

    def _standby(self, event: Event) -> None:
        if " goes on standby" in event.text:
            self._open(Trigger.STANDBY, event)
        else:
            self._newest.pop((Trigger.STANDBY, event.node), None)

    # -- groups -------------------------------------------------------------------------------------------------

    def _outage(self, group: str, running: bool = False) -> Outage | None:
        """The open one. running: the group is known to run, so one that left it nowhere has ended unseen."""
        outage = self._groups[group].outages.get(group) if group in self._groups else None
        return outage if outage and not outage.end and (outage.at or not running) else None

    def _begin(self, incident: Incident, group: str, event: Event) -> None:
        self._groups[group] = incident
        incident.outages[group] = Outage(event, event.node, event.time - facts.silence(event), event.node)

    def _asked_to_release(self, event: Event) -> None:
        if (outage := self._outage(event.group)) is not None and (outage.at or outage.source == event.node):
            incident = self._groups[event.group]
            if incident.trigger is Trigger.STOP and outage.opener is incident.opener:
                incident.trigger, outage.opener = Trigger.MOVE, event  # two clocks have put the stop first
                incident.events.insert(0, event)
            else:
                incident.add(event)
            return
        why = event.facts.get("why", "")
        last = self._recent(Trigger.MOVE, event.node, event, TOGETHER)
        if "on standby" in why and (standby := self._recent(Trigger.STANDBY, event.node, event, float("inf"))):
            incident = standby.add(event)
        elif why.endswith("it is leaving"):
            incident = self._join(Trigger.LEAVE, event, float("inf"))
        elif last is not None and event.group not in last.outages:
            incident = last.add(event)
        else:
            incident = self._open(Trigger.MOVE, event)
        self._begin(incident, event.group, event)

    def _stopping(self, event: Event) -> None:
        if (outage := self._outage(event.group)) is not None:
            if outage.opener.kind == "ip-request" and outage.began == outage.opener.time:
                outage.began = event.time
            self._groups[event.group].add(event)
            return
        reason = event.facts.get("reason", "")
        if reason.endswith(" leaves"):
            incident = self._join(Trigger.LEAVE, event, float("inf"))
        else:
            trigger = Trigger.QUORUM if "quorum" in reason else Trigger.STANDBY
            incident = self._recent(trigger, event.node, event, SOON) or self._open(Trigger.STOP, event)
        self._begin(incident.add(event), event.group, event)

    def _failed(self, event: Event) -> None:
        during = event.facts.get("during")
        if during != "run" and self._outage(event.group) is not None:
            incident = self._groups[event.group]
            if incident.trigger is not Trigger.START:
                incident.add(event)
                return
            del incident.outages[event.group]
        incident = self._open(Trigger.FAILURE, event)
        if during and not event.text.endswith("(maintenance)"):  # a hook's failure stops nothing
            self._begin(incident, event.group, event)

    def _starting(self, event: Event) -> None:
        group, last = event.group, self._groups.get(event.group)
        before = last.outages.get(group) if last is not None else None
        if before is not None and before.end and before.stayed and event.time - before.end.time < SOON:
            before.end = None  # the node was back, but without the group
        if self._outage(group) is None:
            # A node with many groups has named only the first of them.
            clauses = facts.pairs(event, "cleared").items()
            away = [self._away.get(node) for node, clause in clauses if clause != "stopped-there"]
            cause = next((one for one in away if one and _ran_more(one) and event.time - one.ended < SOON), None)
            restart = self._recent(Trigger.RESTART, "", event, SOON)
            cause = cause or (restart if restart and not restart.is_routine else None)
            if cause is not None and group not in cause.outages:
                self._begin(cause, group, next(iter(cause.of("node-dead")), cause.opener))
            else:
                self._begin(self._open(Trigger.START, event), group, event)
        self._groups[group].add(event).outages[group].at = event.node

    def _goes_on(self, event: Event) -> None:
        if event.kind in ("group-started", "group-stopped"):
            self._last_move[event.group] = event
        if (outage := self._outage(event.group)) is not None:
            self._groups[event.group].add(event)
            if event.kind == "group-started":
                outage.end = event
            elif event.kind == "group-stopped":
                outage.at = ""
        elif not event.group and event.node in self._away:
            self._away[event.node].add(event)
        elif event.kind.startswith("takeover-"):
            self._open(Trigger.NOTE, event)


def _ran_more(incident: Incident) -> bool:
    return any(event.facts.get("ran", "").endswith("...") for event in incident.of("node-dead", "fence-asked"))


def _waited_for_it(incident: Incident, came_back: Event) -> bool:
    """A node that was heard again long before has restarted for another reason."""
    return all(came_back.time - event.time < SOON for event in incident.of("node-up", node=came_back.node))
