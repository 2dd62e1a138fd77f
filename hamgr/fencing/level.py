"""One fence level: which of its devices go at the same time, and what they have proven together."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from hamgr.config import known_agents
from hamgr.config.model import FenceDeviceConfig
from hamgr.core.events import FenceOutcome
from hamgr.fencing.verdict import Judgement


def turns(devices: Sequence[FenceDeviceConfig]) -> list[list[FenceDeviceConfig]]:
    """Those that switch go together: of two power supplies, both must be off at the same moment. One that switches
    nothing has a turn of its own, in the order of the file, for it decides whether the next may go."""
    found: list[list[FenceDeviceConfig]] = []
    together = False
    for device in devices:
        switches = known_agents.name(device) not in known_agents.SWITCHES_NOTHING
        if together and switches:
            found[-1].append(device)
        else:
            found.append([device])
        together = switches
    return found


def judge_level(node: str, devices: Sequence[FenceDeviceConfig], found: Mapping[str, Judgement]) -> Judgement:
    """found: by device; one that is not there did not get its turn. None may be against it, and one must know."""
    texts = [f"{device.name}: {found[device.name].reason}" for device in devices if device.name in found]
    texts += [f"{device.name}: held back" for device in devices if device.name not in found]
    outcomes = {judgement.outcome for judgement in found.values() if not judgement.neutral}
    if FenceOutcome.UNKNOWN in outcomes:
        outcome = FenceOutcome.UNKNOWN
    elif FenceOutcome.FAILED in outcomes or len(found) < len(devices):
        outcome = FenceOutcome.FAILED
    elif outcomes:
        outcome = FenceOutcome.CONFIRMED
    else:
        outcome = FenceOutcome.UNKNOWN
        texts.append(f"nothing here proves that {node} is off: add a power switch to this level")
    return Judgement(outcome, "; ".join(texts))
