"""The status of a node in words and figures, from what the node knows."""

from __future__ import annotations

import dataclasses
from dataclasses import dataclass

from hamgr.core.cluster import GroupSpec, GroupState, QuorumLoss
from hamgr.core.cluster_state import ClusterState, Failure, Standing
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.membership import Liveness, Membership, Peer
from hamgr.core.placing.hindrance import Candidate, hindrance, in_maintenance, refusals, resting
from hamgr.core.placing.placement import candidates_of
from hamgr.core.reign.reasons import why
from hamgr.core.requests.override import Override
from hamgr.core.requests.part_maintenance import waits_of_ends
from hamgr.core.requests.pushing import Pushing
from hamgr.core.status import ArbiterStatus, FenceStatus, GroupStatus, LinkStatus, NodeStatus, Status, runs_another
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.doubles import Doubles
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.leases import Leases
from hamgr.core.votes.support import Support
from hamgr.core.votes.voting import Voting

_LIVENESS = {
    Liveness.UNSEEN: "unseen",
    Liveness.ALIVE: "online",
    Liveness.SUSPECT: "suspect",
    Liveness.DEAD: "dead",
    Liveness.LEFT: "left",
}
_STANDING = {Standing.FENCED: "fenced", Standing.LEFT: "left", Standing.ACKNOWLEDGED: "acknowledged"}

_TELLING = (
    GroupState.STARTED,
    GroupState.STARTING,
    GroupState.STOPPING,
    GroupState.STOP_FAILED,
    GroupState.FAILED,
    GroupState.UNKNOWN,
    GroupState.STOPPED,
)
"""Of several nodes' states of a group, the earliest here says most."""


