"""Every single fault and every pair, with as few runs as give the same answers."""

from __future__ import annotations

import itertools
import math
from collections import Counter
from collections.abc import Iterable, Sequence

from hamgr.faults.catalogue import Fault, single_faults
from hamgr.faults.damage import Damage, damage_of
from hamgr.faults.outcome import GroupOutcome, Outcome, Times
from hamgr.faults.topology import Topology
from hamgr.what_if.harm import Verdict, is_longer
from hamgr.what_if.model.hardware import hidden_parts, spare_cables, without
from hamgr.what_if.pool import Pool, Setting
from hamgr.what_if.prediction import Run
from hamgr.what_if.present import ALL_WELL, Present

Faults = tuple[Fault, ...]

MOST_PAIRED, MOST_PAIRED_NODES = 130, 8
"""With more single faults or nodes than these, the pairs would take many minutes."""


def singles(topology: Topology) -> list[Faults]:
    return list(zip(single_faults(topology)))


def pairs(topology: Topology) -> list[Faults]:
    """None if there are too many."""
    faults = single_faults(topology)
    too_many = len(faults) > MOST_PAIRED or len(topology.config.spec.nodes) > MOST_PAIRED_NODES
    return [] if too_many else list(itertools.combinations(faults, 2))


class Runs:
    """Of one setting. Equal damage runs once, and spare cables do not count. Damage first runs without its hidden
    parts, and then only with those that the run has needed."""

    def __init__(self, pool: Pool, setting: Setting) -> None:
        self._pool = pool
        self.setting = setting
        self._made: dict[Damage, Run] = {}

    def of(self, asked: Iterable[Faults]) -> dict[Faults, Run]:
        """Raises SimulationError or OutOfTime."""
        topology, made = self.setting.topology, self._made
        damages = {faults: self._damage(faults) for faults in asked}
        left_out = {damage: hidden_parts(topology, damage) for damage in damages.values()}
        found: dict[Damage, Run] = {}
        while left_out:
            tried = {damage: without(damage, parts) for damage, parts in left_out.items()}
            new = [damage for damage in dict.fromkeys(tried.values()) if damage not in made]
            made.update(zip(new, self._pool.run(self.setting, new), strict=True))
            for damage, less in tried.items():
                if needed := left_out[damage] & made[less].used:
                    left_out[damage] -= needed
                else:
                    found[damage] = made[less]
                    del left_out[damage]
        return {faults: found[damage] for faults, damage in damages.items()}

    def _damage(self, faults: Faults) -> Damage:
        topology = self.setting.topology
        damage = damage_of(topology, faults)
        return without(damage, spare_cables(topology, self.setting.present, damage))

    def in_full(self, faults: Faults) -> Verdict:
        """With all of its damage, so that the story tells of all."""
        (run,) = self._pool.run(self.setting, [damage_of(self.setting.topology, faults)])
        return Verdict(self.setting, faults, run)

    def verdicts(self, asked: Iterable[Faults]) -> dict[Faults, Verdict]:
        return {faults: Verdict(self.setting, faults, run) for faults, run in self.of(asked).items()}


def survey(topology: Topology, times: Times, present: Present = ALL_WELL) -> list[Outcome]:
    """The worst first. Raises SimulationError."""
    with Pool() as pool:
        runs = Runs(pool, Setting(topology, times, present)).of([*singles(topology), *pairs(topology)])
    return sorted((run.outcome(faults) for faults, run in runs.items()), key=_badness, reverse=True)


def _badness(outcome: Outcome) -> tuple[int, int, float, int, int]:
    longest = max((one.outage or 0.0 for one in outcome.groups), default=0.0)
    return len(outcome.two_owners), len(outcome.stay_down), longest, len(outcome.fenced), -len(outcome.faults)


def _lost_time(group: GroupOutcome) -> float:
    return math.inf if group.outage is None or group.two_owners else group.outage


def worst(outcomes: Sequence[Outcome], count: int) -> list[Outcome]:
    """Those that are worth a rehearsal: single faults that do harm, then pairs that do more harm than their halves.

    outcomes: the worst first. One of each kind of fault comes before a second of any.
    """
    alone = {one.faults[0]: one for one in outcomes if len(one.faults) == 1}

    def is_news(outcome: Outcome) -> bool:
        if len(outcome.faults) == 1:
            return bool(outcome.fenced) or any(map(_lost_time, outcome.groups))
        halves = [alone[fault].groups for fault in outcome.faults if fault in alone]
        groups = zip(outcome.groups, *halves, strict=True)
        return any(all(is_longer(_lost_time(both), _lost_time(one)) for one in each) for both, *each in groups)

    seen: Counter[tuple[str, ...]] = Counter()
    ranked: list[tuple[int, int, int, Outcome]] = []
    for outcome in filter(is_news, outcomes):
        kind = tuple(fault.verb for fault in outcome.faults)
        ranked.append((seen[kind], len(kind), len(ranked), outcome))
        seen[kind] += 1
    return [outcome for *_, outcome in sorted(ranked)[:count]]
