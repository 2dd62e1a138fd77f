"""The values between a disk arbiter and its host: what is read of the disk, and what the host shall do."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

from hamgr.core.cluster_state import ClusterState, Stamp
from hamgr.core.messages import ArbiterAnswer, ArbiterReport
from hamgr.core.tiebreak.ballot import Slip
from hamgr.core.tiebreak.decide import Explain, WakeAt


@dataclass(frozen=True, slots=True)
class Claim:
    """A node's report, for the others. beat: grows with each writing. stored: the newest cluster state in its slot; the
    report is without one."""

    life: int
    beat: int
    stored: Stamp
    report: ArbiterReport


@dataclass(frozen=True, slots=True)
class Slot:
    """What was read of one. slip, claim: None where there is none; a claim also while it is just being written.
    damage: what makes the slip unreadable, in a sentence."""

    node: str
    slip: Slip | None = None
    claim: Claim | None = None
    damage: str = ""


@dataclass(frozen=True, slots=True)
class View:
    """The slots, in their order. state: the newest of all, if they were looked at."""

    slots: tuple[Slot, ...]
    state: ClusterState = ClusterState()


@dataclass(frozen=True, slots=True)
class Look:
    """Read all slots; their cluster states only if asked for."""

    states: bool = False


@dataclass(frozen=True, slots=True)
class PutClaim:
    claim: Claim


@dataclass(frozen=True, slots=True)
class PutSlip:
    slip: Slip


@dataclass(frozen=True, slots=True)
class PutState:
    state: ClusterState


@dataclass(frozen=True, slots=True)
class Tell:
    """The answer to our node's report."""

    answer: ArbiterAnswer


@dataclass(frozen=True, slots=True)
class Lost:
    """There is no answer, and why."""

    reason: str


Ask: TypeAlias = Look | PutClaim | PutSlip | PutState

DiskEffect: TypeAlias = Ask | Tell | Lost | WakeAt | Explain
