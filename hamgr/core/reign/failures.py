"""Where and when each group failed last, and what its service said: a part of the cluster state, so that every node can
tell it, whoever is coordinator, until an operator says `hamgr cleanup`."""

from __future__ import annotations

from collections.abc import Collection

from hamgr.core.cluster_state import FAILURES_KEPT, Failure
from hamgr.core.messages import GroupReport


class Failures:
    """The failures that one coordinator knows of."""

    def __init__(self, inherited: Collection[Failure], groups: Collection[str], nodes: Collection[str]) -> None:
        self._known = {(one.group, one.node): one for one in inherited if one.group in groups and one.node in nodes}
        self._forgotten: set[Failure] = set()
        """A report that was on its way when they were forgotten may still tell of them."""

    def told(self, node: str, reports: Collection[GroupReport]) -> None:
        """A node has reported its groups. One that says nothing may have been restarted."""
        for report in reports:
            if report.failure:
                one = Failure(report.group, node, report.failed_at, report.failure)
                if one not in self._forgotten:
                    self._known[one.group, node] = one

    def forget(self, group: str, node: str) -> bool:
        """An operator has mended it (every group, if none is named). Was there anything to forget?"""
        found = [one for one in self._known.values() if one.node == node and group in ("", one.group)]
        for one in found:
            del self._known[one.group, one.node]
            self._forgotten.add(one)
        return bool(found)

    def stamped(self) -> tuple[Failure, ...]:
        """For the cluster state."""
        newest = sorted(self._known.values(), key=lambda one: (one.at, one.group, one.node))
        return tuple(newest[-FAILURES_KEPT:])
