"""When an operator decides in place of voters that are lost: one node goes on without a quorum, by his word alone.

He says which nodes are off, by name: all that are not heard. Their votes, and that of an arbiter that does not answer,
are lent to this node's candidature, in epochs that nobody else ever stands in (`hamgr.core.epochs`). So no epoch has
two coordinators, whatever comes back in whatever partition. What protects the groups is the takeover rule alone:

- The named nodes count as confirmed off (`operator-said-so`), until one is heard.
- This life of the node must be known as a member to a quorum (`Heartbeat.settled`). So whoever is elected elsewhere, by
  the voters that are lost now, knows of it, and starts nothing before it is fenced or heard.
- A node with a watchdog can't: others count on its lease, which no quorum ends now.
- Nothing is started on other nodes, and they hold no lease by it; no cluster state is written, so there is nothing that
  could contradict what a quorum decides elsewhere meanwhile.

It ends with the first quorum that could be elected without it, and with this life.
"""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster_state import Standing
from hamgr.core.effects import Kind
from hamgr.core.electorate import ARBITER
from hamgr.core.epochs import is_overriding
from hamgr.core.events import OperatorAsked
from hamgr.core.fence_runs import FenceRuns
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.membership import Membership
from hamgr.core.votes.arbitration import Arbitration
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.doubles import Doubles
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.leases import Leases
from hamgr.core.votes.support import Support
from hamgr.core.votes.voting import Voting


@dataclass(eq=False, repr=False)
class Override:
    """The decisions of operators in place of a quorum, at one node."""

    _me: ThisNode
    _outbox: Outbox
    _disk: Disk
    _election: Election
    _membership: Membership
    _leadership: Leadership
    _catchup: CatchUp
    _arbitration: Arbitration
    _support: Support
    _doubles: Doubles
    _condition: Condition
    _leases: Leases
    _voting: Voting
    _fence_runs: FenceRuns

    def __post_init__(self) -> None:
        self._named: frozenset[str] = frozenset()
        self._known = False

    # -- what makes it possible ---------------------------------------------------------------------------------

    def note_known(self) -> None:
        """A quorum has stored the cluster state that we have, or a later one, and that names this life as a member."""
        if self._known or not self._election.following or is_overriding(self._election.epoch):
            return
        stamp = self._disk.state.stamp
        if stamp.epoch != self._election.epoch or not stamp.view:
            return
        if self._leadership.coordinator is not None:
            settled = self._support.authority() and self._support.stored_by_quorum(stamp)
        else:
            beat = self._membership.peers[self._election.following].heartbeat
            settled = beat is not None and beat.epoch == stamp.epoch and beat.settled >= stamp
        if settled:
            me = (self._me.name, self._me.incarnation, Standing.MEMBER)
            self._known = any((one.node, one.incarnation, one.standing) == me for one in self._disk.state.roster)

    def refusal(self, now: float, named: frozenset[str]) -> str:
        """Why it can't be; "" if it can."""
        heard = {self._me.name, *self._membership.alive()}
        lost = [name for name in self._me.spec.names if name not in heard]
        if self._me.spec.two_node:
            return "two nodes without an arbiter need no override: if the other node is off, run `hamgr fence ack NODE`"
        if self._leases.quorate(now) and not self._election.lent:
            return f"there is a quorum: {self._election.following} is coordinator of epoch {self._election.epoch}"
        if self._election.lent and self._support.authoritative():
            return f"{self._election.lender} has done so already"
        if self._disk.failure or not self._election.initialised or self._condition.leaving:
            return f"{self._me.name} can't vote itself: look at `hamgr status`"
        if self._catchup.outdated(self._disk.state.config):
            return f"{self._me.name} missed the configuration that the cluster runs, and may not know all of its nodes"
        if self._disk.state.maintenance:
            return "a maintenance is on, so nothing would start; only a quorum can end it"
        if self._me.spec.node(self._me.name).watchdog_timeout is not None:
            return (
                f"{self._me.name} has a watchdog,"
                " and the others rely on it to reset the node without a quorum: bring the others or the arbiter back"
            )
        if not self._known:
            return (
                f"no quorum has admitted {self._me.name} since its daemon started,"
                " so the others might count it as off and start its groups: bring one of them or the arbiter back"
            )
        if wrong := sorted(named & heard):
            return f"{', '.join(wrong)} is heard: it is not off"
        if missing := [name for name in lost if name not in named]:
            return f"{', '.join(missing)} is not heard, and you did not confirm that it is off"
        return ""

    # -- the operator's word ------------------------------------------------------------------------------------

    def asked(self, now: float, event: OperatorAsked) -> tuple[bool, str]:
        named = frozenset(event.nodes)
        if refusal := self.refusal(now, named):
            return False, refusal
        lent = named if self._arbitration.usable(now) or not self._me.spec.arbiter else named | {ARBITER}
        reached = self._voters(set(self._membership.alive()))
        if not self._support.electorates.is_quorum(reached | lent):
            return False, "even with these votes there is no quorum: the nodes that are heard have to learn the epoch"
        who = event.operator or "an operator"
        self._election.borrow(lent, who)
        self._named = named
        said = f"{', '.join(sorted(named)) or 'nobody'} {'are' if len(named) > 1 else 'is'} off"
        text = (
            f"{who} decides in place of {', '.join(sorted(lent))}, and says that {said}: {self._me.name} goes on alone"
        )
        self._outbox.tell(Kind.QUORUM_OVERRIDE, text, self._me.name, operator=event.operator)
        for name in sorted(named):
            self._doubles.acknowledge(name)
            self._fence_runs.acknowledge(name, event.operator)
        self._voting.stand_alone(now)
        return True, f"{self._me.name} goes on without a quorum, until there is one; `hamgr status` shows this"

    def settle(self, now: float) -> None:
        """Whoever is back has a vote of his own; with a quorum of such votes, or another coordinator, it is over."""
        if not self._election.lent:
            return
        epochs = [one.epoch for one in (self._leadership.coordinator, self._election.claim) if one is not None]
        heard = {self._me.name, *self._membership.alive()}
        arbiter = {ARBITER} if self._arbitration.usable(now) else set()
        why = ""
        if not any(is_overriding(epoch) for epoch in epochs):
            why = "another coordinator, or a later epoch, was heard"
        elif self._support.electorates.is_quorum(self._voters(heard) | arbiter):
            why = "there is a quorum again"
        elif not self._support.electorates.is_quorum(heard | arbiter | self._election.lent):
            why = "nodes are back that have to learn the epoch"
        elif self._election.lent <= heard | arbiter:
            why = "all missing voters are heard again"
        else:
            self._election.give_back(heard | arbiter)
        if why:
            # What he said was true then; a quorum that was away meanwhile may have let them start anew.
            self._doubles.take_back(self._named)
            self._election.give_back(self._election.lent)
            self._named = frozenset()
            text = f"the quorum override of {self._election.lender} ends: {why}"
            self._outbox.tell(Kind.QUORUM_OVERRIDE, text, self._me.name)
            if epochs:
                self._leadership.later_epoch(now, self._election.epoch + 1)

    def _voters(self, heard: set[str]) -> set[str]:
        found = {self._me.name}
        for name in heard - {self._me.name}:
            beat = self._membership.peers[name].heartbeat
            if beat is not None and beat.initialised:
                found.add(name)
        return found
