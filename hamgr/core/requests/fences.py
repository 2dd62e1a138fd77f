"""Operators have a node fenced, say that one is off, or approve what waits for them."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster import Mode
from hamgr.core.effects import Kind
from hamgr.core.events import OperatorAsked
from hamgr.core.fence_runs import FenceRuns
from hamgr.core.local.answers import REMEMBERED, Answers, Requester
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.peers.membership import Membership
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.votes.doubles import Doubles
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.support import Support


@dataclass(eq=False, repr=False)
class FenceRequests:
    _me: ThisNode
    _outbox: Outbox
    _membership: Membership
    _leadership: Leadership
    _support: Support
    _doubles: Doubles
    _fence_runs: FenceRuns
    _answers: Answers

    def __post_init__(self) -> None:
        self._resigned_for: list[Requester] = []

    def serve_fence(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        target = forward.node
        if not self._support.authoritative():
            self._answers.answer(requester, False, "without a quorum nobody is fenced")
            return
        if self._me.spec.node(target).fence_levels == 0:
            self._answers.answer(requester, False, f"{target} has no fence device")
            return
        who = forward.operator or "an operator"
        if target == self._me.name:
            self._hand_over(now, coordinator, requester, who)
            return
        peer = self._membership.peers[target]
        plan = coordinator.fence_plans.want(now, target, peer.incarnation, f"{who} asked for it")
        coordinator.fence_plans.asked_for(now, plan, who)
        plan.awaited_by(requester)

    def _hand_over(self, now: float, coordinator: Coordinator, requester: Requester, who: str) -> None:
        """No node can confirm that it is off itself. So we resign without an answer, and the node at which the
        operator asked takes the request to the next coordinator."""
        me = self._me.name
        if refusal := self._no_successor(coordinator, requester):
            self._answers.answer(requester, False, f"{me} is the coordinator and can't fence itself, and {refusal}")
            return
        self._resigned_for = [*self._resigned_for[-REMEMBERED:], requester]
        self._outbox.tell(Kind.WARNING, f"{me} resigns as coordinator: {who} asked to fence it", me)
        self._leadership.resign(now, self._me.spec.timing.deadtime)

    def _no_successor(self, coordinator: Coordinator, requester: Requester) -> str:
        """Why no other node could lead and fence this one; "" if one could."""
        if requester in self._resigned_for:
            return "no other node became coordinator; look at `hamgr status`"
        others = [
            name
            for name, member in coordinator.members.items()
            if name != self._me.name and member.report is not None and not member.report.unfit
        ]
        if not others:
            return "no other node is ready to do it"
        if coordinator.alone or not self._support.enough(others):
            return "the other nodes would have no quorum without it"
        return ""

    def serve_confirm(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        """What the coordinator proposes may be done: a node be fenced, a group move."""
        everything = not forward.node and not forward.group
        if everything and forward.epoch != coordinator.epoch:
            # It was meant for what another coordinator had asked: nobody has read our questions yet.
            text = f"{self._me.name} has become coordinator: read its questions in `hamgr status`, then confirm again"
            self._answers.answer(requester, False, text)
            return
        plans = [plan for plan in coordinator.fence_plans.open_questions() if everything or plan.node == forward.node]
        proposed = coordinator.approvals.proposed
        moves = {group: target for group, target in proposed.items() if everything or group == forward.group}
        by_hand = [plan.node for plan in plans if self._me.spec.mode is Mode.MANUAL]
        by_hand += [group for group in moves if self._me.spec.group(group).mode is Mode.MANUAL]
        if by_hand:
            text = f"{', '.join(by_hand)}: mode is manual: run `hamgr fence NODE`, `hamgr takeover GROUP --node NODE`"
            self._answers.answer(requester, False, text)
            return
        if not plans and not moves:
            what = f" for {forward.node or forward.group}" if not everything else ""
            self._answers.answer(requester, False, f"nothing{what} waits for a confirmation now")
            return
        who = forward.operator or "an operator"
        for plan in plans:
            coordinator.fence_plans.confirmed(now, plan, who)
        coordinator.draft.pin(moves)
        told = [f"{plan.node} will be fenced" for plan in plans]
        told += [f"{group} will run on {to}" for group, to in moves.items()]
        self._outbox.tell(Kind.TAKEOVER_CONFIRMED, f"{who} confirmed: {'; '.join(told)}", operator=forward.operator)
        self._answers.answer(requester, True, "; ".join(told))

    def serve_acknowledgement(self, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        if forward.node == self._me.name or self._membership.peers[forward.node].heard:
            self._answers.answer(requester, False, f"{forward.node} is heard: it is not off")
            return
        coordinator.view.acknowledged(forward.node)
        self._fence_runs.acknowledge(forward.node, forward.operator)
        self._answers.answer(requester, True, f"{forward.node} counts as off")

    def acknowledge_alone(self, event: OperatorAsked) -> None:
        """A two_node cluster that waits for the other node: the operator's word lets this one go on alone. Or another
        machine takes the place of the one that is off, without which there is no quorum."""
        if event.node == self._me.name or self._membership.peers[event.node].heard:
            self._answers.reply(event.request, False, f"{event.node} is heard: it is not off")
            return
        self._doubles.acknowledge(event.node)
        self._fence_runs.acknowledge(event.node, event.operator)
        self._answers.reply(event.request, True, f"{event.node} counts as off")
