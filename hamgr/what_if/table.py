"""The table of `hamgr what-if --all`: which runs are news, and which of them are alike."""

from __future__ import annotations

import enum
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from hamgr.what_if.changes import Cure
from hamgr.what_if.curing import Curing
from hamgr.what_if.harm import Grade, Harm, Verdict
from hamgr.what_if.survey import Faults


class Section(enum.Enum):
    """In the order of the table."""

    TWO_OWNERS = "A group runs on two nodes at once"
    SINGLES_HUMAN = "One fault is enough: a human must come"
    PAIRS_HUMAN = "Two faults at once: a human must come"
    SINGLES = "One fault: the cluster recovers by itself"
    PAIRS = "Two faults at once: the cluster recovers by itself, but it is worse than with either"
    BEYOND = "No configuration could mend these"


@dataclass(frozen=True, slots=True)
class Case:
    """news: the harm that neither half of a pair does alone, the worst first. mended: what of it the cures remove."""

    verdict: Verdict
    news: tuple[Harm, ...]
    cures: tuple[Cure, ...] = ()
    mended: tuple[Harm, ...] = ()

    @property
    def section(self) -> Section:
        grades, is_single = {harm.grade for harm in self.news}, len(self.verdict.faults) == 1
        if Grade.TWO_OWNERS in grades:
            return Section.TWO_OWNERS
        if Grade.HUMAN in grades:
            return Section.SINGLES_HUMAN if is_single else Section.PAIRS_HUMAN
        if Grade.BEYOND in grades:
            return Section.BEYOND
        return Section.SINGLES if is_single else Section.PAIRS

    @property
    def weight(self) -> tuple[Grade, int, float, int]:
        worst = [harm for harm in self.news if harm.grade is self.news[0].grade]
        return worst[0].grade, len(worst), max(harm.seconds for harm in self.news), -len(self.verdict.faults)

    @property
    def is_mended(self) -> bool:
        """The cures remove all of its worst harm."""
        return all(harm in self.mended for harm in self.news if harm.grade is self.news[0].grade)


Row = tuple[Case, ...]
"""Cases that are alike, the worst first."""


def cases_of(verdicts: Mapping[Faults, Verdict]) -> list[Case]:
    """Those that do harm. verdicts: with both halves of each pair."""
    found = []
    for faults, verdict in verdicts.items():
        halves = [harm for fault in faults for harm in verdicts[fault,].harms] if len(faults) > 1 else []
        if news := tuple(harm for harm in verdict.harms if harm.exceeds(halves)):
            found.append(Case(verdict, news))
    return found


def with_cures(cases: list[Case], curing: Curing) -> list[Case]:
    cures = curing.cures((case.verdict, harm) for case in cases for harm in case.news)
    found = []
    for case in cases:
        mended = tuple(harm for harm in case.news if (case.verdict.faults, harm) in cures)
        own = dict.fromkeys(cure for harm in mended for cure in cures[case.verdict.faults, harm])
        found.append(Case(case.verdict, case.news, tuple(own), mended))
    return found


def rows_of(cases: Iterable[Case]) -> list[Row]:
    """By section, and in each the worst first."""
    rows: dict[object, list[Case]] = {}
    for case in sorted(cases, key=lambda one: one.weight, reverse=True):
        worst, faults = case.news[0], case.verdict.faults
        kind = faults[0].verb if len(faults) == 1 else None
        cures = (frozenset(case.cures), case.is_mended) if case.section is not Section.BEYOND or kind else None
        rows.setdefault((case.section, kind, worst.grade, worst.cause, cures), []).append(case)
    order = list(Section)
    return sorted(map(tuple, rows.values()), key=lambda row: order.index(row[0].section))
