"""What a rehearsal asks of its sandbox, and what comes back."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from hamgr.faults.catalogue import Fault
from hamgr.faults.damage import Damage
from hamgr.faults.outcome import Outcome
from hamgr.rehearsal.rest import Patience


@dataclass(frozen=True, slots=True)
class Order:
    """before: by group, the node on which what-if expects it before the fault; "" for none."""

    faults: tuple[Fault, ...]
    damage: Damage
    patience: Patience
    before: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Trial:
    """missing: why the cluster was not whole after the repair; "" if it was. watched: seconds from the fault to the
    repair. seconds: of the whole trial. logs: by file name."""

    outcome: Outcome
    missing: str
    watched: float
    seconds: float
    logs: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Breakdown:
    """The sandbox can't go on."""

    why: str
    logs: Mapping[str, str]
