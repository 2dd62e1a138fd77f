"""What operators ask for: each request finds the coordinator, is decided there, and is answered exactly once."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.electorate import NEVER
from hamgr.core.epochs import is_overriding
from hamgr.core.events import Event, OperatorAsked, PacketReceived, Verb
from hamgr.core.leaving import Leaving
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers, OpenRequest, Requester
from hamgr.core.local.condition import Condition
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward, ForwardReply, Packet
from hamgr.core.peers.membership import Membership
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.requests import validation
from hamgr.core.requests.arbiter_change import ArbiterChange
from hamgr.core.requests.fences import FenceRequests
from hamgr.core.requests.handovers import Handovers
from hamgr.core.requests.maintenance import Maintenance
from hamgr.core.requests.override import Override
from hamgr.core.requests.part_maintenance import PartMaintenance
from hamgr.core.requests.pushing import Pushing
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.support import Support

PATIENCE = 100.0
"""Seconds after which an operator is told that there is no answer yet. Who asks by `hamgr` waits a little longer."""

OPERATOR = 200
"""Characters that are kept of who asks."""


_OF_THE_WHOLE = (Verb.MAINTENANCE_ON, Verb.MAINTENANCE_OFF, Verb.NETWORK_MAINTENANCE_ON, Verb.NETWORK_MAINTENANCE_OFF)

_TOGETHER = (*_OF_THE_WHOLE, *validation.OF_A_PART, Verb.PUSH, Verb.WITHDRAW, Verb.ACCEPT_ARBITER)
"""What only a quorum can decide, since it must outlive this coordinator."""


_VERBS = frozenset(verb.value for verb in Verb)


@dataclass(eq=False, repr=False)
class Requests:
    """The operators' requests at one node."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _condition: Condition
    _election: Election
    _own_groups: OwnGroups
    _membership: Membership
    _leadership: Leadership
    _support: Support
    _leaving: Leaving
    _override: Override
    _fences: FenceRequests
    _answers: Answers
    _handovers: Handovers
    _maintenance: Maintenance
    _parts: PartMaintenance
    _pushing: Pushing
    _arbiter_change: ArbiterChange

    def __post_init__(self) -> None:
        self._led = NEVER
        """When there was a coordinator last."""
        self._fault = ""
        """What to answer to the request of this step in place of carrying it out, which was tried and went wrong."""

    def begins(self, event: Event) -> str:
        """The request that this event brings, in words; "" if it brings none, or one that is known."""
        match event:
            case OperatorAsked(_request, verb, node, group, operator):
                return f"`{' '.join(filter(None, (verb.value, group, node)))}` of {operator or 'an operator'}"
            case PacketReceived(_link, Packet(sender, life, _to, _to_life, Forward() as asked)):
                if self._known(Requester(sender, life, asked.request), asked):
                    return ""
                words = " ".join(filter(None, (asked.verb, asked.group, asked.node)))
                return f"`{words}` of {asked.operator or 'an operator'}, from {sender}"
        return ""

    def refuse_with(self, fault: str) -> None:
        """Requests get this answer, and are not carried out; "" ends that."""
        self._fault = fault

    def _known(self, requester: Requester, forward: Forward) -> bool:
        """It is answered, or this reign carries it out. A fence that another reign of ours began is never repeated."""
        answer, coordinator = self._answers.given(requester), self._leadership.coordinator
        if answer is None or coordinator is None:
            return False
        done = isinstance(answer, ForwardReply) or _may_have_fenced(self._me.name, forward)
        return done or answer == coordinator.epoch

    def asked(self, now: float, event: OperatorAsked) -> None:
        self._answers.expect(event.request, now + PATIENCE)
        wrong = self._fault or validation.fault(
            self._me.spec, event.verb, event.node, event.group, event.config, event.nodes, event.groups
        )
        if wrong:
            self._answers.reply(event.request, False, wrong)
            return
        if event.verb is Verb.LEAVE:
            self._leaving.begin()
            self._answers.reply(event.request, True, f"{self._me.name} stops its groups and leaves")
            return
        if event.verb is Verb.OVERRIDE:
            self._answers.reply(event.request, *self._override.asked(now, event))
            return
        forward = Forward(
            event.request,
            event.verb.value,
            event.node,
            event.group,
            event.operator[:OPERATOR],
            event.config,
            self._election.epoch,
            event.groups,
            event.force,
            int(PATIENCE),
        )
        self._answers.open[event.request].to_forward(forward)
        if self._leadership.coordinator is not None or (
            self._election.following and not self._says_for_itself(now, event)
        ):
            self._pass_on(now, event.request)
        elif event.verb is Verb.CONFIRM_FENCED and (
            self._me.spec.two_node or event.node in self._membership.doubled(now)
        ):
            self._fences.acknowledge_alone(event)
        elif not self._between(now):
            self._answers.reply(event.request, False, self._undecided())

    def _between(self, now: float) -> bool:
        """There was a coordinator just now, and the next one is chosen in a moment: a request waits for it."""
        return now < self._led + self._me.spec.timing.deadtime

    def _undecided(self) -> str:
        return f"{self._me.name} has no quorum and follows no coordinator: nothing can be decided now"

    def _pass_on(self, now: float, request: int) -> None:
        """To the coordinator that there is now. One that was lost with the request may have been lost by it: the next
        one does not get it."""
        open_ = self._answers.open[request]
        assert open_.forward is not None
        if open_.by and not self._goes_on(open_):
            text = (
                f"{open_.by} got the request, but is no longer coordinator:"
                " `hamgr status` shows whether it was done; if not, run the command again"
            )
            self._answers.reply(request, False, text)
            return
        following = self._election.following
        life = self._me.incarnation if following == self._me.name else self._membership.peers[following].incarnation
        known = (open_.by, open_.epoch) == (self._me.name, self._election.epoch)
        open_.passed_to(following, life, self._election.epoch)
        if self._leadership.coordinator is None:
            self._outbox.send(following, open_.forward)
        elif not known:
            self._serve(now, self._leadership.coordinator, self._me.name, open_.forward)

    def _goes_on(self, open_: OpenRequest) -> bool:
        """The request may be put to the coordinator of this epoch: it has it already, or the one that had it lives on
        and the request does the same when it is carried out twice."""
        if open_.epoch == self._election.epoch:
            return True
        peer = self._membership.peers.get(open_.by)
        lives = peer is None or (peer.heard and peer.incarnation == open_.life)
        return lives and open_.forward is not None and not _may_have_fenced(open_.by, open_.forward)

    def _says_for_itself(self, now: float, event: OperatorAsked) -> bool:
        """Whom this node takes in is no matter of a coordinator by an operator's word, which writes nothing down."""
        strange = event.verb is Verb.CONFIRM_FENCED and event.node in self._membership.doubled(now)
        return strange and is_overriding(self._election.epoch)

    def forwarded(self, now: float, sender: str, forward: Forward) -> None:
        if self._leadership.coordinator is not None:
            self._serve(now, self._leadership.coordinator, sender, forward)
        elif sender == self._election.following and forward.node == self._me.name:
            self._obey(now, sender, forward)

    def _obey(self, now: float, sender: str, forward: Forward) -> None:
        """The coordinator passes on what concerns this node itself."""
        if self._fault:
            self._outbox.send(sender, ForwardReply(forward.request, False, self._fault))
        elif forward.verb in (Verb.STANDBY.value, Verb.ONLINE.value):
            self._condition.set_standby(forward.verb == Verb.STANDBY.value)
        elif forward.verb == Verb.CLEANUP.value:
            self._clean(now, forward.group)
            self._outbox.send(
                sender, ForwardReply(forward.request, True, f"{forward.group} may run on {self._me.name} again")
            )

    def _clean(self, now: float, group: str) -> None:
        for name in self._own_groups.groups:
            if group in ("", name):
                self._own_groups.cleanup(now, name)

    def replied(self, sender: str, request: int, done: bool, text: str) -> None:
        """The coordinator answers; or a node answers the coordinator, which had passed a request on."""
        open_ = self._answers.open.get(request)
        if open_ is not None and open_.by == sender:
            self._answers.reply(request, done, text)
        elif not done:
            self._handovers.refused(sender, request, text)

    # -- at the coordinator -------------------------------------------------------------------------------------

    def _serve(self, now: float, coordinator: Coordinator, origin: str, forward: Forward) -> None:
        life = self._me.incarnation if origin == self._me.name else self._membership.peers[origin].incarnation
        requester = Requester(origin, life, forward.request)
        if self._known(requester, forward):
            answer = self._answers.given(requester)
            if isinstance(answer, ForwardReply) and origin != self._me.name:
                self._outbox.send(origin, answer)
            return
        self._answers.carried_out(requester, coordinator.epoch)
        self._agenda.decide_anew()
        if refusal := self._refusal(coordinator, forward):
            self._answers.answer(requester, False, refusal)
        else:
            self._carry_out(now, coordinator, requester, forward)

    def _refusal(self, coordinator: Coordinator, forward: Forward) -> str:
        if forward.verb not in _VERBS:
            return f"{self._me.name} runs another version of hamgr, and does not know {forward.verb!r}"
        verb = Verb(forward.verb)
        wrong = self._fault or validation.fault(
            self._me.spec, verb, forward.node, forward.group, forward.config, (), forward.groups
        )
        if not wrong and coordinator.alone and verb in _TOGETHER:
            return "that needs a quorum; an override is not enough"
        return wrong

    def _carry_out(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        match Verb(forward.verb):
            case Verb.STANDBY | Verb.ONLINE:
                self._handovers.serve_standby(now, coordinator, requester, forward)
            case Verb.TAKEOVER:
                self._handovers.serve_takeover(now, coordinator, requester, forward)
            case Verb.RELEASE:
                self._answers.answer(requester, *self._handovers.release(coordinator, forward.group))
            case Verb.FENCE:
                self._fences.serve_fence(now, coordinator, requester, forward)
            case Verb.CONFIRM_FENCED:
                self._fences.serve_acknowledgement(coordinator, requester, forward)
            case Verb.CONFIRM:
                self._fences.serve_confirm(now, coordinator, requester, forward)
            case Verb.CLEANUP:
                self._serve_cleanup(now, coordinator, requester, forward)
            case Verb.REBALANCE:
                self._serve_rebalance(coordinator, requester, forward)
            case verb if verb in validation.OF_A_PART:
                self._parts.serve(now, coordinator, requester, forward)
            case verb if verb in _OF_THE_WHOLE:
                self._maintenance.serve(now, coordinator, requester, forward)
            case Verb.PUSH:
                self._pushing.serve(now, coordinator, requester, forward)
            case Verb.WITHDRAW:
                self._pushing.serve_withdrawal(coordinator, requester, forward, now)
            case Verb.ACCEPT_ARBITER:
                self._arbiter_change.serve(now, coordinator, requester, forward)
            case Verb.LEAVE | Verb.OVERRIDE:
                self._answers.answer(requester, False, "run this command on the node itself")

    def _serve_rebalance(self, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        if not self._support.authoritative():
            self._answers.answer(requester, False, "without a quorum nothing is moved")
            return
        done, text = coordinator.rebalancing.move(forward.groups, forward.group, forward.node)
        self._answers.answer(requester, done, text)

    def _serve_cleanup(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        targets = [forward.node] if forward.node else list(coordinator.members)
        for target in targets:
            failed = coordinator.failures.forget(forward.group, target)
            if target == self._me.name:
                self._clean(now, forward.group)
            elif target in coordinator.members:
                self._outbox.send(
                    target, Forward(forward.request, forward.verb, target, forward.group, forward.operator)
                )
            elif not failed:
                self._answers.answer(requester, False, f"{target} is not online now")
                return
        what = forward.group or "all groups"
        kept = [
            name
            for name, member in coordinator.members.items()
            if name not in targets and any(r.barred for r in member.groups.values() if forward.group in ("", r.group))
        ]
        more = f"; it stays away from {', '.join(kept)}: hamgr cleanup {forward.group} --node {kept[0]}" if kept else ""
        self._answers.answer(requester, True, f"failures of {what} on {', '.join(targets)} are forgotten{more}")

    def pulse(self, now: float) -> None:
        """Once a keepalive: repeat what is on its way, and give up what took too long."""
        self._maintenance.pulse(now)
        self._parts.pulse(now)
        self._handovers.pulse(now)
        if self._leadership.coordinator is not None or self._election.following:
            self._led = now
        for request, open_ in list(self._answers.open.items()):
            if now >= open_.until or not self._election.initialised:
                text = f"no answer from {open_.by or 'a coordinator'} in time; look at `hamgr status`"
                self._answers.reply(request, False, text)
            elif self._election.following and open_.forward is not None:
                self._pass_on(now, request)
            elif not open_.by and not self._between(now):
                self._answers.reply(request, False, self._undecided())
        self._arbiter_change.pulse(now)
        self._pushing.pulse()


def _may_have_fenced(coordinator: str, forward: Forward) -> bool:
    """This coordinator may have begun a fencing for the request. None fences itself."""
    return forward.verb == Verb.FENCE.value and forward.node != coordinator
