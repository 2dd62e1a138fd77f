"""What a trial means: whether the cluster kept its promises, and whether what-if was right."""

from __future__ import annotations

import enum
from collections.abc import Iterator
from dataclasses import dataclass

from hamgr.faults.outcome import GroupOutcome, Outcome
from hamgr.rehearsal.orders import Trial

SHARE, SECONDS = 0.2, 0.2
"""Two outages agree if they differ by at most this share of the measured one, or by at most so many seconds."""


class Verdict(enum.StrEnum):
    """The worst comes first."""

    TWO_OWNERS = "two-owners"
    NOT_WHOLE = "not-whole"
    """Not even after the repair."""
    STAYED_DOWN = "stayed-down"
    """Until the repair, though what-if expected the group back."""
    NEEDS_HUMAN = "needs-human"
    """As foretold, a group stayed down until the repair."""
    PASSED = "passed"


@dataclass(frozen=True, slots=True)
class Result:
    foretold: Outcome
    trial: Trial

    @property
    def verdict(self) -> Verdict:
        happened = self.trial.outcome
        if happened.two_owners:
            return Verdict.TWO_OWNERS
        if self.trial.missing:
            return Verdict.NOT_WHOLE
        if set(happened.stay_down) - set(self.foretold.stay_down):
            return Verdict.STAYED_DOWN
        return Verdict.NEEDS_HUMAN if happened.stay_down else Verdict.PASSED

    @property
    def groups(self) -> Iterator[tuple[GroupOutcome, GroupOutcome]]:
        """Each group as it was foretold, and as it was measured."""
        happened = {one.group: one for one in self.trial.outcome.groups}
        return ((one, happened[one.group]) for one in self.foretold.groups)

    @property
    def agrees(self) -> bool:
        return all(agree(*pair) for pair in self.groups)


def same_end(foretold: GroupOutcome, happened: GroupOutcome) -> bool:
    """What no load of the machine can change."""
    return all(getattr(foretold, name) == getattr(happened, name) for name in ("before", "after", "two_owners"))


def agree(foretold: GroupOutcome, happened: GroupOutcome) -> bool:
    """The same end, and an outage within 20 % or 200 ms."""
    if not same_end(foretold, happened):
        return False
    if foretold.outage is None or happened.outage is None:
        return not happened.after
    return abs(foretold.outage - happened.outage) <= max(SECONDS, SHARE * happened.outage)
