"""Which nodes have been fit for a group for less than its `failback_delay`."""

from __future__ import annotations

from collections.abc import Mapping

from hamgr.core.cluster import ClusterSpec, GroupSpec
from hamgr.core.placing.hindrance import Candidate, hindrance


class FailbackDelays:
    """too_new: group -> those nodes. A new coordinator counts from its own start, which only makes a wait longer."""

    def __init__(self, spec: ClusterSpec) -> None:
        self._groups = [group for group in spec.groups if group.failback_delay]
        self._fit_since: dict[str, dict[tuple[str, int], float]] = {}
        self.too_new: dict[str, frozenset[str]] = {}

    def look(self, now: float, candidates: Mapping[str, Candidate], incarnations: Mapping[str, int]) -> None:
        for group in self._groups:
            before = self._fit_since.get(group.name, {})
            lives = [(node, incarnations[node]) for node in _fit(group, candidates)]
            since = self._fit_since[group.name] = {life: before.get(life, now) for life in lives}
            proven = {node for (node, _incarnation), at in since.items() if now >= at + group.failback_delay}
            self.too_new[group.name] = frozenset(candidates.keys() - proven)


def _fit(group: GroupSpec, candidates: Mapping[str, Candidate]) -> list[str]:
    """The healthiest of the nodes that can run it."""
    health = {
        node: one.health_for(group.name)
        for node, one in candidates.items()
        if not hindrance(group, node, one, {}) and group.name not in one.doubtful
    }
    return [node for node, score in health.items() if score == max(health.values())]
