"""What came of some faults. The simulator foretells it, and a rehearsal measures it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from hamgr.faults.catalogue import Fault


@dataclass(frozen=True, slots=True)
class Times:
    """Seconds that things took in the real cluster. start, stop: by group. fence: by device. The rest is missing.

    boot: from the reset of a node to the start of its hamgrd.
    """

    start: Mapping[str, float] = field(default_factory=dict)
    stop: Mapping[str, float] = field(default_factory=dict)
    fence: Mapping[str, float] = field(default_factory=dict)
    boot: float | None = None


@dataclass(frozen=True, slots=True)
class GroupOutcome:
    """A group *serves* while it is started on a node that its clients reach, and its services live.

    before, after: the node on which it serves, "" for none. outage: all the seconds in which it did not serve; None if
    it does not come back by itself.
    """

    group: str
    before: str
    after: str
    outage: float | None
    two_owners: bool = False


@dataclass(frozen=True, slots=True)
class Outcome:
    """fenced: the nodes that a device has confirmed as off, or that their watchdog has reset. waits: what the status
    says at the end while a group does not serve."""

    faults: tuple[Fault, ...]
    groups: tuple[GroupOutcome, ...]
    fenced: frozenset[str] = frozenset()
    waits: tuple[str, ...] = ()

    @property
    def stay_down(self) -> tuple[str, ...]:
        """The groups for which a human must come."""
        return tuple(one.group for one in self.groups if one.outage is None)

    @property
    def two_owners(self) -> tuple[str, ...]:
        return tuple(one.group for one in self.groups if one.two_owners)
