"""The replicated cluster state: what outlives a coordinator, on the disk of every voter."""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum

from hamgr.core.electorate import Electorates

FAILURES_KEPT = 20
"""Failures that the cluster state holds, and that a node reports: the newest. Both must fit into a packet."""

LONGEST_FAILURE = 200
"""Characters of a service's words."""


class Standing(Enum):
    """What the coordinators have recorded of a node's incarnation in the replicated cluster state."""

    UNKNOWN = "unknown"
    MEMBER = "member"
    LEFT = "left"
    FENCED = "fenced"
    ACKNOWLEDGED = "acknowledged"


@dataclass(frozen=True, slots=True, order=True)
class Stamp:
    """The age of a cluster state: later epochs, then later views, are newer."""

    epoch: int = 0
    view: int = 0


@dataclass(frozen=True, slots=True)
class RosterEntry:
    """One node in the cluster state: its last admitted incarnation (0: none known) and how that one stands."""

    node: str
    incarnation: int = 0
    standing: Standing = Standing.UNKNOWN
    reset_ms: int = 0
    """While it is a member: what its heartbeats said under this name; 0 while nobody may count on its watchdog."""
    machine: int = 0
    """While it is a member: on which machine, as its heartbeats say; 0: unknown."""
    untold: tuple[str, ...] = ()
    """When it has left: the groups of which its farewell says nothing."""

    def as_written(self) -> RosterEntry:
        """For the wire and the disk. hamgr 0.1 skips `untold`, and would start these groups elsewhere. So it reads of a
        lost member without a watchdog, which it must fence first."""
        left = self.untold and self.standing is Standing.LEFT
        return replace(self, standing=Standing.MEMBER, reset_ms=0) if left else self

    def as_read(self) -> RosterEntry:
        """Undoes `as_written`."""
        return replace(self, standing=Standing.LEFT) if self.untold and self.standing is Standing.MEMBER else self


@dataclass(frozen=True, slots=True)
class ConfigStamp:
    """A configuration that was pushed. version: grows by one with each; 0: there is none. digest: of its text. added:
    the node that it adds, "" for none; removed: the one that it removes."""

    version: int = 0
    digest: str = ""
    added: str = ""
    removed: str = ""


@dataclass(frozen=True, slots=True)
class Shot:
    """A confirmed fencing of this node within the last hour (`hamgr.core.reign.fence_limit`). age: seconds, when the
    state was stamped. groups: those for which it was done, since they could not be stopped there."""

    node: str
    age: int
    groups: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Failure:
    """A group failed on a node (`hamgr.core.reign.failures`). at: seconds since 1970, by the clock of that node; 0 if
    it did not know. text: what its service said."""

    group: str
    node: str
    at: float
    text: str


@dataclass(frozen=True, slots=True, order=True)
class Part:
    """A node in maintenance, with the groups that were found there; or, without a node, one group in maintenance.
    ending: the epoch in which an operator asked for its end; 0: nobody has (`hamgr.core.requests.part_maintenance`)."""

    node: str
    groups: tuple[str, ...]
    ending: int = 0

    @property
    def name(self) -> str:
        return f"node {self.node}" if self.node else f"group {''.join(self.groups)}"

    def command(self, word: str) -> str:
        """word: on or off."""
        return f"hamgr maintenance {word} --{self.name}"


@dataclass(frozen=True, slots=True)
class ClusterState:
    """What every voter keeps on disk of the last view it accepted.

    A coordinator gives no start order to a member before a quorum has stored a state that names it; so whoever
    is elected later, by any quorum, learns of every node that could run something.
    """

    stamp: Stamp = Stamp()
    coordinator: str = ""
    roster: tuple[RosterEntry, ...] = ()
    pins: tuple[tuple[str, str], ...] = ()
    """(group, node): an operator asked for this group to run there (takeover), until that node leaves."""
    maintenance: bool = False
    """Nothing is started, stopped or fenced, until an operator ends it."""
    config: ConfigStamp = ConfigStamp()
    """The last configuration that was committed (`hamgr.core.requests.pushing`): every node is to run it."""
    proposed: ConfigStamp = ConfigStamp()
    pushing: bool = False
    """The maintenance was begun by a push, and ends with it: not everybody may run the same configuration."""
    shots: tuple[Shot, ...] = ()
    owners: tuple[tuple[str, str], ...] = ()
    """(group, node): where a group that a human moves was let run last."""
    electorates: Electorates = Electorates()
    """Who votes (`hamgr.core.votes.voters`); in a two_node cluster nobody is written down."""
    arbiter: str = ""
    """The store whose votes are the arbiter's (`hamgr.core.requests.arbiter_change`); "" until one voted."""
    next_arbiter: str = ""
    """The store that takes its place; while there is one, no arbiter's vote counts."""
    failures: tuple[Failure, ...] = ()
    """The last one of each group on each node, until an operator forgets them."""
    parts: tuple[Part, ...] = ()
    """The nodes and groups that are in a maintenance of their own."""
    network: bool = False
    """The maintenance is for work on the network: all members are to be spared."""
    spared: tuple[str, ...] = ()
    """No coordinator counts on the watchdog of such a node while it has this on disk (`hamgr.core.reign.watchdogs`)."""
    upgraded: tuple[str, ...] = ()
    """The nodes that knew these three fields when they were last members."""

    def left_alone(self) -> dict[str, Part]:
        """The groups of `parts`, each with a part that it belongs to."""
        return {group: part for part in reversed(self.parts) for group in part.groups}

    def part_of(self, node: str) -> Part | None:
        return next((part for part in self.parts if part.node == node), None)

    def left_with(self, group: str) -> list[str]:
        """The nodes that have left, and may still run the group."""
        return [entry.node for entry in self.roster if group in entry.untold]

    def second_hand(self) -> ClusterState:
        """As a node may store it that did not get it from its coordinator. If its disk was wiped, it may have confirmed
        a later state before, by which its watchdog counts again."""
        return replace(self, spared=())


def newest(first: ClusterState, second: ClusterState) -> ClusterState:
    return second if second.stamp > first.stamp else first
