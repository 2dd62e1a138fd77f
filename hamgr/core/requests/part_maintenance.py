"""The maintenance of one node or one group, as the coordinator begins and ends it.

The end takes two reigns. The first one marks the part as ending, and gives way. In the next epoch every node probes all
groups. Its coordinator drops the part when each node has reported, or surely runs nothing of it. So no report from
before the administrator's last step clears a start, whoever dies in between.
"""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass

from hamgr.core.cluster_state import Part
from hamgr.core.effects import Kind
from hamgr.core.events import Verb
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers, Requester
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.placing.hindrance import in_maintenance
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.requests.maintenance import PATIENCE, Maintenance, what_stays
from hamgr.core.requests.validation import listed
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.support import Support


@dataclass(frozen=True, slots=True)
class _Wish:
    """epoch: of the reign that answers. The node at which the operator asked takes the request to the next one."""

    requester: Requester
    part: Part
    wanted: bool
    epoch: int
    until: float


@dataclass(eq=False, repr=False)
class PartMaintenance:
    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _leadership: Leadership
    _support: Support
    _answers: Answers
    _whole: Maintenance

    def __post_init__(self) -> None:
        self._wishes: list[_Wish] = []

    def serve(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        wanted = forward.verb == Verb.PART_MAINTENANCE_ON.value
        asked = Part(forward.node, () if forward.node else (forward.group,))
        carry_out = self._begin if wanted else self._mark_ending
        if refusal := carry_out(coordinator, asked, forward.operator):
            self._answers.answer(requester, False, refusal)
            return
        for wish in [one for one in self._current() if one.part == asked and one.wanted is not wanted]:
            self._answer(wish, False, f"meanwhile somebody ran `{asked.command('on' if wanted else 'off')}`")
        self._wishes.append(_Wish(requester, asked, wanted, coordinator.epoch, now + PATIENCE))

    def _begin(self, coordinator: Coordinator, asked: Part, operator: str) -> str:
        """Returns why not."""
        state, known = coordinator.draft.state, _find(coordinator, asked)
        if known is not None and not known.ending:
            return ""
        if state.pushing or state.proposed.version:
            return "a configuration is being pushed: look at `hamgr status`"
        if known is None and asked.node and asked.node not in coordinator.members:
            return f"{asked.node} is not online now"
        if refusal := self._whole.too_old(coordinator):
            return refusal
        _put(coordinator, asked, dataclasses.replace(known or asked, ending=0))
        self._tell(asked, f"begins ({operator or 'an operator'})", operator)
        return ""

    def _mark_ending(self, coordinator: Coordinator, asked: Part, operator: str) -> str:
        """Returns why not."""
        known = _find(coordinator, asked)
        if known is None and (of_node := coordinator.draft.state.left_alone().get("".join(asked.groups))):
            return in_maintenance(of_node)
        if known is None or known.ending:
            return ""
        if silent := [node for node in _unprobed(coordinator, known) if not coordinator.view.hears(node)]:
            return _bring_back(silent)
        _put(coordinator, asked, dataclasses.replace(known, ending=coordinator.epoch))
        self._tell(asked, f"ends after a probe on all nodes ({operator or 'an operator'})", operator)
        return ""

    def settle(self, now: float, coordinator: Coordinator) -> None:
        """Do the next step of each end, and answer when every member has stored what was asked."""
        draft = coordinator.draft
        if not (draft.state.parts or self._wishes) or coordinator.view.silent():
            return
        ready = [part for part in draft.state.parts if part.ending and not _unprobed(coordinator, part)]
        for part in draft.state.parts:
            if (part in ready and part.ending < coordinator.epoch) or self._is_gone(coordinator, part):
                _put(coordinator, part, None)
                self._tell(part, "is over", "")
                self._agenda.decide_anew()
        if draft.state != draft.published or not self._support.stored_by_quorum(draft.published.stamp):
            return
        if coordinator.view.stored_by_members():
            for wish in self._current():
                if text := _fulfilled(coordinator, wish):
                    self._answer(wish, True, text)
        if ready:
            self._leadership.later_epoch(now, coordinator.epoch + 1)

    def _is_gone(self, coordinator: Coordinator, part: Part) -> bool:
        """Somebody took it out of the files by hand, so no command could name it."""
        spec = self._me.spec
        known = part.node in spec.names if part.node else any(group.name in part.groups for group in spec.groups)
        return not known and not coordinator.view.outdated(self._me.name)

    def pulse(self, now: float) -> None:
        """Once a keepalive: who asked is not left without an answer. The change itself goes on."""
        for wish in self._current():
            if now >= wish.until:
                self._answer(wish, False, "not every node has confirmed it in time; look at `hamgr status`")

    def _current(self) -> list[_Wish]:
        coordinator = self._leadership.coordinator
        self._wishes = [wish for wish in self._wishes if coordinator is not None and wish.epoch == coordinator.epoch]
        return list(self._wishes)

    def _answer(self, wish: _Wish, done: bool, text: str) -> None:
        self._wishes.remove(wish)
        self._answers.answer(wish.requester, done, text)

    def _tell(self, part: Part, what: str, operator: str) -> None:
        group = "" if part.node else part.groups[0]
        self._outbox.tell(Kind.MAINTENANCE, f"maintenance of {part.name} {what}", part.node, group, operator=operator)


def waits_of_ends(coordinator: Coordinator) -> list[str]:
    """What keeps a maintenance from ending, in sentences."""
    return [
        f"the end of the maintenance of {part.name}: {_bring_back(nodes)}"
        for part in coordinator.draft.state.parts
        if part.ending and (nodes := _unprobed(coordinator, part))
    ]


def _find(coordinator: Coordinator, asked: Part) -> Part | None:
    return next((part for part in coordinator.draft.state.parts if part.name == asked.name), None)


def _put(coordinator: Coordinator, old: Part, new: Part | None) -> None:
    others = [part for part in coordinator.draft.state.parts if part.name != old.name]
    coordinator.draft.amend(parts=tuple(sorted([*others, new] if new else others)))


def _unprobed(coordinator: Coordinator, part: Part) -> list[str]:
    """The nodes that can't be asked, and may run something of it. A watchdog is no proof here: it does not reset a node
    for a group that a human started unnoticed."""
    left = [entry.node for entry in coordinator.draft.state.roster if set(entry.untold) & set(part.groups)]
    return sorted({*coordinator.evidence.lost(), *left})


def _bring_back(nodes: list[str]) -> str:
    return (
        f"hamgr can't probe the groups on {', '.join(nodes)}:"
        f" start hamgrd there, or run `hamgr fence ack {nodes[0]}` if the node is off"
    )


def _fulfilled(coordinator: Coordinator, wish: _Wish) -> str:
    """The answer; "" while it is not so yet."""
    part, state = _find(coordinator, wish.part), coordinator.draft.state
    if (part is not None) is not wish.wanted:
        return ""
    if part is not None:
        alone = f", and leaves {listed(part.groups)} alone" if part.groups else ""
        what = f"starts nothing there{alone}" if part.node else "does not start, stop or move it"
        return f"{part.name} is in maintenance: hamgr {what}"
    return f"maintenance of {wish.part.name} is over{what_stays(state)}"
