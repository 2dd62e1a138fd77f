"""Groups that can't be stopped: for which of them a node is fenced, and why it is not for the others.

A fence lets such a group run elsewhere, and costs everything that runs on the node. So it is for a group that hamgr may
have started there, that another node could run, and for which no other node was given up before. Nothing else follows
from a group that is left so: wherever nobody can tell whether it runs, the takeover rule has no clause for it.
"""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import GroupReport
from hamgr.core.placing.hindrance import Candidate, hindrance
from hamgr.core.reign.allocation import Allocation
from hamgr.core.reign.fence_limit import FenceLimit
from hamgr.core.reign.view import View

UNTOUCHED = "hamgr has not started it there since the boot, and can't tell whether it runs"


@dataclass(eq=False, repr=False)
class Stuck:
    """The groups that members of one coordinator can't stop."""

    _me: ThisNode
    _view: View
    _allocation: Allocation
    _limit: FenceLimit

    def __post_init__(self) -> None:
        self._candidates: dict[str, Candidate] = {}
        self._kept: dict[tuple[str, str], str] = {}

    def look(self, now: float) -> None:
        """Find them, and judge each."""
        found = [(node, report) for node, member in self._view.members.items() for report in member.stuck]
        self._limit.keep_for(frozenset(report.group for _node, report in found))
        self._kept.clear()
        if found:
            self._candidates = dict(self._allocation.situation().candidates)
            self._kept.update({(node, report.group): self._why_kept(now, node, report) for node, report in found})

    def costs(self, node: str) -> tuple[str, ...]:
        """The groups for which this member is to be given up."""
        return tuple(group for (name, group), why in self._kept.items() if name == node and not why)

    def waits(self) -> dict[str, tuple[str, ...]]:
        """Group -> why it stays as it is, on each node that is not fenced for it."""
        found: dict[str, tuple[str, ...]] = {}
        for (node, group), why in self._kept.items():
            if why:
                told = f"waits until {node} can tell that {group} is stopped there: {why}"
                found[group] = (*found.get(group, ()), told)
        return found

    def _why_kept(self, now: float, node: str, report: GroupReport) -> str:
        name = report.group
        mend = f"fix it on {node}, then: hamgr cleanup {name} --node {node}"
        if report.untouched:
            return f"{UNTOUCHED}; {node} is not fenced for it ({report.detail}); {mend}"
        failed = f"it can't be stopped ({report.detail})"
        if other := self._limit.given_up(now, name, node):
            return f"{failed}, and {other} was fenced for it already, so {node} is not; {mend}"
        if not self._heirs(node, name):
            return f"{failed}, and no other node could run it, so {node} is not fenced; {mend}"
        return ""

    def _heirs(self, node: str, name: str) -> list[str]:
        """Who could run it if this node were off."""
        group = self._me.spec.group(name)
        others = (other for other in self._candidates if other != node) if group.enabled else ()
        return [other for other in others if not hindrance(group, other, self._candidates[other], {})]
