"""What an *off* has proven: a function of how the order ended and of what the device said afterwards.

Only a whole order counts, and only with what was found out about the machine. The fence runner and the simulator both
ask here.
"""

from __future__ import annotations

import enum
from dataclasses import dataclass

from hamgr.core.events import FenceOutcome


class Order(enum.Enum):
    """How an agent's `off` ended."""

    DONE = "done"
    """It was given, and the agent says that it succeeded."""
    NEEDLESS = "needless"
    """The agent gave none and says that it succeeded: the device read *off* before."""
    REFUSED = "refused"
    INTERRUPTED = "interrupted"
    """Killed at its time-out, or lost in another way: the device may do it, now or later, or never."""


class Reading(enum.Enum):
    """What the device says after an order that succeeded."""

    OFF = "off"
    ON = "on"
    FAILED = "failed"
    BY_ITSELF = "by itself"
    """The agent's `off` succeeds only with proof."""
    NONE = "none"
    """The agent has no way to read it."""
    MISSING = "missing"
    """The device does not know the machine, and was told to call that off."""
    NOTHING = "nothing"
    """The agent switches nothing: it only says whether the devices after it may."""


@dataclass(frozen=True, slots=True)
class Evidence:
    """Of one order to one device.

    reading: None if the order did not succeed. said: what went wrong, or what the agent's proof is.
    interrupted_before: nobody knows the end of an earlier order of this device, and none was confirmed since.
    echoes: the device's status tells which order it was given last, not what became of the machine.
    before: for people, the power state that the agent has found.
    """

    order: Order
    reading: Reading | None = None
    said: str = ""
    interrupted_before: bool = False
    echoes: bool = False
    before: str = ""


@dataclass(frozen=True, slots=True)
class Judgement:
    """neutral: the device can't know, and has nothing against it. Another one of its level must have the proof."""

    outcome: FenceOutcome
    reason: str
    neutral: bool = False

    @property
    def lets_go_on(self) -> bool:
        return self.neutral or self.outcome is FenceOutcome.CONFIRMED


def judge(evidence: Evidence) -> Judgement:
    """Whether the victim is off, and why that is known or not."""
    if why := _neutral(evidence):
        return Judgement(FenceOutcome.UNKNOWN, why, neutral=True)
    outcome, reason = _alone(evidence)
    if not evidence.interrupted_before:
        return Judgement(outcome, reason)
    if outcome is FenceOutcome.CONFIRMED:
        # Who brings the machine back wants to know why it goes off again.
        return Judgement(outcome, f"{reason}; an earlier command with an unknown result may switch it off once more")
    if evidence.order is not Order.INTERRUPTED:
        reason += "; an earlier command with an unknown result may still take effect"
    return Judgement(FenceOutcome.UNKNOWN, reason)


def _neutral(evidence: Evidence) -> str:
    """Why the device can't know; "" if it can."""
    match evidence.reading:
        case Reading.OFF if evidence.echoes and evidence.order is Order.NEEDLESS:
            return evidence.said or "the device only repeats an earlier command with an unknown result"
        case Reading.MISSING:
            return "the device does not know the machine (missing_as_off)"
        case Reading.NOTHING:
            return "it allows the fencing"
    return ""


def _alone(evidence: Evidence) -> tuple[FenceOutcome, str]:
    """As if it were the first order."""
    said = evidence.said
    if evidence.order is Order.REFUSED:
        return FenceOutcome.FAILED, said or "the device refused"
    if evidence.order is Order.INTERRUPTED:
        return FenceOutcome.UNKNOWN, f"{said or 'the order was interrupted'}; it may still take effect"
    match evidence.reading:
        case Reading.OFF:
            return FenceOutcome.CONFIRMED, f"off, read back, {evidence.before}" if evidence.before else "off, read back"
        case Reading.BY_ITSELF:
            return FenceOutcome.CONFIRMED, f"off, {said or 'read back'}"
        case Reading.NONE:
            return FenceOutcome.CONFIRMED, "the agent says off; it has no status action to read back"
        case Reading.ON:
            return FenceOutcome.FAILED, "the agent reported success, but its status says on"
        case Reading.FAILED:
            return FenceOutcome.UNKNOWN, f"off succeeded but could not be read back: {said or 'no answer'}"
    raise AssertionError(f"{evidence} says nothing of what was read back")
