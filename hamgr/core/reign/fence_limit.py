"""How often nodes were fenced within the last hour, so that no loop of fencings goes on until somebody looks.

A node that hangs at each start would be shot again and again. What counts is a fencing that was confirmed: one that
failed shot nobody, and must go on being tried. The count is a part of the cluster state: whoever is coordinator next
goes on with it. It has ages instead of times, since no two nodes have the same clock; nothing ages between two reigns.

A group that can't be stopped costs one node its power at most: a shot is remembered with its groups, and for as long as
one of these can't be stopped somewhere else.
"""

from __future__ import annotations

from hamgr.core.cluster import ClusterSpec
from hamgr.core.cluster_state import Shot

HOUR = 3600.0

KEPT = 100
"""Shots that the cluster state holds at most; the newest."""


class FenceLimit:
    """The shots of the last hour, as one coordinator counts them. stuck: the groups that can't be stopped somewhere."""

    def __init__(self, spec: ClusterSpec, inherited: tuple[Shot, ...], now: float) -> None:
        self._spec = spec
        self._shots = [(shot.node, now - shot.age, shot.groups) for shot in inherited]
        self._stamped = inherited
        self.stuck: frozenset[str] = frozenset()

    def note(self, now: float, node: str, groups: tuple[str, ...] = ()) -> None:
        self._shots.append((node, now, groups))
        del self._shots[:-KEPT]

    def keep_for(self, stuck: frozenset[str]) -> None:
        """These groups can't be stopped somewhere: a shot for their sake is not forgotten."""
        self.stuck = stuck

    def given_up(self, now: float, group: str, node: str) -> str:
        """The other node that was fenced since this group could not be stopped there; "" for none."""
        self._forget(now)
        return next((name for name, _at, groups in self._shots if group in groups and name != node), "")

    def stamped(self, now: float) -> tuple[Shot, ...]:
        """For the cluster state: the same as before, until one is made, or is an hour old."""
        self._forget(now)
        kept = [(node, groups) for node, _at, groups in self._shots]
        if kept != [(shot.node, shot.groups) for shot in self._stamped]:
            self._stamped = tuple(Shot(node, int(now - at), groups) for node, at, groups in self._shots)
        return self._stamped

    def held_back(self, now: float, node: str) -> tuple[float, str]:
        """Until when this node is not fenced again without an operator's word, and why; (now, "") if it may be."""
        self._forget(now)
        recent = [(name, at) for name, at, _groups in self._shots if now < at + HOUR]
        its = [at for name, at in recent if name == node]
        limits = (
            ("fence_limit", self._spec.fence_limit, its, f"{node} was"),
            ("fence_limit_all", self._spec.fence_limit_all, [at for _name, at in recent], "nodes were"),
        )
        until, why = now, ""
        for key, limit, shots, who in limits:
            if limit and len(shots) >= limit and sorted(shots)[-limit] + HOUR > until:
                until = sorted(shots)[-limit] + HOUR
                why = f"{who} fenced {_times(len(shots))} within an hour ({key})"
        return until, why

    def _forget(self, now: float) -> None:
        self._shots = [
            (node, at, groups)
            for node, at, groups in self._shots
            if now < at + HOUR or not self.stuck.isdisjoint(groups)
        ]


def _times(count: int) -> str:
    return "once" if count == 1 else f"{count} times"
