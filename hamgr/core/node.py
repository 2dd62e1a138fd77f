"""One node of the cluster as a state machine: `step(now, event)` takes one event and returns effects.

The node composes the parts and carries messages between them; each part decides one thing. Hosts are the daemon and
the simulator. The order of the effects is part of the interface: see `hamgr.core.effects`.

This is the only file that sees every part. It stays one, since the order in which a step asks them is one idea.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Collection

from hamgr.core.cluster import ClusterSpec
from hamgr.core.cluster_state import ClusterState, RosterEntry, Standing
from hamgr.core.coordinating import Coordinating
from hamgr.core.durable import UNKNOWN_VOTE, Durable
from hamgr.core.effects import (
    Effect,
    Fault,
    FenceRecord,
    InitialisedRecord,
    Kind,
    Reply,
    SelfFence,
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
    GroupHealthChanged,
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
from hamgr.core.following import Following
from hamgr.core.heartbeats import Heartbeats
from hamgr.core.leaving import Leaving
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import (
    Body,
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
from hamgr.core.requests.fences import FenceRequests
from hamgr.core.requests.handovers import Handovers
from hamgr.core.requests.maintenance import Maintenance
from hamgr.core.requests.moves import Moves
from hamgr.core.requests.override import Override
from hamgr.core.requests.part_maintenance import PartMaintenance
from hamgr.core.requests.pushing import Pushing
from hamgr.core.requests.routing import Requests
from hamgr.core.requests.switching import Switching
from hamgr.core.status import Balance, Status
from hamgr.core.status_report import StatusReport
from hamgr.core.undo import Memory
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.doubles import Doubles
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.learning import Learning
from hamgr.core.votes.leases import Leases
from hamgr.core.votes.quorum import FOREVER
from hamgr.core.votes.support import Support
from hamgr.core.votes.voters import Voters
from hamgr.core.votes.voting import Voting

MAX_ROUNDS = 16
"""How often one step may go round its own consequences before that counts as a fault of this program."""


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
        only_watches: bool = False,
    ) -> None:
        """config: the digest of the configuration that `spec` comes from; "" when it is no file. machine: a fingerprint
        of the hardware; 0 when it is not known. begun: the groups that hamgr may have started here since the boot;
        None: any."""
        assert incarnation > 0, "an incarnation is never 0"
        self.me = me = ThisNode(spec, name, incarnation, config, machine, now, only_watches)
        self.agenda = agenda = Agenda()
        links = {peer: spec.links_between(name, peer) for peer in spec.names if peer != name}
        self.membership = membership = Membership(name, incarnation, links, spec.timing, machine, self._record_of)
        self.mesh = mesh = Mesh(name, spec.names, spec.timing)
        self.delivery = delivery = Delivery(spec.timing.keepalive)
        self.outbox = outbox = Outbox(membership.peers, delivery, now)
        self.disk = disk = Disk(me, outbox, agenda, _trusted(spec, durable.state))
        self.condition = condition = Condition(me, outbox, agenda, disk, durable.standby)
        self.election = election = Election(me, *_voted(durable), durable.initialised, disk.state)
        self.own_groups = own_groups = OwnGroups(name, outbox, spec.groups, begun)
        self._follow_maintenance()

        # Who leads.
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
        self.leases = leases = Leases(
            me, outbox, disk, election, own_groups, membership, leadership, arbitration, support, condition
        )
        self.voting = voting = Voting(
            me, outbox, agenda, disk, election, membership, mesh, leadership, catchup, arbitration, support, doubles,
            condition, leases,
        )  # fmt: skip
        self.learning = Learning(me, outbox, agenda, disk, election, membership, leadership, catchup, arbitration)

        # What it says to the others.
        self.heartbeats = heartbeats = Heartbeats(
            me, outbox, agenda, disk, election, own_groups, membership, mesh, delivery, leadership, staged, arbitration,
            doubles, condition, leases,
        )  # fmt: skip
        self.leaving = leaving = Leaving(
            me, outbox, agenda, disk, election, own_groups, membership, leadership, support, condition, heartbeats
        )
        self.following = Following(me, outbox, agenda, disk, condition, election, own_groups, leadership, leases)
        replication = Replication(me, outbox, disk, membership, catchup, leases, condition)
        self.answers = answers = Answers(me, outbox, membership)
        self.fence_runs = fence_runs = FenceRuns(
            me, outbox, agenda, disk, election, membership, leadership, answers, replication
        )

        # What operators ask for.
        self.override = override = Override(
            me, outbox, disk, election, membership, leadership, catchup, arbitration, support, doubles, condition,
            leases, voting, fence_runs,
        )  # fmt: skip
        moves = Moves(me, agenda, election, leadership, answers)
        handovers = Handovers(me, outbox, condition, leadership, answers, moves)
        fences = FenceRequests(me, outbox, membership, leadership, support, doubles, fence_runs, answers)
        maintenance = Maintenance(me, outbox, agenda, election, leadership, arbitration, answers)
        parts = PartMaintenance(me, outbox, agenda, leadership, support, answers, maintenance)
        arbiter_change = ArbiterChange(me, outbox, agenda, leadership, arbitration, support, answers)
        pushing = Pushing(me, outbox, agenda, disk, membership, leadership, staged, support, answers, maintenance)
        self.switching = Switching(me, outbox, disk, membership, leadership, staged, condition, leaving)
        self.requests = Requests(
            me, outbox, agenda, condition, election, own_groups, membership, leadership, support, leaving, override,
            fences, answers, handovers, maintenance, parts, pushing, arbiter_change,
        )  # fmt: skip

        # What it decides as coordinator, and what it tells.
        voters = Voters(me, outbox, agenda, membership, arbitration, support, pushing.removes)
        self.coordinating = Coordinating(
            me, outbox, agenda, own_groups, mesh, leadership, support, leases, self.following, replication,
            fence_runs, handovers, moves, arbiter_change, maintenance, parts, pushing, voters,
        )  # fmt: skip
        self._report = StatusReport(
            me, disk, condition, election, own_groups, membership, leadership, catchup, arbitration, support, doubles,
            leases, voting, override, pushing,
        )  # fmt: skip

        self.condemned = ""
        """Why nothing is done or said any more; "" while this life goes on."""
        self._next_beat = now
        self._wake = float("-inf")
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
            self.requests.refuse_with(
                "the request caused an internal error in hamgr and changed nothing; please report it,"
                f" with the log of {self.name}"
            )
        effects = self._step(now, event)
        self.requests.refuse_with("")
        return [fault, *effects]

    def _step(self, now: float, event: Event) -> list[Effect]:
        if self.condemned and isinstance(event, OperatorAsked):
            return [Reply(event.request, False, f"{self.name} fences itself: {self.condemned}")]
        if self.condemned or (now < self._wake and isinstance(event, PacketReceived) and self._is_copy(now, event)):
            return []
        self.outbox.begin(now)
        if not self._started:
            self._begin(now)
        self._take(now, event)
        if self.condemned:
            return self.outbox.effects()
        self._settle(now, event)
        self.outbox.ask_again()
        self.disk.note_barriers()
        self.delivery.end_of_step(self.outbox.ordered)
        return self.outbox.effects()

    def _take(self, now: float, event: Event) -> None:
        """Hand the event to its part."""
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
                if at:
                    self.own_groups.set_time_of_day(now, at)
                self.own_groups.reported(now, group, state, detail)
            case ResourceUnasked(group, reason):
                self.own_groups.unasked(now, self.leases.until, group, reason)
            case OperatorAsked():
                self.requests.asked(now, event)
            case Paused(duration):
                self._paused(now, duration)
            case LinkChanged(link, up, reason):
                self.heartbeats.own_link_changed(now, link, up, reason)
            case HealthChanged(score, detail, hindrance):
                self.condition.health_changed(score, detail, hindrance)
            case GroupHealthChanged(group, penalty, detail):
                self.condition.group_health_changed(group, penalty, detail)
            case GroupUnready(group, reason, soon):
                self.own_groups.unready(group, reason, soon)
            case GuardChanged(reason):
                self.leases.guard_changed(reason)
                self.agenda.report_soon()
            case ShutOut(reason):
                self._condemn(reason)
            case ConfigStaged():
                self.staged.staged(event)
            case FailbackClosed(groups):
                self.coordinating.close_failback(groups)
            case Persisted(serial):
                self.delivery.persisted(serial)
                self._written(now, serial)
            case PersistFailed(serial, reason):
                self._unwritten(now, serial, reason)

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
        self.own_groups.new_epoch()

    def _record_of(self, peer: str) -> RosterEntry:
        """For the membership, which is built before the part that knows."""
        return self.doubles.record(peer)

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
        self._message(now, peer, body)

    def _message(self, now: float, peer: Peer, body: Body) -> None:
        """Hand a control message to its part."""
        match body:
            case RetransmitRequest(missing):
                self.outbox.send_again(peer, missing)
            case Resync(upto):
                self.delivery.resync(peer.name, peer.incarnation, upto)
            case VoteRequest(epoch):
                self.voting.requested(now, peer, epoch)
            case VoteReply():
                self.voting.replied(now, peer, body)
            case ViewUpdate(state):
                self.following.view_update(peer, state)
            case Order():
                self.following.obey(now, peer.name, body)
            case Report():
                self.following.hand_in(peer.name, peer.incarnation, body)
            case Farewell(untold):
                self.leaving.farewell_of(now, peer, untold)
            case FarewellAck():
                self.leaving.acknowledged(peer.name)
            case LearnRequest():
                self.learning.asked_by(peer.name)
            case LearnReply():
                self.doubles.told(body.state)
                self.learning.told(now, peer.name, body)
            case Forward():
                self.requests.forwarded(now, peer.name, body)
            case ForwardReply(request, done, text):
                self.requests.replied(peer.name, request, done, text)

    # -- records ------------------------------------------------------------------------------------------------

    def _written(self, now: float, serial: int) -> None:
        match self.disk.written(now, serial):
            case TrialRecord():
                if self.disk.tried(now):
                    self.condition.write()  # it may have changed meanwhile
            case VoteRecord(epoch, candidate):
                self.election.vote_stored(epoch, candidate)
            case StateRecord():
                self._follow_maintenance()
                self.agenda.beat_soon()
            case InitialisedRecord():
                self.learning.written(now, serial)

    def _follow_maintenance(self) -> None:
        state = self.disk.state
        whole = state.maintenance or self.me.only_watches
        self.own_groups.leave_alone(whole, state.left_alone(), state.part_of(self.name) is not None)

    def _unwritten(self, now: float, serial: int, reason: str) -> None:
        """The disk fails: this node neither votes nor leads."""
        for dropped in self.disk.failed(now, serial, reason):
            self.delivery.unwritten(dropped.serial)
            if isinstance(dropped.record, FenceRecord):
                self.fence_runs.unwritten(now, dropped.record, reason)
            self.learning.unwritten(dropped.serial)
            for answer in dropped.answers:
                self.answers.unwritten(answer, reason)
        self.election.drop_claim()
        if self.coordinator is not None:
            self.leadership.lose(now)

    def _paused(self, now: float, duration: float) -> None:
        self.outbox.tell(Kind.PAUSED, f"{self.name} did not run for {duration * 1000:.0f} ms", self.name)
        self.membership.paused(duration, now)
        self.mesh.paused(duration)
        # The votes of before are too old to be counted: their voters may have started anew meanwhile.
        self.election.drop_claim()
        self.agenda.beat_soon()

    # -- the end of each step -----------------------------------------------------------------------------------

    def _settle(self, now: float, event: Event) -> None:
        self.heartbeats.changes(now, self.membership.expire(now))
        self.arbitration.expire(now)
        beat_due = now >= self._next_beat
        if beat_due:
            self._pulse(now)
        self.learning.settle(now)
        self.switching.follow(now)
        if self.mesh.update(now, self.membership, self.support.electorate.count):
            self.agenda.decide_anew()
        for _round in range(MAX_ROUNDS):
            self.override.settle(now)
            self.leases.renew(now)
            self.own_groups.allow_starts(self.leases.may_start(now))
            self.own_groups.expire(now)
            self.leases.without_quorum(now)
            self.voting.elect(now)
            if self.following.must_report(now):
                self.following.send_report()
            if not self.coordinating.decide(now):
                break
        else:
            raise AssertionError(f"step({event!r}) did not settle in {MAX_ROUNDS} rounds")
        self._finish(now, beat_due)
        self._wake_up(now, event)

    def _finish(self, now: float, beat_due: bool) -> None:
        """All is decided: tell the arbiter, the guard and the peers."""
        self.staged.note()
        self.arbitration.confirm(now, self.support.stored_by_nodes)
        if self.condition.leaving:
            self.condemned = self.leaving.go_on(now)
        self.leases.feed_guard(now, beat_due)
        if failed := self.leases.overdue():
            self._condemn(f"{', '.join(failed)} can't be stopped, and no other node is there to fence {self.name}")
        self.coordinating.resign_if_stuck(now)
        if beat_due:
            self.agenda.beat_soon()
        if not self.condemned:
            self.heartbeats.send_if_wanted(now)
        self.fence_runs.write_results()

    def _pulse(self, now: float) -> None:
        """Once a keepalive: repeat what was not answered yet."""
        keepalive = self.spec.timing.keepalive
        while self._next_beat <= now:
            self._next_beat += keepalive
            if self._next_beat <= now - keepalive:
                self._next_beat = now + keepalive
        self.following.pulse()
        self.learning.ask(now)
        if self.election.claim is not None:
            self.voting.ask(now)
        self.leaving.repeat()
        self.coordinating.pulse(now)
        self.disk.try_again(now)
        self.override.note_known()
        self.doubles.pulse(now)
        self.requests.pulse(now)
        self.catchup.pulse(now)

    def _condemn(self, reason: str) -> None:
        """Nothing is done or said any more: what runs here is ended by the guard, and the others take over."""
        self.outbox.tell(Kind.SELF_FENCE, f"{self.name} fences itself: {reason}", self.name)
        self.outbox.at_once(SelfFence(reason))
        self.condemned = reason

    def _wake_up(self, now: float, event: Event) -> None:
        if self.condemned:
            return
        wake = min(
            self._next_beat,
            self.membership.due,
            self.mesh.due,
            self.voting.due,
            self.following.due,
            self.leases.until if now < self.leases.until else FOREVER,
            *self.own_groups.deadlines(before=self._next_beat),
            *self.outbox.deadlines(),
            *self.coordinating.deadlines(now),
        )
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
        return self._report.role()

    def may_mend(self, now: float, group: str) -> bool:
        """Whether what is missing of a running group may be put back at `now` without a new order: it runs here by one,
        the lease holds, and nobody works on the cluster."""
        return not self.condemned and self.leases.may_start(now) and self.own_groups.may_mend(group)

    def is_reserve(self, group: str) -> bool:
        """Whether the group shall stay stopped here, and another node says that it runs it."""
        if self.condemned or self.condition.leaving or not self.own_groups.released(group):
            return False
        beats = (self.membership.peers[name].heartbeat for name in self.membership.alive())
        return any(beat is not None and group in beat.running for beat in beats)

    def status(self, now: float) -> Status:
        """What this node knows now; the coordinator knows most."""
        return self._report.status(now)

    def overview(self, now: float) -> Status:
        """The status without its groups, which are nearly all of its cost."""
        return self._report.overview(now)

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
