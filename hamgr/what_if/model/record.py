"""What a run leaves behind: when each group served, and the story."""

from __future__ import annotations

from dataclasses import dataclass, field

from hamgr.core.effects import Announce, Kind
from hamgr.faults.outcome import GroupOutcome
from hamgr.sim.engine import Engine

_VOTES = (Kind.VOTE_ASKED, Kind.VOTE_GIVEN, Kind.VOTE_REFUSED)
_FENCE_TRIES = (Kind.FENCE_ASKED, Kind.FENCE_FAILED)


@dataclass(frozen=True, slots=True)
class Line:
    """at: seconds after the strike. who: the node that says it; "" for what really happens. kind: of the event, or
    "down", "up", "two-owners", "off", "reset", "guard", "boot" or "refused"."""

    at: float
    who: str
    kind: str
    text: str
    node: str = ""
    group: str = ""


@dataclass(slots=True)
class _Group:
    active: set[str] = field(default_factory=set)
    serving: list[str] = field(default_factory=list)
    before: str = ""
    down_since: float = 0.0
    outage: float = 0.0
    two_owners: bool = False


class Record:
    """elections: how many have begun since anything new was told. Another try of a fencing is not new."""

    def __init__(self, engine: Engine, groups: list[str]) -> None:
        self._engine = engine
        self._groups = {name: _Group() for name in groups}
        self._began = 0.0
        self.story: list[Line] = []
        self.fenced: set[str] = set()
        self.elections = 0
        self._tries: set[tuple[str, str]] = set()

    def begin(self) -> None:
        """The faults strike now: what came before does not count."""
        self._began = self._engine.now
        self.story.clear()
        self._tries.clear()
        self.fenced.clear()
        self.elections = 0
        for group in self._groups.values():
            group.before = "".join(group.serving[:1])
            group.down_since, group.outage, group.two_owners = self._began, 0.0, False

    def tell(self, kind: str, text: str, node: str = "", group: str = "") -> None:
        self.elections = 0
        self.story.append(Line(self._engine.now - self._began, "", kind, text, node, group))

    def announced(self, who: str, said: Announce) -> None:
        if said.kind is Kind.NODE_SUSPECTED or (said.kind is Kind.LINK_DOWN and said.node != who):
            return  # a leap tells these too late
        if said.kind in _VOTES:
            self.elections += said.kind is Kind.VOTE_ASKED
        elif (who, said.text) not in self._tries:
            self.elections = 0
        if said.kind in _FENCE_TRIES:
            self._tries.add((who, said.text))
        at = self._engine.now - self._began
        self.story.append(Line(at, who, said.kind.value, said.text, said.node, said.group))

    def serves(self, group: str) -> bool:
        return bool(self._groups[group].serving)

    def note(self, name: str, node: str, active: bool, serves: bool) -> None:
        """What is true of a group on a node from now on."""
        group, now = self._groups[name], self._engine.now
        group.active = group.active | {node} if active else group.active - {node}
        if len(group.active) > 1 and not group.two_owners:
            group.two_owners = True
            self.tell("two-owners", f"{name} is active on {' and '.join(sorted(group.active))} at once", node, name)
        if serves and node not in group.serving:
            group.outage += 0.0 if group.serving else now - group.down_since
            group.serving.append(node)
            self.tell("up", f"{name} serves on {node}", node, name)
        elif not serves and node in group.serving:
            group.serving.remove(node)
            group.down_since = now
            self.tell("down", f"{name} stops serving on {node}", node, name)

    def outcome(self, name: str) -> GroupOutcome:
        group = self._groups[name]
        outage = round(group.outage, 3) if group.serving else None
        return GroupOutcome(name, group.before, "".join(group.serving[-1:]), outage, group.two_owners)
