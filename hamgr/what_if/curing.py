"""Finds the cures of a harm by trying them: it changes the file's tables, and runs the same faults again."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from hamgr.config import toml
from hamgr.config.kinds import Kinds
from hamgr.config.problems import ConfigError
from hamgr.faults.topology import topology_of
from hamgr.what_if import hardware_cures, setting_cures
from hamgr.what_if.changes import Tables, changed
from hamgr.what_if.hardware_cures import Offer
from hamgr.what_if.harm import Cause, Grade, Harm, Verdict
from hamgr.what_if.pool import Pool, Setting
from hamgr.what_if.survey import Faults, Runs

MOST_TRIES = 6
"""For one harm."""

SHORTER = 2 / 3
"""A cure of an outage leaves at most this share of it."""


def offers(verdict: Verdict, harm: Harm) -> Iterator[Offer]:
    match harm.cause:
        case Cause.LIAR:
            yield from hardware_cures.for_liars(verdict)
        case Cause.UNHEARD | Cause.SHOOT_OUT:
            yield from hardware_cures.for_links(verdict)
            yield from hardware_cures.for_shoot_out(verdict) if harm.cause is Cause.SHOOT_OUT else ()
        case Cause.NO_QUORUM:
            yield from hardware_cures.for_quorum(verdict)
        case Cause.NO_FENCING:
            yield from hardware_cures.for_links(verdict) if len(verdict.faults) == 1 else ()
            yield from setting_cures.for_timeouts(verdict)
            yield from hardware_cures.for_fencing(verdict)
        case Cause.STOP_FAILS | Cause.START_FAILS:
            yield from setting_cures.for_timeouts(verdict)
        case Cause.APPROVAL:
            yield from setting_cures.for_approval(verdict, harm.subject)
        case Cause.NO_NODE:
            yield from setting_cures.for_approval(verdict, harm.subject)
            yield from setting_cures.for_placement(verdict, harm.subject)
        case Cause.UNNOTICED:
            yield from setting_cures.for_disk(verdict, harm.subject)
        case Cause.STAYS:
            yield from setting_cures.for_staying(verdict, harm.subject)
        case Cause.TAKEOVER | Cause.RESTLESS if len(verdict.faults) == 1:
            yield from setting_cures.for_timeouts(verdict)
            yield from setting_cures.for_slowness(verdict, harm.subject)
    if harm.grade is Grade.HUMAN:
        leaders = verdict.config.spec.group(harm.subject).leaders
        for other in verdict.harms if harm.cause in (Cause.LEADER, Cause.NO_NODE) else ():
            yield from offers(verdict, other) if other.subject in leaders and other.grade is Grade.HUMAN else ()
        yield from setting_cures.for_timeouts(verdict)
        yield from hardware_cures.for_links(verdict)
        yield from hardware_cures.for_power(verdict) if len(verdict.faults) == 1 else ()


@dataclass(slots=True)
class _Search:
    """tries: each is some cures together, with the cause that they are meant to remove."""

    faults: Faults
    harm: Harm
    tries: list[tuple[Offer, Cause]]
    left: int = MOST_TRIES


@dataclass(slots=True)
class Curing:
    """tables, kinds: what the setting's configuration was built from."""

    pool: Pool
    setting: Setting
    tables: Tables
    kinds: Kinds | None
    _settings: dict[str, Runs | None] = field(default_factory=dict)

    def cures(self, cases: Iterable[tuple[Verdict, Harm]]) -> dict[tuple[Faults, Harm], Offer]:
        """For each harm that some cures remove, these cures. One that only uncovers another cause is added to."""
        found: dict[tuple[Faults, Harm], Offer] = {}
        searches = [
            _Search(verdict.faults, harm, [(offer, harm.cause) for offer in dict.fromkeys(offers(verdict, harm))])
            for verdict, harm in cases
        ]
        while searches := [one for one in searches if one.tries and one.left and (one.faults, one.harm) not in found]:
            by_offer: dict[Offer, list[tuple[_Search, Cause]]] = {}
            for search in searches:
                offer, cause = search.tries.pop(0)
                search.left -= 1
                by_offer.setdefault(offer, []).append((search, cause))
            for offer, some in by_offer.items():
                if (runs := self._runs_with(offer)) is None:
                    continue
                made = runs.of(search.faults for search, _ in some)
                for search, cause in some:
                    verdict = Verdict(runs.setting, search.faults, made[search.faults])
                    if (rest := _remainder(verdict, search.harm)) is None:
                        found[search.faults, search.harm] = offer
                    elif rest.cause is not cause or rest.cause is Cause.NO_NODE:
                        more = [(*offer, *next_) for next_ in offers(verdict, rest) if not set(next_) & set(offer)]
                        place = 0 if rest.cause is not cause else len(search.tries)
                        search.tries[place:place] = [(one, rest.cause) for one in more]
        return found

    def _runs_with(self, cures: Offer) -> Runs | None:
        """None if the file would be wrong with them."""
        key = repr([one.changes for one in cures])
        if key not in self._settings:
            old = self.setting
            try:
                config = toml.build(old.topology.config.path, changed(self.tables, cures), self.kinds, "")
                self._settings[key] = Runs(self.pool, Setting(topology_of(config), old.times, old.present))
            except ConfigError:
                self._settings[key] = None
        return self._settings[key]


def _remainder(verdict: Verdict, harm: Harm) -> Harm | None:
    """What is left of the harm, or has taken its place."""
    if not harm.is_of_node and not any(one.group == harm.subject and one.before for one in verdict.run.groups):
        return harm
    for one in verdict.harms:
        if one.is_of_node and harm.is_of_node:
            return one
        if one.subject == harm.subject and not one.is_of_node and not harm.is_of_node:
            is_long = harm.grade is Grade.OUTAGE and one.seconds > SHORTER * harm.seconds
            return one if one.grade is not Grade.OUTAGE or is_long else None
    return None
