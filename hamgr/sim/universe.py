"""What every part of a simulated world shares: the true time, the record of the run, the weather, chance."""

from __future__ import annotations

import random

from hamgr.sim.conditions import Conditions
from hamgr.sim.engine import Engine
from hamgr.sim.trace import Trace


class Universe:
    def __init__(self, seed: int | str, conditions: Conditions, trace: Trace) -> None:
        self.engine = Engine()
        self.conditions = conditions
        self.trace = trace
        self._seed = seed
        self._rngs: dict[str, random.Random] = {}

    def rng(self, part: str) -> random.Random:
        """Each kind of part draws from its own generator, so that what one does changes little for the others."""
        if part not in self._rngs:
            self._rngs[part] = random.Random(f"{self._seed}/{part}")
        return self._rngs[part]

    def note(self, who: str, text: str) -> None:
        self.trace.note(self.engine.now, who, text)

    def tell(self, who: str, text: str) -> None:
        self.trace.tell(self.engine.now, who, text)

    def digest(self, who: str, what: str) -> None:
        self.trace.digest(self.engine.now, who, what)
