"""What the coordinator of an epoch does: it keeps the view, has lost nodes fenced, and moves groups by the rule.

What it knows of nodes for the rule is in `ruling.py`; what each group gets, in `granting.py`.

It is made when a node wins an epoch and thrown away when it loses it; all that must outlive it is in the replicated
cluster state. It speaks to its own node as to any other member.
"""

from __future__ import annotations

import dataclasses
import random
from collections.abc import Callable, Collection, Iterator, Mapping

from hamgr.core.cluster import ClusterSpec, GroupState
from hamgr.core.cluster_state import ClusterState, RosterEntry, Stamp, Standing
from hamgr.core.effects import Announce, Effect, Kind
from hamgr.core.electorate import Electorates
from hamgr.core.epochs import is_overriding
from hamgr.core.messages import Order, Report
from hamgr.core.peers.connected_set import ConnectedSet, Merits
from hamgr.core.peers.identity import last_at_work
from hamgr.core.peers.membership import Liveness, Membership, Peer
from hamgr.core.peers.mesh import Mesh
from hamgr.core.placing.capacity import bundles
from hamgr.core.placing.hindrance import Candidate, refusals, resting
from hamgr.core.placing.placement import Layout, Placing, Situation
from hamgr.core.reign.alarms import Alarms
from hamgr.core.reign.approvals import Approvals
from hamgr.core.reign.evidence import Evidence
from hamgr.core.reign.failures import Failures
from hamgr.core.reign.fence_limit import FenceLimit
from hamgr.core.reign.fence_plans import FencePlans, PlanState, delay_before
from hamgr.core.reign.granting import Granting
from hamgr.core.reign.members import Grant, MemberRecord
from hamgr.core.reign.rebalancing import Rebalancing
from hamgr.core.reign.stuck import Stuck
from hamgr.core.reign.watchdogs import Watchdogs

FIRST_WORD = 2
"""Keepalives after our start within which the last life of a node has surely spoken, if it goes on beside a new one."""

JOINING = 2
"""Keepalives within which those whom a new coordinator hears follow it, if they do."""

SETTLED = frozenset({GroupState.STARTED, GroupState.STOPPED, GroupState.STOP_FAILED})


