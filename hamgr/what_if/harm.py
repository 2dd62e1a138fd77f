"""Judges a run: what harm it did, why, and whether any configuration could have prevented that."""

from __future__ import annotations

import enum
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from hamgr.core.effects import Kind
from hamgr.faults.catalogue import Fault, Verb
from hamgr.faults.damage import damage_of
from hamgr.faults.outcome import GroupOutcome
from hamgr.faults.services import disk_watcher
from hamgr.what_if.pool import Setting
from hamgr.what_if.prediction import RESTLESS, Run


def is_longer(outage: float, other: float) -> bool:
    """By more than a real cluster's outages differ from one time to the next."""
    return outage > 1.2 * other + 0.2


class Grade(enum.IntEnum):
    """The worst is the highest."""

    OUTAGE = 1
    FENCED = 2
    BEYOND = 3
    HUMAN = 4
    TWO_OWNERS = 5


class Cause(enum.Enum):
    TAKEOVER = "it comes back by itself"
    LIAR = "a fence device lies"
    STOP_FAILS = "a stop takes too long"
    START_FAILS = "a start takes too long"
    UNHEARD = "a node is not heard"
    SHOOT_OUT = "the nodes fence each other"
    NO_QUORUM = "no quorum is left"
    NO_FENCING = "a node can't be fenced"
    APPROVAL = "hamgr waits for approval"
    MAINTENANCE = "hamgr is in maintenance"
    NO_NODE = "no node may run it"
    LEADER = "it needs a stopped group"
    UNNOTICED = "the loss goes unnoticed"
    STAYS = "it stays at a dead cable"
    RESTLESS = "hamgr does not come to rest"
    NO_POWER = "too much is on one feed"
    NO_CLIENTS = "clients reach no node"
    NOTHING_LEFT = "no node is left for it"
    OTHER = "hamgr does not move it"


@dataclass(frozen=True, slots=True)
class Harm:
    """subject: a group, or for FENCED a node that was well. seconds: of an OUTAGE."""

    grade: Grade
    subject: str
    cause: Cause
    seconds: float = 0.0

    def exceeds(self, others: Sequence[Harm]) -> bool:
        """Whether it is worse than all that these do to its subject."""
        same = [one for one in others if one.subject == self.subject and (one.is_of_node == self.is_of_node)]
        if self.grade is Grade.OUTAGE and all(one.grade is Grade.OUTAGE for one in same):
            return all(is_longer(self.seconds, one.seconds) for one in same)
        # A group that is down is down, whether or not a configuration could have helped.
        return all(one.grade < (Grade.BEYOND if self.grade is Grade.HUMAN else self.grade) for one in same)

    @property
    def is_of_node(self) -> bool:
        return self.grade is Grade.FENCED


_WAITS = (
    (Cause.RESTLESS, (RESTLESS,)),
    (Cause.NO_QUORUM, ("no coordinator", "no quorum", "votes of")),
    (Cause.MAINTENANCE, ("maintenance",)),
    (Cause.APPROVAL, ("nobody has approved", "hamgr confirm", "hamgr takeover")),
    (Cause.STOP_FAILS, ("can't be stopped",)),
    (Cause.NO_NODE, ("no node can run", "waits for room")),
    (Cause.NO_FENCING, ("to be off", "fence")),
    (Cause.LEADER, ("to be started", "to move")),
)
"""By the words of the status."""

_NAME = re.compile(r"[\w.-]+")
"""A name such as maintenance-page says nothing of the cause."""


