"""Which nodes a coordinator wants fenced: the dead, those that are cut off, and those that can't stop a group."""

from __future__ import annotations

import random
from dataclasses import dataclass

from hamgr.core.cluster import GroupState
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.membership import Liveness, Membership, Peer
from hamgr.core.reign.draft import Draft
from hamgr.core.reign.evidence import Evidence
from hamgr.core.reign.fence_plans import FencePlans, delay_before
from hamgr.core.reign.members import MemberRecord
from hamgr.core.reign.stuck import Stuck
from hamgr.core.reign.view import View


@dataclass(eq=False, repr=False)
class Victims:
    _me: ThisNode
    _membership: Membership
    _draft: Draft
    _view: View
    _plans: FencePlans
    _evidence: Evidence
    _stuck: Stuck

    def choose(self, now: float, load: int) -> None:
        """Make a plan for each, and drop those that are not needed any more. load: what this node runs, by priority."""
        self._stuck.look(now)
        if self._draft.state.maintenance:
            self._plans.forget_automatic()
            return
        for peer in self._membership.peers.values():
            if (member := self._view.members.get(peer.name)) is not None:
                self._judge_member(now, peer, member)
            elif not peer.heard and peer.name not in self._view.connected.held and not self._evidence.standing(peer):
                self._judge_lost(now, peer, self._delay(peer, load))

    def _judge_member(self, now: float, peer: Peer, member: MemberRecord) -> None:
        plan = self._plans.plans.get(peer.name)
        if failed := self._stuck.costs(peer.name):
            reason = f"{peer.name} can't stop {', '.join(failed)}"
            self._plans.want(now, peer.name, peer.incarnation, reason).is_for(failed)
        elif outside := self._outside(member, peer.name):
            self._plans.want(now, peer.name, peer.incarnation, outside)
        elif plan is not None and not plan.by_operator:
            self._plans.forget(peer.name)

    def _judge_lost(self, now: float, peer: Peer, delay: float) -> None:
        if peer.liveness is Liveness.DEAD:
            self._plans.want(now, peer.name, peer.incarnation, f"{peer.name} is dead: no link hears it", delay)
        elif now >= self._me.started_at + self._me.spec.timing.initdead:
            reason = f"{peer.name} was never heard since {self._me.name} started"
            incarnation = peer.incarnation or self._draft.roster[peer.name].incarnation
            self._plans.want(now, peer.name, incarnation, reason, delay)

    def _outside(self, member: MemberRecord, node: str) -> str:
        """Why a member must be fenced though it is heard: it is outside the connected set, and was in it or runs
        something."""
        why = self._view.connected.outside.get(node, "")
        runs = any(
            group.state not in (GroupState.STOPPED, GroupState.UNKNOWN) and member.may_run(group.group)
            for group in member.groups.values()
        )
        if why and (runs or self._view.connected.was_in(node, member.incarnation)):
            return f"{why}, and the others go on without {node}"
        return ""

    def _delay(self, peer: Peer, load: int) -> float:
        # Chance, yet the same events make the same run: each life of a node draws other numbers.
        chance = random.Random(f"{self._me.incarnation} {self._draft.state.stamp.epoch}").random()
        between = delay_before(self._me.spec, self._me.name, load, peer.name, peer.load, chance)
        return between + self._me.spec.node(peer.name).level_delay(0)
