"""Has nodes fenced by a coordinator's plans: the intent is on record before the agent starts, and the result after."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.effects import ACKNOWLEDGED, Fence, FenceRecord, Kind
from hamgr.core.events import FenceFinished, FenceOutcome
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox, groups_as_fact
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import microseconds
from hamgr.core.peers.membership import Membership
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.fence_plans import Plan, too_slow
from hamgr.core.replication import Replication
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership


@dataclass(eq=False, repr=False)
class FenceRuns:
    """The fencings of one node."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _election: Election
    _membership: Membership
    _leadership: Leadership
    _answers: Answers
    _replication: Replication

    def __post_init__(self) -> None:
        self._next_fence = microseconds(self._me.started_at)
        self._results: list[FenceRecord] = []

    def run(self, now: float, coordinator: Coordinator) -> None:
        """Begin what is due, and ask what a human must be asked."""
        for plan in coordinator.fence_plans.new_questions():
            self._outbox.tell(Kind.TAKEOVER_ASKED, coordinator.fence_plans.question(plan), plan.node)
        for plan in coordinator.fence_plans.due(now):
            until, why = coordinator.fence_limit.held_back(now, plan.node)
            if why and not plan.operator:
                coordinator.fence_plans.hold_back(plan, until, why)
                text = (
                    f"{plan.node} is not fenced again automatically: {why}; find out why, then: hamgr fence {plan.node}"
                )
                self._outbox.tell(Kind.FENCE_LIMITED, text, plan.node)
                continue
            self._next_fence += 1
            plan.begin(now, self._next_fence)
            record = FenceRecord(
                plan.fence,
                plan.node,
                plan.incarnation,
                plan.level,
                coordinator.epoch,
                plan.reason,
                operator=plan.operator,
                votes=coordinator.voters,
            )
            self._disk.persist(record)
            text = f"fencing {plan.node} at level {plan.level + 1}: {plan.reason}"
            facts = {"level": str(plan.level + 1), "epoch": str(coordinator.epoch), "reason": plan.reason}
            if plan.operator:
                facts["operator"] = plan.operator
            if (beat := self._membership.peers[plan.node].heartbeat) is not None and beat.running:
                facts["ran"] = groups_as_fact(beat.running)
            self._outbox.tell(Kind.FENCE_ASKED, text, plan.node, **facts)
            self._outbox.emit(Fence(plan.fence, plan.node, plan.level))

    def finished(self, now: float, event: FenceFinished) -> None:
        """An agent came to its end."""
        confirmed = event.outcome is FenceOutcome.CONFIRMED
        coordinator = self._leadership.coordinator
        plan = None
        if coordinator is not None:
            plan = coordinator.fence_plans.finished(now, event.fence, event.node, event.outcome, event.detail)
        if confirmed:
            text = f"{event.node} is off, confirmed: {event.detail}"
            self._outbox.tell(Kind.FENCE_CONFIRMED, text, event.node, attempts=str(event.attempts))
        else:
            text = f"{event.node} is not fenced ({event.outcome.value}): {event.detail}"
            self._outbox.tell(Kind.FENCE_FAILED, text, event.node, said=event.detail)
        if plan is not None and coordinator is not None and confirmed:
            self._membership.fenced(event.node, now)
            coordinator.fence_confirmed(now, plan)
            levels = f" ({plan.detail})" if len(plan.results) > 1 else ""
            self._outbox.tell(Kind.NODE_FENCED, f"{event.node} counts as fenced{levels}", event.node)
            if slow := too_slow(self._me.spec, self._me.name, event.node, now - plan.began):
                self._outbox.tell(Kind.WARNING, slow, event.node)
            # At once: if the node's own vote was needed, this reign ends here, and the next one must know.
            self._replication.renew(coordinator)
        if plan is not None and coordinator is not None:
            self.ended(plan, confirmed)
            if plan.by_operator and not confirmed and plan.level == 0 and self._membership.peers[plan.node].heard:
                # The operator has the answer; a living node is not shot later, when nobody thinks of it anymore.
                coordinator.fence_plans.forget(plan.node)
        self._agenda.decide_anew()
        self._results.append(
            FenceRecord(
                event.fence,
                event.node,
                plan.incarnation if plan is not None else 0,
                plan.level if plan is not None else 0,
                self._election.epoch,
                plan.reason if plan is not None else "",
                event.outcome.value,
                event.detail,
                attempts=event.attempts,
            )
        )

    def unwritten(self, now: float, record: FenceRecord, reason: str) -> None:
        """The barrier kept the agent from starting."""
        coordinator = self._leadership.coordinator
        if record.outcome or coordinator is None:
            return
        detail = f"the intent could not be recorded: {reason}"
        plan = coordinator.fence_plans.finished(now, record.fence, record.node, FenceOutcome.FAILED, detail)
        if plan is not None:
            self.ended(plan, False)

    def ended(self, plan: Plan, confirmed: bool) -> None:
        """Answer those who asked for it."""
        for requester in plan.take_requests():
            text = f"{plan.node} is off" if confirmed else f"{plan.node} is not fenced: {plan.detail}"
            self._answers.answer(requester, confirmed, text)

    def acknowledge(self, victim: str, operator: str) -> None:
        """An operator made sure that the node is off: told, and kept on record."""
        text = f"{operator or 'an operator'} confirmed that {victim} is off"
        self._outbox.tell(Kind.FENCE_ACKNOWLEDGED, text, victim, operator=operator)
        self._next_fence += 1
        record = FenceRecord(
            self._next_fence,
            victim,
            self._membership.peers[victim].incarnation,
            0,
            self._election.epoch,
            text,
            ACKNOWLEDGED,
            operator=operator,
            votes=self._leadership.coordinator.voters if self._leadership.coordinator is not None else (),
        )
        self._results.append(record)

    def write_results(self) -> None:
        """At the end of a step, so that nothing of it waits: the intent on disk already stands for "unknown"."""
        for record in self._results:
            self._disk.persist(record)
        self._results.clear()