class Coordinator:
    """The state of one reign. `decide` is called whenever something changed and returns nothing: it calls `send`
    (node, message) for orders and appends announcements to `out`."""

    def __init__(
        self,
        spec: ClusterSpec,
        me: str,
        incarnation: int,
        epoch: int,
        inherited: ClusterState,
        membership: Membership,
        now: float,
        started_at: float,
    ) -> None:
        self.spec = spec
        self._me = me
        self._incarnation = incarnation
        self.epoch = epoch
        self.voters: tuple[str, ...] = ()
        """By whose votes it was elected."""
        self._membership = membership
        self.alone = is_overriding(epoch)
        """It is by an operator's word alone (`hamgr.core.requests.override`): only this node is given anything to
        start."""
        self.settled = Stamp()
        """The newest cluster state of this reign that a quorum has stored."""
        self._began = now
        self._started_at = started_at
        self.fence_plans = FencePlans(spec)
        self.fence_limit = FenceLimit(spec, inherited.shots, now)
        self.members: dict[str, MemberRecord] = {}
        self.connected = ConnectedSet(me, spec.names, spec.tie_breaker)
        self.roster = {name: RosterEntry(name) for name in spec.names}
        expected = (inherited.config.added, inherited.proposed.added)
        self.roster.update({entry.node: entry for entry in inherited.roster if entry.node in (*self.roster, *expected)})
        self._inherited = {
            one.node: life.incarnation for one in inherited.roster if (life := last_at_work(one)).incarnation
        }
        self._pins = dict(inherited.pins)
        self.approvals = Approvals(
            spec.groups,
            inherited.owners,
            self.members,
            lambda node: self.roster[node].standing if node in self.roster else None,
        )
        self.watchdogs = Watchdogs(spec, self.roster, now)
        self.failures = Failures(inherited.failures, {group.name for group in spec.groups}, self.roster)
        self.maintenance = inherited.maintenance
        self.config = inherited.config
        self.proposed = inherited.proposed
        self.pushing = inherited.pushing
        self.arbiter = inherited.arbiter
        self.next_arbiter = inherited.next_arbiter
        self.own_stored = Stamp()
        self.own_reset_ms = 0
        """What our own heartbeats say of us."""
        self.own_outdated = False
        """Our own file is older than what was committed."""
        self.electorates = Electorates() if spec.two_node else inherited.electorates
        if not spec.two_node and not self.electorates.current:
            self.electorates = Electorates(spec.electorate)
        self.state = ClusterState(Stamp(epoch, 0), me)
        self._number = 0
        self.evidence = Evidence(self, membership, me, incarnation, now)
        self.waits: dict[str, tuple[str, ...]] = {}
        self.targets: dict[str, str] = {}
        self.alarms = Alarms(me)
        self.joined: list[str] = []
        """Members that the last `update_view` took in: they have not been sent the view yet."""
        self.failback_closed: frozenset[str] = frozenset()
        self.health: dict[str, int] | None = None
        """The members' ping scores that placement goes by; None while they differ and may still change. Who joins
        counts with what it says until they are judged anew."""
        self._scores: dict[str, int] = {}
        self._scores_since = now
        scarce = any(group.needs for group in spec.groups)
        self._layout = Layout(spec, spec.in_placing_order(), bundles(spec), scarce)
        self.placing = Placing(self._layout, Situation({}, {}, {}), self.targets)
        """The last round in which groups were given their nodes."""
        self.granting = Granting(self)
        self.stuck = Stuck(self)
        self.rebalancing = Rebalancing(self)

    # -- what comes in ------------------------------------------------------------------------------------------

    def farewell(self, node: str, incarnation: int, untold: tuple[str, ...] = ()) -> None:
        self.members.pop(node, None)
        self.fence_plans.forget(node)
        self.roster[node] = RosterEntry(node, incarnation, Standing.LEFT, untold=untold)

    def fence_confirmed(self, now: float, node: str, incarnation: int) -> None:
        self.members.pop(node, None)
        plan = self.fence_plans.plans.get(node)
        self.fence_limit.note(now, node, plan.groups if plan is not None else ())
        known = self._membership.peers[node].incarnation or incarnation
        self.roster[node] = RosterEntry(node, known, Standing.FENCED)

    def acknowledged(self, node: str) -> None:
        self.members.pop(node, None)
        self.fence_plans.forget(node)
        entry = self.roster[node]
        incarnation = self._membership.peers[node].incarnation or entry.incarnation
        self.roster[node] = RosterEntry(node, incarnation, Standing.ACKNOWLEDGED)

    def expect(self, node: str) -> None:
        """A node is added that never was in the cluster: until it is heard, nothing runs there."""
        self.roster.setdefault(node, RosterEntry(node, 0, Standing.LEFT))

    def pin(self, group: str, node: str) -> None:
        self._pins[group] = node

    def unpin(self, group: str) -> None:
        self._pins.pop(group, None)

    def pinned(self, group: str) -> str:
        """Where an operator wants it to run; "" for nowhere in particular."""
        return self._pins.get(group, "")

    def report(self, node: str, incarnation: int, report: Report) -> bool:
        """A member reported; False if it is none in this life (its report says nothing then)."""
        member = self.members.get(node)
        if member is None or member.incarnation != incarnation or report.epoch != self.epoch:
            return False
        if member.report is not None and report.number < member.report.number:
            return False
        member.take(report)
        self.failures.told(node, report.groups)
        return True

    def unsure(self, now: float, node: str) -> bool:
        """Another machine speaks as this node, or may do so: we started a moment ago, and heard a life that no cluster
        state names before the one that it names."""
        peer = self._membership.peers[node]
        known = self._inherited.get(node, peer.incarnation) == peer.incarnation
        unheard = not known and now < self._started_at + FIRST_WORD * self.spec.timing.keepalive
        return unheard or self._membership.unsure(now, node)

    def record(self, node: str) -> RosterEntry:
        """Who is a member. The life that was one before this reign is the right one if it still speaks, whoever else
        was heard first."""
        entry, first = self.roster.get(node, RosterEntry(node)), self._inherited.get(node, 0)
        if entry.standing is Standing.MEMBER and first in self._membership.peers[node].others.newcomers:
            return dataclasses.replace(entry, incarnation=first)
        return entry

    # -- the view -----------------------------------------------------------------------------------------------

    def _follows(self, peer: Peer) -> bool:
        beat = peer.heartbeat
        return peer.heard and beat is not None and beat.epoch == self.epoch and beat.coordinator == self._me

    def update_view(self, now: float, out: list[Effect]) -> bool:
        """Take in who joined, drop who is lost; True if the cluster state changed and needs a new stamp."""
        self.joined.clear()
        self._admit(self._me, self._incarnation, self._membership.machine)
        for peer in self._membership.peers.values():
            member = self.members.get(peer.name)
            if member is not None and (not peer.heard or peer.incarnation != member.incarnation):
                del self.members[peer.name]
            plan = self.fence_plans.plans.get(peer.name)
            if peer.heard and plan is not None and peer.name not in self.members:
                if plan.state is PlanState.RUNNING:
                    continue
                if plan.state is PlanState.CONFIRMED or not plan.by_operator:
                    self.fence_plans.forget(peer.name)
            if self._follows(peer):
                self._admit(peer.name, peer.incarnation, peer.machine)
        self._pins = {group: node for group, node in self._pins.items() if self._may_keep_pin(group, node)}
        self._note_watchdogs()
        roster = tuple(self.roster.values())
        kept = tuple(sorted(self._pins.items()))
        new = ClusterState(
            self.state.stamp,
            self._me,
            roster,
            kept,
            self.maintenance,
            self.config,
            self.proposed,
            self.pushing,
            self.fence_limit.stamped(now),
            tuple(sorted(self.approvals.owners.items())),
            arbiter=self.arbiter,
            next_arbiter=self.next_arbiter,
            electorates=self.electorates,
            failures=self.failures.stamped(),
        )
        if new == self.state and self.state.stamp.view:
            return False
        stamp = Stamp(self.epoch, self.state.stamp.view + 1)
        for member in self.members.values():
            if member.admitted == Stamp():
                member.admitted = stamp
        self.watchdogs.stamped(stamp, self.maintenance)
        self.approvals.stamped(stamp)
        before = {entry.node for entry in self.state.roster if entry.standing is Standing.MEMBER}
        self.state = dataclasses.replace(new, stamp=stamp)
        after = [entry.node for entry in roster if entry.standing is Standing.MEMBER]
        if before != set(after) or stamp.view == 1:
            text = f"view {stamp.epoch}.{stamp.view}: {', '.join(self.members)}"
            out.append(Announce(Kind.VIEW, text, self._me, facts={"members": " ".join(self.members)}))
        return True

    def _note_watchdogs(self) -> None:
        if self.maintenance:
            self.watchdogs.take_back()
        else:
            self.watchdogs.note(self.said_of_disks())

    def said_of_disks(self) -> Iterator[tuple[str, int, Stamp]]:
        """Each member with what its heartbeats say of its watchdog, and of the state on its disk."""
        for name in self.members:
            beat = self._membership.peers[name].heartbeat if name != self._me else None
            if name == self._me:
                yield name, self.own_reset_ms, self.own_stored
            elif beat is not None:
                yield name, beat.reset_ms, beat.stored

    def _may_keep_pin(self, group: str, node: str) -> bool:
        """Not where the group failed: it would be brought back there as soon as that may be tried again."""
        peer = self._membership.peers.get(node)
        if node != self._me and (peer is None or not peer.heard):
            return False
        member = self.members.get(node)
        if member is None or member.report is None:
            return True
        failed = group in member.groups and member.groups[group].barred
        return not failed and not self.resting(node)

    def _admit(self, node: str, incarnation: int, machine: int) -> None:
        if node not in self.members:
            last = self.roster[node]
            counted = last.reset_ms if last.standing is Standing.MEMBER else 0
            entry = RosterEntry(node, incarnation, Standing.MEMBER, counted, machine)
            # A life that some view of this reign named already needs no new view.
            known = last == entry and self.state.stamp.view > 0
            self.roster[node] = entry
            self.members[node] = MemberRecord(incarnation, self.state.stamp if known else Stamp())
            self.joined.append(node)

    def choose_connected(
        self,
        now: float,
        mesh: Mesh,
        weight: Callable[[Collection[str]], int],
        enough: Callable[[Collection[str]], bool],
        load: int,
        out: list[Effect],
    ) -> frozenset[str]:
        """Who goes on when not all members hear each other. The set for whose sake we shall give up, if there is one.

        load: what this node runs, by priority.
        """

        def merits(node: str) -> Merits:
            member = self.members[node]
            runs = load if node == self._me else self._membership.peers[node].load
            return Merits(member.report.health if member.report is not None else 0, runs)

        before = set(self.connected.outside)
        lives = {node: member.incarnation for node, member in self.members.items()}
        heard = self._membership.alive() if now < self._began + JOINING * self.spec.timing.keepalive else []
        coming = frozenset(node for node in heard if node not in lives)
        self.connected.draw(now, mesh, lives, coming, weight, enough, merits)
        for node, why in self.connected.outside.items():
            if node not in before:
                inside = ", ".join(name for name in self.spec.names if name in self.connected.inside)
                out.append(Announce(Kind.NODE_OUTSIDE, f"{node} runs nothing: {why}; {inside} go on", node))
        return self.connected.better

    # -- fencing ------------------------------------------------------------------------------------------------

    def want_fences(self, now: float, load: int) -> None:
        self.stuck.look(now)
        if self.maintenance:
            self.fence_plans.forget_automatic()
            return
        for peer in self._membership.peers.values():
            member = self.members.get(peer.name)
            if member is not None:
                failed = self.stuck.costs(peer.name)
                plan = self.fence_plans.plans.get(peer.name)
                outside = self._outside(member, peer.name)
                if plan is not None and not failed and not outside and not plan.by_operator:
                    self.fence_plans.forget(peer.name)
                if failed:
                    reason = f"{peer.name} can't stop {', '.join(failed)}"
                    self.fence_plans.want(now, peer.name, peer.incarnation, reason).groups = failed
                elif outside:
                    self.fence_plans.want(now, peer.name, peer.incarnation, outside)
                continue
            if peer.heard or peer.name in self.connected.held or self.evidence.standing(peer) is not None:
                continue
            delay = self._delay(peer, load)
            if peer.liveness is Liveness.DEAD:
                self.fence_plans.want(now, peer.name, peer.incarnation, f"{peer.name} is dead: no link hears it", delay)
            elif now >= self._started_at + self.spec.timing.initdead:
                reason = f"{peer.name} was never heard since {self._me} started"
                incarnation = peer.incarnation or self.roster[peer.name].incarnation
                self.fence_plans.want(now, peer.name, incarnation, reason, delay)

    def _outside(self, member: MemberRecord, node: str) -> str:
        """Why a member must be fenced though it is heard: it is outside the connected set, and was in it or runs
        something."""
        why = self.connected.outside.get(node, "")
        runs = any(
            group.state not in (GroupState.STOPPED, GroupState.UNKNOWN) and member.may_run(group.group)
            for group in member.groups.values()
        )
        if why and (runs or self.connected.was_in(node, member.incarnation)):
            return f"{why}, and the others go on without {node}"
        return ""

    def _delay(self, peer: Peer, load: int) -> float:
        # Chance, yet the same events make the same run: each life of a node draws other numbers.
        chance = random.Random(f"{self._incarnation} {self.epoch}").random()
        between = delay_before(self.spec, self._me, load, peer.name, peer.load, chance)
        return between + self.spec.node(peer.name).level_delay(0)

    # -- orders -------------------------------------------------------------------------------------------------

    def decide(
        self,
        now: float,
        stored_by_quorum: Callable[[Stamp], bool],
        send: Callable[[str, Order], None],
        out: list[Effect],
    ) -> None:
        """Place every group and give the orders that the rule allows now."""
        self.evidence.now = now
        silent = [node for node, member in self.members.items() if member.report is None or not member.report.probed]
        if silent:
            # Whoever has not reported may be running anything: nothing is started, and nothing is taken from anybody.
            for group in self.spec.groups:
                self.waits[group.name] = tuple(
                    f"waits for {node} to report the state of {group.name}" for node in silent
                )
            return
        self._judge_health(now)
        self.rebalancing.settle()
        self.placing = self.placing_with(self.situation(), self.targets, self.rebalancing.under_way)
        if self.maintenance:
            self._leave_alone(send)
            return
        self.alarms.split_brain(self.spec.groups, self.members, out)
        grants = {node: Grant(set(member.run), set(member.keep)) for node, member in self.members.items()}
        for group in self.placing.turns():
            self.granting.decide(group, grants, stored_by_quorum, out)
        self.waits.update(self.stuck.waits())
        for node, grant in grants.items():
            member = self.members[node]
            same = grant.run == member.run and grant.keep == member.keep
            if member.number and same and not member.renew:
                continue
            self._number += 1
            member.renew = False
            # What may only go on there until now may be started from now on, though it has stopped meanwhile.
            for group_name in (grant.run - member.run) | (grant.keep - member.run - member.keep):
                self.evidence.let_run[(node, member.incarnation, group_name)] = self._number
            member.number = self._number
            member.run = frozenset(grant.run)
            member.keep = frozenset(grant.keep)
            send(node, self._order(member))

    def _leave_alone(self, send: Callable[[str, Order], None]) -> None:
        """Maintenance: whoever has something keeps it, and nobody is given anything."""
        for group in self.spec.groups:
            self.placing.settle(group.name, self.owner(group.name))
            running = self.targets[group.name] != ""
            self.waits[group.name] = () if running else ("waits for the end of the maintenance: hamgr maintenance off",)
        for node, member in self.members.items():
            if not member.number:
                self._number += 1
                member.number = self._number
                member.keep = frozenset(group.name for group in self.spec.groups if not member.stopped(group.name))
                for name in member.keep:
                    self.evidence.let_run[(node, member.incarnation, name)] = self._number
                send(node, self._order(member))

    def _judge_health(self, now: float) -> None:
        """A difference in health counts when no member's score has changed for a while: when all lose the same gateway,
        one notices first, and nothing must move for that. No difference counts at once."""
        scores = {node: member.report.health for node, member in self.members.items() if member.report is not None}
        if scores != self._scores:
            self._scores = scores
            self._scores_since = now
        if len(set(scores.values())) == 1 or now >= self._scores_since + self.spec.health_delay:
            self.health = scores

    @property
    def health_settles(self) -> bool:
        """The members' scores are not yet those that placement goes by."""
        return self.health != self._scores

    def outdated(self, node: str) -> bool:
        """It missed the configuration that the cluster runs, or is about to start anew with it."""
        beat = self._membership.peers[node].heartbeat if node != self._me else None
        return self.own_outdated if node == self._me else beat is not None and beat.missed(self.config)

    def placing_with(self, situation: Situation, targets: dict[str, str], moving: dict[str, str]) -> Placing:
        """A round of placement that begins."""
        return Placing(self._layout, situation, targets, moving)

    def situation(self) -> Situation:
        """What decides where groups run, as it is now."""
        held = {name for member in self.members.values() for name in member.groups if member.has(name)}
        candidates = {}
        for node, member in self.members.items():
            refused = refusals(node, member.groups.values(), held, self.connected.waiting.get(node, ""))
            score = self._scores.get(node, 0)
            health = score if self.health is None else self.health.get(node, score)
            doubtful = frozenset(report.group for report in member.groups.values() if report.doubtful)
            idle = self.resting(node) or self._passed_over(node)
            candidates[node] = Candidate(node, idle, refused, health, doubtful)
        owners = {group.name: owner for group in self.spec.groups if (owner := self.granting.has(group.name))}
        return Situation(candidates, owners, self._pins, self.health is not None, self.failback_closed)

    def resting(self, node: str) -> str:
        """Why a member runs no groups until somebody changes that; "" if it may."""
        report = self.members[node].report
        if report is None:
            return f"{node} has not reported yet"
        return resting(node, report.standby, report.unfit) or self.connected.outside.get(node, "")

    def _passed_over(self, node: str) -> str:
        """Why a member that may run groups is given none for now."""
        if self.outdated(node):
            return f"{node} does not run configuration {self.config.version} yet"
        if self.alone and node != self._me:
            return f"{self._me} goes on without a quorum, and starts groups on itself alone"
        return ""

    def _order(self, member: MemberRecord) -> Order:
        run, keep = tuple(sorted(member.run)), tuple(sorted(member.keep))
        return Order(self.epoch, self.state.stamp.view, member.number, run, keep)

    def resend(self, node: str, send: Callable[[str, Order], None]) -> None:
        """Once a keepalive: repeat the order to a member whose report does not show yet that it was taken up."""
        member = self.members[node]
        if not member.number:
            return
        report = member.report
        if report is not None and report.number >= member.number and not self.maintenance:
            # It had the order and yet it does not run the group: its lease ran out in between.
            member.renew = any(member.stopped(group) for group in member.run | member.keep)
        open_ = any(state not in SETTLED for state in (member.state(group.name) for group in self.spec.groups))
        if report is None or report.number < member.number or open_:
            send(node, self._order(member))

    def deadlines(self) -> Iterator[float]:
        yield from self.fence_plans.deadlines()
        for peer in self._membership.peers.values():
            if peer.heard:
                continue
            safe = self.watchdogs.safe_at(peer)
            if safe is not None:
                yield safe
            if peer.liveness is Liveness.UNSEEN:
                yield self._started_at + self.spec.timing.initdead

    def owner(self, group: str) -> str:
        """The member that has the group, in any state but stopped; "" for none."""
        for node, member in self.members.items():
            if member.report is not None and member.state(group) is GroupState.STARTED:
                return node
        for node, member in self.members.items():
            if member.report is not None and member.state(group) not in (GroupState.STOPPED, GroupState.UNKNOWN):
                return node
        return ""

    def standing(self, node: str) -> Standing:
        return self.roster[node].standing

    def inherit_farewells(self, farewells: Mapping[str, tuple[int, tuple[str, ...]]]) -> None:
        """Farewells that we heard as a follower: the last coordinator may not have recorded them anymore."""
        for node, (incarnation, untold) in farewells.items():
            if self.roster[node].incarnation in (incarnation, 0):
                self.roster[node] = dataclasses.replace(
                    self.roster[node], incarnation=incarnation, standing=Standing.LEFT, untold=untold
                )
