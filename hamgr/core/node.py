"""One node of the cluster as a state machine: `step(now, event)` takes one event and returns effects.

The node composes the parts and carries messages between them; each part decides one thing. Hosts are the daemon and
the simulator. The order of the effects is part of the interface: see `hamgr.core.effects`.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Collection, Mapping

from hamgr.core.cluster import ClusterSpec
from hamgr.core.cluster_state import ClusterState, Standing
from hamgr.core.durable import Durable
from hamgr.core.effects import (
    Effect,
    Fault,
    FeedWatchdog,
    FenceRecord,
    InitialisedRecord,
    Kind,
    Reply,
    SelfFence,
    Send,
    StateRecord,
    TrialRecord,
    VoteRecord,
    WakeAt,
)
from hamgr.core.events import (
    ArbiterAnswered,
    ArbiterLost,
    ConfigStaged,
    Event,
    FailbackClosed,
    FenceFinished,
    GroupUnready,
    GuardChanged,
    HealthChanged,
    LinkChanged,
    OperatorAsked,
    PacketReceived,
    Paused,
    Persisted,
    PersistFailed,
    ResourceReported,
    ResourceUnasked,
    ShutOut,
    Tick,
)
from hamgr.core.fence_runs import FenceRuns
from hamgr.core.heartbeats import Heartbeats
from hamgr.core.leaving import Leaving
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers
from hamgr.core.local.batching import Rounds
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import (
    Farewell,
    FarewellAck,
    Forward,
    ForwardReply,
    Heartbeat,
    LearnReply,
    LearnRequest,
    Order,
    Packet,
    Report,
    Resync,
    RetransmitRequest,
    ViewUpdate,
    VoteReply,
    VoteRequest,
)
from hamgr.core.peers.delivery import Delivery
from hamgr.core.peers.membership import Membership, Peer
from hamgr.core.peers.mesh import Mesh
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.forecast import without_reserve
from hamgr.core.replication import Replication
from hamgr.core.requests.arbiter_change import ArbiterChange
from hamgr.core.requests.handovers import Handovers
from hamgr.core.requests.maintenance import Maintenance
from hamgr.core.requests.moves import Moves
from hamgr.core.requests.override import Override
from hamgr.core.requests.pushing import Pushing
from hamgr.core.requests.routing import Requests
from hamgr.core.status import Balance, Status
from hamgr.core.status_report import status_of
from hamgr.core.undo import Memory
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.doubles import Doubles
from hamgr.core.votes.election import UNKNOWN_VOTE, Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.learning import Learning
from hamgr.core.votes.leases import Leases
from hamgr.core.votes.quorum import FOREVER
from hamgr.core.votes.support import Support
from hamgr.core.votes.voters import Voters
from hamgr.core.votes.voting import Voting

MAX_ROUNDS = 16
"""How often one step may go round its own consequences before that counts as a fault of this program."""

REPORT_REFRESH = 5
"""A member repeats its report every so many keepalives, whether or not it changed."""


class Node:
    """The decisions of one node. Every time is of this node's monotonic clock, in seconds."""

    def __init__(
        self,
        spec: ClusterSpec,
        name: str,
        incarnation: int,
        durable: Durable,
        now: float,
        config: str = "",
        machine: int = 0,
        begun: Collection[str] | None = None,
    ) -> None:
        """config: the digest of the configuration that `spec` comes from; "" when it is no file. machine: a fingerprint
        of the hardware; 0 when it is not known. begun: the groups that hamgr may have started here since the boot;
        None: any."""
        assert incarnation > 0, "an incarnation is never 0"
        self.me = me = ThisNode(spec, name, incarnation, config, machine, now)
        self.agenda = agenda = Agenda()
        links = {peer: spec.links_between(name, peer) for peer in spec.names if peer != name}
        self.membership = membership = Membership(
            name, incarnation, links, spec.timing, machine, lambda peer: self.doubles.record(peer)
        )
        self.mesh = mesh = Mesh(name, spec.names, spec.timing)
        self.delivery = delivery = Delivery(spec.timing.keepalive)
        self.outbox = outbox = Outbox(membership.peers, delivery, now)
        self.disk = disk = Disk(me, outbox, agenda, _trusted(spec, durable.state))
        self.condition = condition = Condition(me, outbox, agenda, disk, durable.standby)
        self.election = election = Election(me, *_voted(durable), durable.initialised, disk.state)
        self.own_groups = own_groups = OwnGroups(name, spec.groups, begun)
        own_groups.hands_off = disk.state.maintenance
        self.leadership = leadership = Leadership(outbox, agenda, election, own_groups)
        self.staged = staged = StagedConfigs(me, agenda, disk, own_groups, durable)
        self.catchup = catchup = CatchUp(me, outbox, disk, election, membership, leadership, staged)
        self.arbitration = arbitration = Arbitration(
            me, outbox, agenda, disk, condition, election, own_groups, leadership, staged, catchup, membership
        )
        self.support = support = Support(
            me, outbox, disk, election, leadership, membership, arbitration, catchup, staged
        )
        self.doubles = doubles = Doubles(me, outbox, agenda, disk, membership, leadership, durable.state)
        self.leaving = leaving = Leaving(
            me, outbox, agenda, disk, election, own_groups, membership, leadership, support
        )
        self.leases = leases = Leases(
            me, outbox, disk, election, own_groups, membership, leadership, arbitration, support, leaving
        )
        self.heartbeats = Heartbeats(
            me, outbox, agenda, disk, election, own_groups, membership, mesh, delivery, leadership, staged, arbitration,
            doubles, leaving, leases,
        )  # fmt: skip
        self.voting = voting = Voting(
            me, outbox, agenda, disk, election, own_groups, membership, mesh, leadership, catchup, arbitration, support,
            doubles, leaving, leases,
        )  # fmt: skip
        self.learning = Learning(me, outbox, agenda, disk, election, membership, catchup, arbitration)
        self.replication = replication = Replication(me, outbox, disk, catchup, leases)
        self.answers = answers = Answers(me, outbox, membership)
        self.fence_runs = fence_runs = FenceRuns(
            me, outbox, agenda, disk, election, membership, leadership, answers, replication
        )
        self.override = override = Override(
            me, outbox, disk, election, membership, leadership, catchup, arbitration, support, doubles, leaving,
            leases, voting, fence_runs,
        )  # fmt: skip
        self.moves = moves = Moves(me, agenda, election, leadership, answers)
        self.handovers = handovers = Handovers(me, outbox, condition, leadership, answers, moves)
        self.maintenance = maintenance = Maintenance(
            me, outbox, agenda, disk, election, membership, leadership, answers
        )
        self.arbiter_change = arbiter_change = ArbiterChange(
            me, outbox, agenda, leadership, arbitration, support, answers
        )
        self.pushing = pushing = Pushing(
            me, outbox, agenda, disk, membership, leadership, staged, support, leaving, answers, maintenance
        )
        self.voters = Voters(me, outbox, agenda, membership, arbitration, support, pushing)
        self.requests = Requests(
            me, outbox, agenda, condition, election, own_groups, membership, leadership, support, doubles, leaving,
            override, fence_runs, answers, handovers, maintenance, pushing, arbiter_change,
        )  # fmt: skip
        self.failback_closed: frozenset[str] = frozenset()
        self.condemned = ""
        """Why nothing is done or said any more; "" while this life goes on."""
        self._resigned_for: set[str] = set()
        """Groups that can't be stopped here, for which we let another node be coordinator."""
        self._next_beat = now
        self._beats = 0
        self._reports = Rounds(len(spec.groups))
        self._decisions = Rounds(len(spec.groups))
        self._wake = float("-inf")
        self._fed_until = FOREVER
        self._started = False
        self._unfinished = durable.fences

    # -- the one entry ------------------------------------------------------------------------------------------

    def step(self, now: float, event: Event) -> list[Effect]:
        """Take one event at time `now`; the effects are to be performed in their order.

        A request of an operator that leads to an exception is refused, and everything is as it was before. Any other
        exception comes out: the state that the node is in was held to be impossible.
        """
        request = self.requests.begins(event)
        if not request or self.condemned:
            return self._step(now, event)
        before = Memory(self)
        try:
            return self._step(now, event)
        except Exception as error:
            before.restore()
            fault = Fault(request, error)
            self.requests.fault = (
                f"it led to a fault of hamgr, and nothing of it was done; please report it, with the log of {self.name}"
            )
        effects = self._step(now, event)
        self.requests.fault = ""
        return [fault, *effects]

    def _step(self, now: float, event: Event) -> list[Effect]:
        if self.condemned and isinstance(event, OperatorAsked):
            return [Reply(event.request, False, f"{self.name} fences itself: {self.condemned}")]
        if self.condemned or (now < self._wake and isinstance(event, PacketReceived) and self._is_copy(now, event)):
            return []
        self.outbox.begin(now)
        if not self._started:
            self._begin(now)
        match event:
            case Tick():
                pass
            case PacketReceived(link, packet):
                self._packet(now, link, packet)
            case ArbiterAnswered(answer, where):
                self.arbitration.answered(now, answer, where)
            case ArbiterLost(reason):
                self.arbitration.lost(now, reason)
            case FenceFinished():
                self.fence_runs.finished(now, event)
            case ResourceReported(group, state, detail, at):
                self.own_groups.epoch_at = at - now if at else self.own_groups.epoch_at
                self.own_groups.reported(now, group, state, detail, self.outbox.prompt)
            case ResourceUnasked(group, reason):
                self.own_groups.unasked(now, self.leases.until, group, reason, self.outbox.prompt)
            case OperatorAsked():
                self.requests.asked(now, event)
            case Paused(duration):
                self._paused(now, duration)
            case LinkChanged(link, up, reason):
                kind, what = (Kind.LINK_UP, "works") if up else (Kind.LINK_DOWN, "is down")
                self.outbox.tell(kind, f"own link {link} {what}: {reason}", self.name, link=link)
                self.heartbeats.changes(now, self.membership.link_changed(link, up, reason))
            case HealthChanged(score, detail, hindrance):
                self.condition.health_changed(score, detail, hindrance)
            case GroupUnready(group, reason, soon):
                self.own_groups.unready(group, reason, soon)
            case GuardChanged(reason):
                self.leases.guard_changed(reason)
                self.agenda.report_soon()
            case ShutOut(reason):
                self._condemn(reason)
                return self.outbox.effects()
            case ConfigStaged():
                self.staged.staged(event)
            case FailbackClosed(groups):
                self.failback_closed = groups
                self.agenda.decide_anew()
            case Persisted(serial):
                self.delivery.persisted(serial)
                self._written(now, serial)
            case PersistFailed(serial, reason):
                self._unwritten(now, serial, reason)
        self._settle(now, event)
        self._ask_again(now)
        self.disk.note_barriers()
        self.delivery.end_of_step(self.outbox.ordered)
        return self.outbox.effects()

    def _begin(self, now: float) -> None:
        self._started = True
        self.outbox.tell(Kind.STARTED, f"{self.name} starts in epoch {self.election.epoch}", self.name)
        for fence in self._unfinished:
            self.outbox.tell(
                Kind.WARNING,
                f"the fencing of {fence.node} that began before the restart (epoch {fence.epoch}) has no known result;"
                f" {fence.node} counts as not fenced",
                fence.node,
            )
        self.own_groups.new_epoch(self.outbox.prompt)

    # -- packets ------------------------------------------------------------------------------------------------

    def _is_copy(self, now: float, event: PacketReceived) -> bool:
        """With four links, three of four heartbeats are: nothing is decided anew for them."""
        packet = event.packet
        if not isinstance(packet.body, Heartbeat) or packet.to != self.name:
            return False
        return self.membership.is_copy(now, event.link, packet.sender, packet.incarnation, packet.body)

    def _packet(self, now: float, link: str, packet: Packet) -> None:
        peer = self.membership.peers.get(packet.sender)
        if peer is None or packet.to != self.name:
            return
        body = packet.body
        if isinstance(body, Heartbeat):
            self.heartbeats.heard(now, link, peer, packet.incarnation, body)
            if packet.number and packet.to_incarnation == self.incarnation and packet.incarnation == peer.incarnation:
                self.delivery.heard_of(now, peer.name, peer.incarnation, packet.number)
            return
        if packet.to_incarnation != self.incarnation or packet.incarnation != peer.incarnation or not peer.heard:
            return
        if packet.number and not self.delivery.take(now, peer.name, peer.incarnation, packet.number, body):
            return
        match body:
            case RetransmitRequest(missing):
                self._send_again(peer, missing)
            case Resync(upto):
                self.delivery.resync(peer.name, peer.incarnation, upto)
            case VoteRequest(epoch):
                self.voting.requested(now, peer, epoch)
            case VoteReply():
                self.voting.replied(now, peer, body)
            case ViewUpdate(state):
                self._view_update(peer, state)
            case Order():
                self._order(now, peer.name, body)
            case Report():
                self._report(peer.name, peer.incarnation, body)
            case Farewell(untold):
                self.leaving.farewell_of(now, peer, untold)
            case FarewellAck():
                self.leaving.acknowledged(peer.name)
            case LearnRequest():
                if self.election.initialised:
                    self.outbox.send(peer.name, LearnReply(self.election.epoch, self.stored))
            case LearnReply():
                self.doubles.told(body.state)
                self.learning.told(now, peer.name, body)
            case Forward():
                self.requests.forwarded(now, peer.name, body)
            case ForwardReply(request, done, text):
                self.requests.replied(peer.name, request, done, text)
            case _:
                return

    def _send_again(self, peer: Peer, missing: tuple[int, ...]) -> None:
        again = self.delivery.again(peer.name, peer.incarnation, missing)
        for number, body in again.messages:
            self.outbox.at_once(Send(peer.name, peer.incarnation, body, number))
        if again.resync:
            self.outbox.at_once(Send(peer.name, peer.incarnation, Resync(again.resync)))

    def _ask_again(self, now: float) -> None:
        for name, life in self._lives().items():
            if missing := self.delivery.due(now, name, life):
                self.outbox.at_once(Send(name, life, RetransmitRequest(missing)))

    def _lives(self) -> dict[str, int]:
        """The peers that are heard, with their lives."""
        return {peer.name: peer.incarnation for peer in self.membership.peers.values() if peer.heard}

    # -- records ------------------------------------------------------------------------------------------------

    def _written(self, now: float, serial: int) -> None:
        match self.disk.written(now, serial):
            case TrialRecord():
                if self.disk.tried(now):
                    self.condition.write()  # it may have changed meanwhile
            case VoteRecord(epoch, candidate):
                claim = self.election.claim
                if claim is not None and claim.epoch == epoch and candidate == self.name:
                    claim.own = True
            case StateRecord():
                self.own_groups.leave_alone(self.disk.state.maintenance, self.outbox.prompt)
                self.agenda.beat_soon()
            case InitialisedRecord():
                self.learning.written(now, serial)

    def _unwritten(self, now: float, serial: int, reason: str) -> None:
        """The disk fails: this node neither votes nor leads."""
        for dropped in self.disk.failed(now, serial, reason):
            self.delivery.unwritten(dropped.serial)
            if isinstance(dropped.record, FenceRecord):
                self.fence_runs.unwritten(now, dropped.record, reason)
            self.learning.unwritten(dropped.serial)
            for answer in dropped.answers:
                self.answers.unwritten(answer, reason)
        self.election.claim = None
        if self.coordinator is not None:
            self.leadership.lose(now)

    # -- the view, orders and reports ---------------------------------------------------------------------------

    def _view_update(self, peer: Peer, state: ClusterState) -> None:
        if peer.name == self.election.following and state.stamp.epoch == self.election.epoch:
            self.disk.store(state)
            # It may have come before we were a member for the coordinator, and nothing was made of it.
            self.agenda.report_soon()

    def _order(self, now: float, sender: str, order: Order) -> None:
        if sender != self.election.following or order.epoch != self.election.epoch:
            return
        if order.number > self.leadership.last_order[1]:
            self.leadership.last_order = (order.epoch, order.number)
            self.own_groups.may_start = self.leases.may_start(now)
            self.own_groups.order(now, order.run, order.keep, self.outbox.prompt)
        self.agenda.report_soon()

    def _report(self, sender: str, incarnation: int, report: Report) -> None:
        if self.coordinator is not None and self.coordinator.report(sender, incarnation, report):
            self.agenda.decide_anew()

    def may_mend(self, now: float, group: str) -> bool:
        """Whether what is missing of a running group may be put back at `now` without a new order: it runs here by one,
        the lease holds, and nobody works on the cluster."""
        return not self.condemned and self.leases.may_start(now) and self.own_groups.may_mend(group)

    def _own_report(self) -> Report:
        unfit = self.leases.unfit or ("it is leaving" if self.leaving.began else "")
        return Report(
            self.election.epoch,
            self.leadership.last_order[1],
            self.own_groups.probed,
            self.own_groups.reports(),
            self.condition.standby,
            unfit,
            self.condition.health,
        )

    def _must_report(self, now: float) -> bool:
        return (self.own_groups.changed or self.agenda.reports) and self._reports.may_begin(now)

    def _send_report(self) -> None:
        self._reports.begun(self.outbox.now)
        self.agenda.reports = False
        self.own_groups.changed = False
        if self.coordinator is not None:
            self._report(self.name, self.incarnation, self._own_report())
        elif self.election.following:
            self.outbox.send(self.election.following, self._own_report())

    def _paused(self, now: float, duration: float) -> None:
        self.outbox.tell(Kind.PAUSED, f"{self.name} did not run for {duration * 1000:.0f} ms", self.name)
        self.membership.paused(duration, now)
        self.mesh.paused(duration)
        # The votes of before are too old to be counted: their voters may have started anew meanwhile.
        self.election.claim = None
        self.agenda.beat_soon()

    # -- the end of each step -----------------------------------------------------------------------------------

    def _settle(self, now: float, event: Event) -> None:
        self.heartbeats.changes(now, self.membership.expire(now))
        if self.arbitration.connected and now - self.arbitration.answered_at >= self.spec.timing.deadtime:
            self.arbitration.lost(now, f"no answer for {self.spec.timing.deadtime:g} s")
        beat_due = now >= self._next_beat
        if beat_due:
            self._decisions.make_way(now)
            self._pulse(now)
        self.learning.settle(now)
        self.pushing.follow(now)
        if self.mesh.update(now, self.membership, self.support.electorate.count):
            self.agenda.decide_anew()
        for _round in range(MAX_ROUNDS):
            self.override.settle(now)
            self.leases.renew(now)
            self.own_groups.may_start = self.leases.may_start(now)
            self.own_groups.expire(now, self.outbox.prompt)
            self.leases.without_quorum(now)
            self.voting.elect(now)
            if self._must_report(now):
                self._send_report()
            if not self._coordinate(now):
                break
        else:
            raise AssertionError(f"step({event!r}) did not settle in {MAX_ROUNDS} rounds")
        self.staged.note()
        self.arbitration.confirm(now, self.support.stored_by_nodes)
        if self.leaving.began:
            self.condemned = self.leaving.go_on(now, self.heartbeats.send)
        self._feed(now, beat_due)
        self._stop_failures(now)
        if self.spec.two_node and self.own_groups.load != self.heartbeats.said_load:
            self.agenda.beat_soon()
        if (self.agenda.beats or beat_due) and not self.condemned:
            self.heartbeats.send(now)
        self.fence_runs.write_results()
        self._wake_up(now, event)

    def _pulse(self, now: float) -> None:
        """Once a keepalive: repeat what was not answered yet."""
        keepalive = self.spec.timing.keepalive
        while self._next_beat <= now:
            self._next_beat += keepalive
            if self._next_beat <= now - keepalive:
                self._next_beat = now + keepalive
        self._beats += 1
        if self._beats % REPORT_REFRESH == 0:
            self.agenda.report_soon()
        self.learning.ask(now)
        if self.election.claim is not None:
            self.voting.ask(now)
        self.leaving.repeat()
        coordinator = self.coordinator
        if coordinator is not None:
            for peer in self.membership.peers.values():
                beat = peer.heartbeat
                behind = beat is not None and beat.stored < coordinator.draft.published.stamp
                if peer.name in coordinator.members and behind and not coordinator.alone:
                    self.outbox.send(peer.name, ViewUpdate(coordinator.draft.published))
            self._send_orders(coordinator.orders.to_repeat())
            coordinator.alarms.waits(coordinator.orders.waits)
            self.agenda.decide_anew()
        self.disk.try_again(now)
        self.override.note_known()
        self.doubles.pulse(now)
        self.requests.pulse(now)
        self.arbiter_change.pulse(now)
        self.pushing.pulse()
        self.catchup.pulse(now)

    def _feed(self, now: float, beat_due: bool) -> None:
        """Once a keepalive, when the time gets shorter (before anything is started), when groups are given up, and when
        nothing here is to be ended anymore (before others learn that a maintenance is on our disk)."""
        until = self.leases.guarded_until(now)
        if until is None:
            return
        can_wait = until >= self._fed_until and now < self.leases.until
        if can_wait and not beat_due and until != FOREVER:
            return
        if until != self._fed_until or beat_due:
            self._fed_until = until
            self.leases.fed()
            self.outbox.at_once(FeedWatchdog(until))

    def _send_orders(self, orders: Mapping[str, Order]) -> None:
        for node, order in orders.items():
            if node == self.name:
                self._order(self.outbox.now, self.name, order)
            else:
                self.outbox.send(node, order)

    def _coordinate(self, now: float) -> bool:
        """Let the coordinator decide, if we are it and something changed; True if that changed something again."""
        coordinator = self.coordinator
        if coordinator is None:
            return False
        due = now >= self._decisions.due or any(now >= due for due in coordinator.fence_plans.deadlines())
        if not self.agenda.decides and not due:
            return False
        may_decide = self._decisions.may_begin(now)
        self.agenda.decides = False
        self.replication.renew(coordinator)
        if coordinator.members[self.name].report is None:
            self.agenda.report_soon()
            return self._must_report(now)
        if not self.support.authority() or now >= self.leases.until:
            return self.agenda.decides or self._must_report(now)
        self.handovers.settle()
        if not coordinator.alone:
            self._decide_together(now, coordinator)
        if self.coordinator is not coordinator:
            return True
        coordinator.victims.choose(now, self.own_groups.load)
        self.fence_runs.run(now, coordinator)
        coordinator.allocation.close_failback(self.failback_closed)
        if may_decide:
            self._decisions.begun(now)
            self._send_orders(coordinator.orders.decide(now))
            self.moves.settle(coordinator)
            self.agenda.decides = self.agenda.decides or coordinator.approvals.unsaid
        return self.agenda.decides or self._must_report(now)

    def _decide_together(self, now: float, coordinator: Coordinator) -> None:
        """What only a quorum decides."""
        coordinator.draft.settle(self.support.stored_by_quorum)
        self.arbiter_change.settle(coordinator)
        self.maintenance.settle(now)
        if self.coordinator is not coordinator:
            return
        self.pushing.settle(now, coordinator)
        self.voters.settle(now, coordinator)
        if not coordinator.draft.state.maintenance:
            self._give_way(now, coordinator)

    def _give_way(self, now: float, coordinator: Coordinator) -> None:
        """See who goes on if not all hear each other. Those who do better without us get a coordinator of their own."""
        count = self.support.electorate.count
        better = coordinator.view.choose_connected(now, self.mesh, count, self.support.enough, self.own_groups.load)
        if not better:
            return
        self.mesh.yielded = better
        names = ", ".join(name for name in self.spec.names if name in better)
        text = f"{self.name} gives up to be coordinator: {names} all hear each other, and it does not hear them all"
        self.outbox.tell(Kind.NODE_OUTSIDE, text, self.name)
        self.leadership.lose(now)
        self.election.give_up(now + self.spec.timing.deadtime)

    def _stop_failures(self, now: float) -> None:
        """A stop that failed: the coordinator has us fenced, if that helps. If we are it ourselves, another one must be
        that; if nobody takes our place, we go on. Without a quorum we end it ourselves: nothing else runs here."""
        failed = self.own_groups.stop_failed
        if failed and self.leases.quorum_lost:
            names = ", ".join(failed)
            self._condemn(f"{names} can't be stopped, and no other node is there to fence {self.name}")
        coordinator = self.coordinator
        costs = (
            set(coordinator.stuck.costs(self.name))
            if coordinator is not None and self.support.authoritative()
            else set()
        )
        if costs - self._resigned_for:
            names = ", ".join(sorted(costs))
            text = f"{self.name} gives up to be coordinator: it can't stop {names}, and others must have it fenced"
            self.outbox.tell(Kind.WARNING, text, self.name)
            self._resigned_for |= costs
            self.leadership.lose(now)
            self.election.give_up(now + self.spec.timing.deadtime)
        self._resigned_for &= set(failed)

    def _condemn(self, reason: str) -> None:
        """Nothing is done or said any more: what runs here is ended by the guard, and the others take over."""
        self.outbox.tell(Kind.SELF_FENCE, f"{self.name} fences itself: {reason}", self.name)
        self.outbox.at_once(SelfFence(reason))
        self.condemned = reason

    def _wake_up(self, now: float, event: Event) -> None:
        if self.condemned:
            return
        wake = self._next_beat
        wake = min(wake, self.membership.due)
        for deadline in self.own_groups.deadlines():
            wake = min(wake, deadline)
        wake = min(wake, self.mesh.due, self.voting.due, self._reports.due)
        for deadline in self.delivery.deadlines(self._lives()):
            wake = min(wake, deadline)
        if now < self.leases.until:
            wake = min(wake, self.leases.until)
        if self.coordinator is not None:
            wake = min(wake, self._decisions.due)
            for deadline in self.coordinator.deadlines():
                if deadline > now:
                    wake = min(wake, deadline)
        # What became due while nothing asked for it is no sign that we did not run.
        wake = max(wake, now)
        if wake != self._wake or isinstance(event, Tick):
            self._wake = wake
            self.outbox.at_once(WakeAt(wake))

    # -- what hosts, and the status, look at --------------------------------------------------------------------

    @property
    def spec(self) -> ClusterSpec:
        return self.me.spec

    @property
    def name(self) -> str:
        return self.me.name

    @property
    def incarnation(self) -> int:
        return self.me.incarnation

    @property
    def config(self) -> str:
        return self.me.config

    @property
    def coordinator(self) -> Coordinator | None:
        return self.leadership.coordinator

    @property
    def stored(self) -> ClusterState:
        """The cluster state on this node's disk."""
        return self.disk.state

    @property
    def role(self) -> str:
        if self.leaving.began:
            return "leaving"
        return self.leadership.role if self.election.initialised else "learning"

    def status(self, now: float) -> Status:
        """What this node knows now; the coordinator knows most."""
        return status_of(self, now)

    def without_reserve(self) -> dict[str, str]:
        """The groups that no other node could run if their own died now, with the reason, as the coordinator knows."""
        if self.coordinator is None or not self.support.authoritative() or self.coordinator.draft.state.maintenance:
            return {}
        return without_reserve(self.coordinator)

    def balance(self, scope: Collection[str]) -> Balance | None:
        """How the groups could be moved, or these; None if this node is not the coordinator."""
        if self.coordinator is None:
            return None
        found = self.coordinator.rebalancing
        hindrance = found.hindrance() if self.support.authoritative() else "there is no quorum"
        return Balance(found.moves(scope), tuple(found.fixed(scope)), hindrance)


def _voted(durable: Durable) -> tuple[int, str]:
    """The last epoch that this node knows of, and its vote there. Who only followed the coordinator of an epoch
    votes in it no more: after a change of the voters, others than those of then would elect another one."""
    followed = durable.state.stamp.epoch
    return (followed, UNKNOWN_VOTE) if followed > durable.epoch else (durable.epoch, durable.voted_for)


def _trusted(spec: ClusterSpec, state: ClusterState) -> ClusterState:
    """What of a stored state still counts in a new life.

    In a two_node cluster two quorums need not meet: while we were away the other may have come back without our
    knowing, so nobody counts as fenced or gone by an old record.
    """
    if not spec.two_node:
        return state
    roster = tuple(dataclasses.replace(entry, standing=Standing.UNKNOWN) for entry in state.roster)
    return dataclasses.replace(state, roster=roster)


__all__ = ["Durable", "Node"]
