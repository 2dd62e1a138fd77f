"""The health that placement goes by: the members' scores, once they have stopped changing.

When all nodes lose the same gateway, one of them notices first, and nothing must move for that.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from hamgr.core.messages import Report


@dataclass(slots=True)
class _Scores:
    """One score of each member. settled: None until they have agreed, or stood still, for the first time."""

    settled: dict[str, int] | None = None
    latest: dict[str, int] = field(default_factory=dict)
    since: float = 0.0

    def take(self, now: float, scores: dict[str, int], delay: float) -> None:
        if scores != self.latest:
            self.latest, self.since = scores, now
        if len(set(scores.values())) == 1 or now >= self.since + delay:
            self.settled = scores

    def of(self, node: str) -> int:
        """A node that joins counts with what it says."""
        return (self.settled or {}).get(node, self.latest.get(node, 0))


class HealthScores:
    """delay: seconds. Each group's own scores settle by themselves, so a check that flaps holds up no other group."""

    def __init__(self, delay: float) -> None:
        self._delay = delay
        self._nodes = _Scores()
        self._groups: dict[str, _Scores] = {}

    def take(self, now: float, reports: Mapping[str, Report]) -> None:
        penalties = {node: dict(report.penalties) for node, report in reports.items()}
        for group in sorted({group for some in penalties.values() for group in some} - self._groups.keys()):
            self._groups[group] = _Scores(settled=dict.fromkeys(self._nodes.latest, 0))
        for group, scores in self._groups.items():
            scores.take(now, {node: some.get(group, 0) for node, some in penalties.items()}, self._delay)
        self._nodes.take(now, {node: report.health for node, report in reports.items()}, self._delay)

    @property
    def judged(self) -> bool:
        return self._nodes.settled is not None

    @property
    def settling(self) -> bool:
        """The members' scores are not yet those that placement goes by."""
        return any(scores.settled != scores.latest for scores in (self._nodes, *self._groups.values()))

    def of(self, node: str) -> int:
        return self._nodes.of(node)

    def penalties(self, node: str) -> dict[str, int]:
        return {group: scores.of(node) for group, scores in self._groups.items()}
