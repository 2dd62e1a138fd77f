"""Every single fault and every pair, with as few runs as give the same answers."""

from __future__ import annotations

import itertools
from collections import Counter
from collections.abc import Iterable, Sequence

from hamgr.faults.catalogue import Fault, single_faults
from hamgr.faults.damage import Damage, damage_of
from hamgr.faults.outcome import Outcome, Times
from hamgr.faults.topology import Topology
from hamgr.what_if.model.hardware import hidden_parts, without
from hamgr.what_if.pool import Pool, Setting
from hamgr.what_if.prediction import Run
from hamgr.what_if.present import ALL_WELL, Present

Faults = tuple[Fault, ...]


def singles(topology: Topology) -> list[Faults]:
    return list(zip(single_faults(topology)))


def pairs(topology: Topology) -> list[Faults]:
    return list(itertools.combinations(single_faults(topology), 2))


def runs_of(pool: Pool, setting: Setting, asked: Iterable[Faults]) -> dict[Faults, Run]:
    """Equal damage runs once. Damage first runs without its hidden parts, and again only with those that it needed."""
    damages = {faults: damage_of(setting.topology, faults) for faults in asked}
    left_out = {damage: hidden_parts(setting.topology, damage) for damage in damages.values()}
    made: dict[Damage, Run] = {}
    found: dict[Damage, Run] = {}
    while left_out:
        tried = {damage: without(damage, parts) for damage, parts in left_out.items()}
        new = [damage for damage in dict.fromkeys(tried.values()) if damage not in made]
        made |= zip(new, pool.run([(setting, damage) for damage in new]), strict=True)
        for damage, less in tried.items():
            if needed := left_out[damage] & made[less].used:
                left_out[damage] -= needed
            else:
                found[damage] = made[less]
                del left_out[damage]
    return {faults: found[damage] for faults, damage in damages.items()}


def survey(topology: Topology, times: Times, present: Present = ALL_WELL) -> list[Outcome]:
    """The worst first. Raises SimulationError."""
    with Pool() as pool:
        runs = runs_of(pool, Setting(topology, times, present), [*singles(topology), *pairs(topology)])
    return sorted((run.outcome(faults) for faults, run in runs.items()), key=_badness, reverse=True)


def _badness(outcome: Outcome) -> tuple[int, int, float, int, int]:
    longest = max((one.outage or 0.0 for one in outcome.groups), default=0.0)
    return len(outcome.two_owners), len(outcome.stay_down), longest, len(outcome.fenced), -len(outcome.faults)


def worst(outcomes: Sequence[Outcome], count: int) -> list[Outcome]:
    """Those that are worth a rehearsal: single faults that do harm, then pairs that do more harm than their halves.

    outcomes: the worst first. One of each kind of fault comes before a second of any.
    """
    alone = {one.faults: _badness(one)[:3] for one in outcomes if len(one.faults) == 1}

    def is_news(outcome: Outcome) -> bool:
        halves = [alone.get((fault,), (0, 0, 0.0)) for fault in outcome.faults] if len(outcome.faults) > 1 else []
        return _badness(outcome)[:3] > max(halves, default=(0, 0, 0.0)) or (not halves and bool(outcome.fenced))

    seen: Counter[tuple[str, ...]] = Counter()
    ranked: list[tuple[int, int, int, Outcome]] = []
    for outcome in filter(is_news, outcomes):
        kind = tuple(fault.verb for fault in outcome.faults)
        ranked.append((seen[kind], len(kind), len(ranked), outcome))
        seen[kind] += 1
    return [outcome for *_, outcome in sorted(ranked)[:count]]