@dataclass(eq=False, repr=False)
class StatusReport:
    _me: ThisNode
    _disk: Disk
    _condition: Condition
    _election: Election
    _own_groups: OwnGroups
    _membership: Membership
    _leadership: Leadership
    _catchup: CatchUp
    _arbitration: Arbitration
    _support: Support
    _doubles: Doubles
    _leases: Leases
    _voting: Voting
    _override: Override
    _pushing: Pushing

    def role(self) -> str:
        if self._condition.leaving:
            return "leaving"
        return self._leadership.role.value if self._election.initialised else "learning"

    def status(self, now: float) -> Status:
        return dataclasses.replace(self.overview(now), groups=self._groups())

    def overview(self, now: float) -> Status:
        spec = self._me.spec
        answered = self._arbitration.answered_at
        return Status(
            cluster=spec.name,
            node=self._me.name,
            incarnation=self._me.incarnation,
            role=self.role(),
            epoch=self._election.epoch,
            coordinator=self._election.following,
            quorate=self._leases.quorate(now),
            votes=self._support.votes(),
            majority=self._support.electorate.majority,
            all_votes=self._support.electorate.votes,
            lease_left=self._leases.until - now,
            standby=self._condition.standby,
            arbiter=ArbiterStatus(
                configured=spec.arbiter,
                connected=self._arbitration.connected,
                answered_ago=now - answered if answered > float("-inf") else None,
                voter=self._arbitration.answer is not None and self._arbitration.answer.voter,
                detail=self._arbitration.detail,
                votes=self._support.electorate.arbiter,
                why=self._arbitration.why(self._election.epoch) if self._leadership.coordinator is not None else "",
                address=self._arbitration.where,
                store=self._arbitration.said.store if self._arbitration.said is not None else "",
                accepted=self._disk.state.arbiter,
            ),
            nodes=tuple(
                dataclasses.replace(
                    self._node(name, now),
                    votes=self._support.electorate.of(name),
                    maintenance=self._disk.state.part_of(name) is not None,
                )
                for name in spec.names
            ),
            groups=(),
            fences=self._fences(),
            waits=tuple(self._waits(now)),
            warnings=(*self._doubles.warnings(now), *self._warnings()),
            maintenance=self._disk.state.maintenance or self._me.only_watches,
            network_maintenance=self._disk.state.network and self._leases.spared,
            maintenances=tuple(part.name for part in self._disk.state.parts),
            override=self._overridden(),
            electorate=str(self._support.electorate),
            pushing=self._disk.state.pushing or self._disk.state.proposed.version > 0,
        )

    def _node(self, name: str, now: float) -> NodeStatus:
        coordinator = self._leadership.coordinator
        if name == self._me.name:
            unfit = self._disk.failure or ("it is leaving" if self._condition.leaving else "")
            return NodeStatus(
                name,
                "self",
                self._me.incarnation,
                self._condition.standby,
                unfit=unfit,
                health=self._condition.health,
                config=self._me.config,
            )
        peer = self._membership.peers[name]
        state = _LIVENESS[peer.liveness]
        standby, unfit, health = False, "", None
        if coordinator is not None:
            if not peer.heard:
                state = _STANDING.get(coordinator.draft.roster[name].standing, state)
            member = coordinator.members.get(name)
            if member is None and peer.heard:
                state = "joining"
            elif member is not None and member.report is not None:
                standby, health = member.report.standby, member.report.health
                unfit = member.report.unfit or coordinator.view.connected.outside.get(name, "")
        elif not peer.heard:
            state = self._recorded(peer) or state
        links = tuple(
            LinkStatus(
                link, peer.link_up.get(link, False), _ago(peer, link, now), self._membership.own_down.get(link, "")
            )
            for link in (self._membership.links[name] or tuple(peer.link_up))
        )
        config = peer.heartbeat.config if peer.heartbeat is not None else ""
        return NodeStatus(name, state, peer.incarnation, standby, links, unfit, health, config)

    def _recorded(self, peer: Peer) -> str:
        """How the last cluster state that we stored has a node that we don't hear."""
        for entry in self._disk.state.roster:
            if entry.node == peer.name and peer.incarnation in (0, entry.incarnation):
                return _STANDING.get(entry.standing, "")
        return ""

    def _groups(self) -> tuple[GroupStatus, ...]:
        # What the cluster has on record is the same on every node; a coordinator knows it first.
        state = (
            self._disk.state if self._leadership.coordinator is None else self._leadership.coordinator.draft.published
        )
        held, alone = dict(state.pins), state.left_alone()
        return tuple(
            dataclasses.replace(
                _with_unknown(self._group_as_known(group), state.left_with(group.name)),
                maintenance=group.name in alone,
                home=candidates_of(self._me.spec, group)[0],
                enabled=group.enabled,
                failures=self._failures(state, group.name),
                held=held.get(group.name, ""),
            )
            for group in self._me.spec.groups
        )

    def _failures(self, state: ClusterState, group: str) -> tuple[Failure, ...]:
        """On record, and here: without a quorum, or with an older hamgr as coordinator, nobody writes that down."""
        here = self._own_groups.report(group)
        own = [Failure(group, self._me.name, here.failed_at, here.failure)] if here.failure else []
        known = [one for one in state.failures if one.group == group and (one.node != self._me.name or not own)]
        return tuple(sorted([*known, *own], key=lambda one: one.node))

    def _group_as_known(self, group: GroupSpec) -> GroupStatus:
        coordinator = self._leadership.coordinator
        name = group.name
        if coordinator is None:
            return dataclasses.replace(self._group_by_heartbeats(name), why=self._known_here(group))
        states = {member: record.state(name) for member, record in coordinator.members.items()}
        owner = coordinator.view.owner(name)
        state = min(states.values(), key=_TELLING.index, default=GroupState.UNKNOWN)
        return GroupStatus(
            name,
            owner,
            states[owner] if owner else state,
            coordinator.allocation.targets.get(name, ""),
            coordinator.orders.waits.get(name, ()),
            why=why(coordinator, group),
            states={member: value.value for member, value in states.items()},
        )

    def _known_here(self, group: GroupSpec) -> tuple[str, ...]:
        """What a node that is not the coordinator can say of it: of itself, and of what the cluster wrote down."""
        if part := self._disk.state.left_alone().get(group.name):
            return (in_maintenance(part),)
        if not group.enabled:
            return ("enabled = false in the configuration",)
        found = []
        if wanted := dict(self._disk.state.pins).get(group.name):
            found.append(f"an operator wanted it on {wanted}")
        if self._disk.state.maintenance:
            found.append("maintenance: nothing is started or stopped (hamgr maintenance off)")
        refused = refusals(self._me.name, [self._own_groups.report(group.name)], self._own_groups.groups)
        own = self._disk.state.part_of(self._me.name)
        idle = in_maintenance(own) if own else resting(self._me.name, self._condition.standby, self._leases.unfit)
        here = Candidate(self._me.name, idle, refused)
        if reason := hindrance(group, self._me.name, here, {}):
            found.append(f"not {self._me.name}: {reason}")
        return tuple(found)

    def _group_by_heartbeats(self, name: str) -> GroupStatus:
        """What a node that is not coordinator knows: its own state of the group, and who says to run it."""
        own = self._own_groups.groups[name].state
        states = {self._me.name: own.value}
        if own not in (GroupState.STOPPED, GroupState.UNKNOWN):
            return GroupStatus(name, self._me.name, own, "", (), states)
        for peer in self._membership.peers.values():
            if peer.heartbeat is not None and name in peer.heartbeat.running:
                states[peer.name] = GroupState.STARTED.value
                return GroupStatus(name, peer.name, GroupState.STARTED, "", (), states)
        return GroupStatus(name, "", own, "", (), states)

    def _fences(self) -> tuple[FenceStatus, ...]:
        if self._leadership.coordinator is None:
            return ()
        return tuple(
            FenceStatus(
                plan.node,
                "failed" if plan.state.value == "retry" else plan.state.value,
                plan.level,
                plan.attempts,
                plan.reason,
                plan.detail,
            )
            for plan in self._leadership.coordinator.fence_plans.plans.values()
        )

    def _waits(self, now: float) -> list[str]:
        election = self._election
        found = [*self._pushing.waits(), *self._catchup.waits()]
        found += waits_of_ends(self._leadership.coordinator) if self._leadership.coordinator is not None else []
        if not election.initialised:
            found.append(
                "this node has a new or wiped state directory and may not vote until others with"
                f" {self._support.electorate.to_learn} votes told it the epoch;"
                " only if the whole cluster is new: hamgr init on each node, before the start"
            )
        elif not election.following:
            heard = 1 + len(self._membership.alive())
            arbiter = ""
            if self._me.spec.arbiter:
                arbiter = ", the arbiter answers" if self._arbitration.connected else ", the arbiter does not answer"
            found.append(
                f"no coordinator: {heard} of {len(self._me.spec.names)} nodes heard{arbiter};"
                f" {self._voting.needed()} votes of {self._support.electorate.votes} are needed"
            )
            lost = frozenset(peer.name for peer in self._membership.peers.values() if not peer.heard)
            if lost and not self._leases.quorate(now) and not self._override.refusal(now, lost):
                found.append(
                    f"or for a human: if {', '.join(sorted(lost))} {'is' if len(lost) == 1 else 'are'}"
                    " off, and you have checked that: hamgr quorum override"
                )
            if self._voting.needed() > self._support.electorate.majority:
                (peer,) = self._membership.peers
                found.append(f"in a push both nodes decide; if {peer} is off: hamgr fence ack {peer}")
        elif self._leadership.coordinator is not None and not self._support.authoritative():
            found.append("too few votes to decide anything until the election is over")
        elif self._leadership.coordinator is None:
            found += [f"{election.following} is the coordinator: hamgr status there tells what groups wait for"] * (
                not self._leases.quorate(now)
            )
        return found

    def _overridden(self) -> str:
        lent = self._election.lent
        if not lent:
            return ""
        who, lost = self._election.lender, ", ".join(sorted(lent))
        return f"{self._me.name} goes on without a quorum: {who} decided in place of {lost}"

    def _warnings(self) -> list[str]:
        found = []
        if self._me.only_watches:
            found.append(f"{self._me.name} only watches another cluster manager: look at `hamgr changeover status`")
        elif self._leases.quorum_lost and (runs := [*self._own_groups.running, *self._own_groups.stop_failed]):
            found += self._without_quorum(runs)
        if self._disk.failure:
            found.append(f"the state directory can't be written: {self._disk.failure}")
        found += [*self._warnings_of_versions(), *self._warnings_of_votes()]
        if self._condition.hindrance:
            found.append(f"{self._me.name} has a lower health score, so groups avoid it: {self._condition.hindrance}")
        own_down = self._membership.own_down
        for peer in self._membership.peers.values():
            if peer.heartbeat is not None and runs_another(self._me.config, peer.heartbeat.config):
                found.append(f"{peer.name} runs another configuration file than {self._me.name} (compare them)")
        found += [f"own link {link} is down: {reason}" for link, reason in own_down.items()]
        for name in self._own_groups.untold:
            detail = self._own_groups.groups[name].detail
            found.append(
                f"nobody can tell whether {name} runs on {self._me.name}, and hamgr did not start it there: {detail}"
            )
        for peer in self._membership.peers.values():
            if peer.heard:
                links = self._membership.links[peer.name]
                down = [link for link in links if not peer.link_up.get(link) and link not in own_down]
                found += [f"link {link} to {peer.name} is down" for link in down]
        return found

    def _without_quorum(self, runs: list[str]) -> list[str]:
        freezes = self._me.spec.on_quorum_loss is QuorumLoss.FREEZE
        usual = 'stays as it is (on_quorum_loss = "freeze")' if freezes else "is being stopped"
        reset = ", until the watchdog resets the node" if self._leases.reset_ms else ""
        fates: dict[str, list[str]] = {}
        for name in runs:
            fate = f"stays as it is (maintenance){reset}" if self._own_groups.is_hands_off(name) else usual
            fates.setdefault(fate, []).append(name)
        return [f"without a quorum, {', '.join(names)} on {self._me.name} {fate}" for fate, names in fates.items()]

    def _warnings_of_versions(self) -> list[str]:
        state = self._disk.state
        old = [name for name in self._me.spec.names if name not in state.upgraded and (state.parts or state.network)]
        return [f"{name} runs an older hamgr, which does not know this kind of maintenance: upgrade it" for name in old]

    def _warnings_of_votes(self) -> list[str]:
        found = []
        if self._me.spec.arbiter and not self._arbitration.connected:
            found.append(f"the arbiter does not answer: {self._arbitration.detail}")
        elif self._me.spec.arbiter and self._arbitration.answer is None:
            found.append(f"the arbiter's vote does not count: {self._arbitration.detail}")
        elif self._me.spec.arbiter and self._arbitration.answer is not None and not self._arbitration.answer.voter:
            found.append(
                "the arbiter's record of this cluster is new or restored, so it does not vote yet:"
                " more nodes must connect to it first"
            )
        voters = self._support.electorates
        if without := sorted(self._me.spec.voters - voters.voters):
            found.append(f"{', '.join(without)}: no vote now, until it is back as a member; {voters.current}")
        if voters.coming:
            both = "" if voters.may_be_given_up else "; until that is done a quorum of both is needed"
            found.append(f"the voters are being changed from {voters.current}; to {voters.coming}{both}")
        return found


def _with_unknown(group: GroupStatus, left: list[str]) -> GroupStatus:
    """left: the nodes that have left, and may still run it."""
    if not left:
        return group
    states = dict.fromkeys(left, GroupState.UNKNOWN.value) | group.states
    return dataclasses.replace(group, state=group.state if group.owner else GroupState.UNKNOWN, states=states)


def _ago(peer: Peer, link: str, now: float) -> float | None:
    heard = peer.link_heard.get(link)
    return None if heard is None else now - heard
