"""How long starts, stops and fencings took in the real cluster, by its events."""

from __future__ import annotations

from collections.abc import Iterable

from hamgr.client.values import Event
from hamgr.config.model import Config
from hamgr.config.tables import fabric_fence
from hamgr.core.effects import Kind
from hamgr.faults.outcome import Times

LAST = 5
"""So many measurements of each time count."""

_BEGINNINGS = {
    Kind.GROUP_STARTING.value: ("start", Kind.GROUP_STARTED),
    Kind.GROUP_STOPPING.value: ("stop", Kind.GROUP_STOPPED),
    Kind.FENCE_ASKED.value: ("fence", Kind.FENCE_CONFIRMED),
}

KINDS = (*_BEGINNINGS, *(end.value for _, end in _BEGINNINGS.values()), Kind.GROUP_FAILED.value)
"""The events that `measured` reads."""


def measured(config: Config, events: Iterable[Event]) -> Times:
    """The slowest of the last few starts, stops and fencings. events: the oldest first.

    What ran into its time-out counts as a little longer than that.
    """
    began: dict[tuple[str, str], Event] = {}
    samples: dict[str, dict[str, list[float]]] = {"start": {}, "stop": {}, "fence": {}}
    groups = {group.name for group in config.groups}
    for event in events:
        is_fencing = event.kind in (Kind.FENCE_ASKED.value, Kind.FENCE_CONFIRMED.value)
        key = (event.reporter, f"fence {event.node}" if is_fencing else event.group)
        if event.kind in _BEGINNINGS:
            began[key] = event
        elif event.kind in KINDS and (first := began.pop(key, None)) is not None:
            what, end = _BEGINNINGS[first.kind]
            took = event.monotonic - first.monotonic if first.monotonic else event.time - first.time
            if took < 0 or not (event.kind == end.value or "did not end within" in event.text):
                continue
            names = _devices(config, first) if is_fencing else [event.group] * (event.group in groups)
            for name in names:
                samples[what].setdefault(name, []).append(round(took, 3))
    start, stop, fence = ({name: max(some[-LAST:]) for name, some in one.items()} for one in samples.values())
    return Times(start, stop, fence)


def _devices(config: Config, asked: Event) -> list[str]:
    """Those of its level. The time of one that only shuts a node out is mostly the wait for that node's lease."""
    try:
        devices = config.devices(asked.node, int(asked.facts.get("level", "1")) - 1)
    except (IndexError, ValueError):
        return []
    return [] if fabric_fence.outlives(config, devices) else [device.name for device in devices]
