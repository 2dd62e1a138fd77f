"""The events of a scenario of the simulator, as a journal that has all of them would give them."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from hamgr.client import Event
from hamgr.core.effects import Announce
from hamgr.sim import faults, scenario
from hamgr.sim.trace import Trace
from hamgr.sim.world import World

SCENARIOS = Path(__file__).parents[3] / "scenarios"
MIDNIGHT = 1_800_000_000.0


class Journalled(Trace):
    def __init__(self) -> None:
        super().__init__()
        self.events: list[Event] = []

    def announce(self, now: float, wall: float, who: str, said: Announce) -> None:
        about = (said.kind.value, said.node, said.group, said.link, said.text, said.facts)
        self.events.append(Event(len(self.events) + 1, MIDNIGHT + now, now, who, *about))


@cache
def events_of(name: str) -> list[Event]:
    case, trace = scenario.read(SCENARIOS / name), Journalled()
    world = World(case.spec, case.conditions, case.seed, trace, case.arbiter_on_disk)
    world.start(case.started)
    for line in case.lines:
        if line.words[0] not in scenario.ASKS:
            world.engine.at(line.at, faults.apply, world, faults.Fault(line.at, line.words))
    world.engine.run_until(case.lines[-1].at)
    return trace.events
