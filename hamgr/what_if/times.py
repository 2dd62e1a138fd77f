"""How long starts, stops and fencings take: what is assumed where nothing is known."""

from __future__ import annotations

from hamgr.config.model import Config, GroupConfig
from hamgr.faults.outcome import Times
from hamgr.faults.services import KERNEL_KINDS

SERVICE = 1.0
"""Seconds that are assumed for the start, and for the stop, of a group that has more than addresses and routes."""

ADDRESS_START, ADDRESS_STOP = 0.02, 0.005
"""Seconds. A new address first asks for 10 ms whether another machine has it."""

FENCE = 1.0
BOOT = 120.0


def completed(config: Config, known: Times) -> Times:
    """With an assumed time for all that is missing."""
    return Times(
        {one.name: known.start.get(one.name, _assumed(one, ADDRESS_START)) for one in config.groups},
        {one.name: known.stop.get(one.name, _assumed(one, ADDRESS_STOP)) for one in config.groups},
        {one.name: known.fence.get(one.name, FENCE) for one in config.fence_devices},
        BOOT if known.boot is None else known.boot,
    )


def _assumed(group: GroupConfig, of_addresses: float) -> float:
    return of_addresses if {one.kind for one in group.resources} <= KERNEL_KINDS else SERVICE


def overlaid(under: Times, over: Times) -> Times:
    boot = under.boot if over.boot is None else over.boot
    return Times({**under.start, **over.start}, {**under.stop, **over.stop}, {**under.fence, **over.fence}, boot)