class Verdict:
    """harms: the worst first. A group that did not serve before the faults comes to no harm."""

    def __init__(self, setting: Setting, faults: Sequence[Fault], run: Run) -> None:
        self.setting, self.faults, self.run = setting, tuple(faults), run
        self.topology = setting.topology
        self.config = setting.topology.config
        self.damage = damage_of(self.topology, faults)
        harms = [*filter(None, map(self._of_group, run.groups)), *self._of_nodes()]
        self.harms = tuple(sorted(harms, key=lambda one: (one.grade, one.seconds), reverse=True))

    def told(self, kind: Kind, words: str = "") -> list[tuple[str, str]]:
        """The node and the group of each such event."""
        return [(one.node, one.group) for one in self.run.story if one.kind == kind.value and words in one.text]

    def _of_group(self, group: GroupOutcome) -> Harm | None:
        name = group.group
        if group.two_owners:
            return Harm(Grade.TWO_OWNERS, name, Cause.LIAR)
        if not group.before or group.outage == 0:
            return None
        if group.outage is not None:
            return Harm(Grade.OUTAGE, name, Cause.TAKEOVER, group.outage)
        if any(self._could_serve(name, node) for node in self.config.spec.names):
            return Harm(Grade.HUMAN, name, self._why_down(group))
        if [fault.verb for fault in self.faults] == [Verb.POWER_FAIL] and self._strikes_several():
            return Harm(Grade.HUMAN, name, Cause.NO_POWER)
        reached = any(self._clients_reach(name, node) for node in self.config.spec.names)
        return Harm(Grade.BEYOND, name, Cause.NOTHING_LEFT if reached else Cause.NO_CLIENTS)

    def _strikes_several(self) -> bool:
        return len(self.damage.nodes_off) > 1 or bool(self.damage.cables)

    def _clients_reach(self, group: str, node: str) -> bool:
        return all((node, network) not in self.damage.cables for network in self.topology.group_networks[group])

    def _could_serve(self, group: str, node: str) -> bool:
        damage, present = self.damage, self.setting.present
        away = damage.nodes_off | damage.daemons_dead | damage.disks_full | damage.standby
        away |= present.gone | present.silent | present.standby | present.disks_full
        has_disk = group not in self.topology.on_shared_disk or node not in damage.disks_lost
        works = (group, node) not in damage.services_broken | present.barred
        return node not in away and has_disk and works and self._clients_reach(group, node)

    def _why_down(self, group: GroupOutcome) -> Cause:
        name, names = group.group, self.config.spec.names
        if any(one == name for _, one in self.told(Kind.GROUP_FAILED, "start did not end")):
            return Cause.START_FAILS
        if any(one == name for _, one in self.told(Kind.GROUP_FAILED, "stop did not end")):
            return Cause.STOP_FAILS
        if set(names) <= {one.node for one in self.run.story if one.kind == "off"}:
            return Cause.SHOOT_OUT
        others = tuple(f"{one.group}: " for one in self.run.groups if one.group != name)
        own = [wait for wait in self.run.waits if wait.startswith(f"{name}: ")]
        general = [wait for wait in self.run.waits if not wait.startswith((f"{name}: ", *others))]
        named = {*names, *(one.name for one in self.config.groups)}
        for waits, causes in ((general, _WAITS[:3]), (own, _WAITS)):
            said = [_NAME.sub(lambda word: "" if word[0] in named else word[0], wait) for wait in waits]
            for cause, phrases in causes:
                if any(phrase in wait for wait in said for phrase in phrases):
                    return cause
        last = next(
            (one.node for one in reversed(self.run.story) if one.kind == "group-started" and one.group == name), ""
        )
        node = last or group.before
        if name in self.topology.on_shared_disk and node in self.damage.disks_lost:
            watched = any(disk_watcher(one) for one in self.config.groups if one.name == name)
            return Cause.OTHER if watched else Cause.UNNOTICED
        if self.told(Kind.QUORUM_LOST):
            return Cause.NO_QUORUM
        return Cause.OTHER if self._clients_reach(name, node) else Cause.STAYS

    def _of_nodes(self) -> Iterator[Harm]:
        """The nodes that were well, and were switched off or reset."""
        hit = self.damage.nodes_off | self.damage.daemons_dead
        stuck = {node for node, _ in self.told(Kind.GROUP_FAILED, "can't be stopped")}
        for node in dict.fromkeys(one.node for one in self.run.story if one.kind in ("off", "reset")):
            if node not in hit:
                yield Harm(Grade.FENCED, node, Cause.STOP_FAILS if node in stuck else Cause.UNHEARD)
