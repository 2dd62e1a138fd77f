"""What must hold of elections: one vote and one coordinator in an epoch, and each quorum knows what was decided."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping

from hamgr.core.cluster_state import ClusterState, Stamp
from hamgr.core.electorate import ARBITER, Electorates
from hamgr.core.epochs import is_overriding
from hamgr.core.messages import ArbiterAnswer
from hamgr.sim.arbiters.routing import AnyArbiter
from hamgr.sim.checks.consent import OPERATOR
from hamgr.sim.checks.counting import is_agreed, is_quorum, may_follow
from hamgr.sim.checks.violation import Violation
from hamgr.sim.machines.machine import Machine
from hamgr.sim.machines.process import Process


class VoteChecker:
    def __init__(self, names: tuple[str, ...], machines: Mapping[str, Machine], arbiter: AnyArbiter | None) -> None:
        self._names = names
        self._machines = machines
        self._arbitration = arbiter
        self.coordinators: dict[int, str] = {}
        self._votes: dict[tuple[str, int], str] = {}
        self._forgotten: dict[tuple[str, int], str] = {}
        """The votes of `_votes` that their voters lost, while they may still count."""
        self._arbiter_votes: dict[tuple[str, int], str] = {}
        self._arbiter_told: set[tuple[int, str]] = set()
        """Epoch and winner of every vote that it ever told of. The winner may count it though the arbiter was wiped."""
        self.elected: dict[int, str] = {}
        self._states: dict[Stamp, Electorates] = {}
        self._stored: dict[str, Stamp] = dict.fromkeys((*names, ARBITER), Stamp())
        self._remembered = dict(self._stored)
        """The same of those who lost their record meanwhile: what they have stored since."""
        self._committed = Stamp()
        self._decided: list[Stamp] = []
        """The states that a quorum had on disk, oldest first, since the last two_node cluster, which records none."""

    def coordinates(self, name: str, epoch: int) -> None:
        other = self.coordinators.setdefault(epoch, name)
        if other != name:
            raise Violation("one-coordinator", f"{other} and {name} are both coordinator of epoch {epoch}")

    def votes_for(self, voter: str, epoch: int, candidate: str) -> None:
        other = self._votes.setdefault((voter, epoch), candidate)
        if other != candidate:
            raise Violation("one-vote", f"{voter} votes for {other} and for {candidate} in epoch {epoch}")

    def counts_vote(self, voter: str, epoch: int, candidate: str) -> None:
        """A copy votes in its original's name."""
        self._votes.setdefault((voter, epoch), candidate)

    def wiped(self, machine: Machine) -> None:
        """It forgets its votes. One of an epoch that nobody won may make a coordinator yet, or be given once more, but
        not both. (One for itself ends with its own candidature, which is forgotten as well.)"""
        self._remembered[machine.name] = Stamp()
        for voter, epoch in [key for key in self._votes if key[0] == machine.name and key[1] not in self.coordinators]:
            candidate = self._votes.pop((voter, epoch))
            if candidate != voter:
                self._forgotten[voter, epoch] = candidate

    def arbiter_wiped(self) -> None:
        """The arbiter forgets its votes. Those of epochs that nobody won may be given once more: whoever won one has
        written it down himself, and the arbiter learns of it before it votes. `one-coordinator` watches over that."""
        self.arbiter_has_stored_only_this()
        self._arbiter_votes = {
            (store, epoch): name for (store, epoch), name in self._arbiter_votes.items() if epoch in self.coordinators
        }

    def arbiter_has_stored_only_this(self) -> None:
        """Another record is in its place, or another store."""
        assert self._arbitration is not None
        self._remembered[ARBITER] = self._arbitration.newest_state.stamp

    # -- the voters ---------------------------------------------------------------------------------------------

    def is_elected(self, process: Process, epoch: int) -> None:
        """Whoever leads was voted for by a quorum of the voters that it knows, and knows of all that was decided."""
        name, reign = process.name, process.node.coordinator
        self.coordinates(name, epoch)
        if reign is None or reign.epoch != epoch:
            return  # it lost what it had won in the same step
        for (voter, of), candidate in list(self._forgotten.items()):
            if (of, candidate) == (epoch, name) and (voter, epoch) not in self._votes:
                self._votes[voter, epoch] = self._forgotten.pop((voter, of))
        voters = {voter for voter in self._names if self._votes.get((voter, epoch)) == name}
        if (epoch, name) in self._arbiter_told:
            voters.add(ARBITER)
        electorates = process.node.support.electorates
        if is_overriding(epoch):
            self._is_overriding(process, epoch)
            voters |= process.node.election.lent
        if not is_quorum(electorates, voters):
            text = f"{name} leads epoch {epoch} by the votes of {', '.join(sorted(voters))}, no quorum of {electorates}"
            raise Violation("fence-quorum", text)
        self.elected[epoch] = name
        if process.node.spec.two_node or is_overriding(epoch) or self._committed.epoch >= epoch:
            return
        if not any(self._on_disk(voter) >= self._committed for voter in voters):
            text = (
                f"{name} leads epoch {epoch}, and none of its voters has stored what was decided in {self._committed}"
            )
            raise Violation("quorums-meet", text)

    def _is_overriding(self, process: Process, epoch: int) -> None:
        """It leads by an operator's word: he gave it, the epoch is its own, and nobody else's vote was lent."""
        node = process.node
        if not node.election.lent or node.election.lender != OPERATOR:
            raise Violation("override", f"{node.name} leads epoch {epoch} without a quorum, and nobody wanted that")
        if wrong := [name for name in node.election.lent if name in node.membership.alive()]:
            raise Violation("override", f"{node.name} has the votes of {', '.join(wrong)}, which it hears")

    def _on_disk(self, voter: str) -> Stamp:
        arbitration = self._arbitration
        if voter == ARBITER and arbitration is not None:
            return arbitration.newest_state.stamp
        return self._machines[voter].disk.durable.state.stamp

    def _arbiter_stores(self, store: str, stamp: Stamp) -> None:
        """It says to have stored it."""
        if self._arbitration is not None and store == self._arbitration.store:
            self._has_stored(ARBITER, stamp)

    def stores(self, name: str, state: ClusterState) -> None:
        """It is on the disk of the machine that has this node's place."""
        known = self._states.setdefault(state.stamp, state.electorates)
        if known != state.electorates:
            raise Violation("voters", f"{state.stamp} has two sets of voters: {known} and {state.electorates}")
        if is_overriding(state.stamp.epoch):
            raise Violation("override", f"{name} stores {state.stamp}, which is of an override")
        self._has_stored(name, state.stamp)
        self._is_voted_change(name, state)

    def _has_stored(self, voter: str, stamp: Stamp) -> None:
        """When a quorum has this state on disk, whoever is elected in a later epoch must learn of it."""
        for stored in (self._stored, self._remembered):
            stored[voter] = max(stored[voter], stamp)
        electorates = self._states.get(stamp, Electorates())
        remember = {voter for voter, newest in self._remembered.items() if newest >= stamp}
        if not electorates.current or not is_quorum(electorates, remember):
            return
        self._committed = max(self._committed, stamp)
        # Who has that of a later reign need not have had this.
        same = {voter for voter in remember if self._remembered[voter].epoch == stamp.epoch}
        if self._decided[-1:] < [stamp] and is_quorum(electorates, same):
            self._decided.append(stamp)

    def takes_as_decided(self, process: Process) -> None:
        """What a coordinator says is stored by a quorum, whoever of it has forgotten that since."""
        reign = process.node.coordinator
        if reign is not None and not reign.alone:
            self._committed = max(self._committed, reign.draft.settled)

    def is_acted_upon(self, machine: Machine, epoch: int) -> None:
        """A group starts there by the word of a coordinator that takes the view with this node as stored."""
        leader = self._machines[self.elected[epoch]].process if epoch in self.elected else None
        reign = leader.node.coordinator if leader is not None else None
        if reign is not None and reign.epoch == epoch and not reign.alone and machine.name in reign.members:
            self._committed = max(self._committed, reign.members[machine.name].admitted)

    def _who_stored(self, stamp: Stamp) -> set[str]:
        return {voter for voter, stored in self._stored.items() if stored >= stamp}

    def _is_voted_change(self, name: str, state: ClusterState) -> None:
        """Another set of voters counts only after a quorum of the last one and of itself had it on disk."""
        electorates = state.electorates
        if not electorates.current:
            self._decided.clear()
        before = bisect_left(self._decided, state.stamp)
        if before and not may_follow(decided := self._states[self._decided[before - 1]], electorates):
            text = f"{name} stores {electorates}, and a quorum had decided before: {decided}"
            raise Violation("voters", text)
        earlier = [stamp for stamp in self._states if stamp < state.stamp and self._states[stamp].current]
        if not electorates.current or not earlier:
            return
        if electorates.coming and len(electorates.current.voters ^ electorates.coming.voters) > 1:
            raise Violation("voters", f"{name} changes several voters at once: {electorates}")
        if any(self._states[stamp].current == electorates.current for stamp in earlier):
            return
        for stamp in earlier:
            proposal = self._states[stamp]
            if proposal.coming == electorates.current and is_agreed(proposal, self._who_stored(stamp)):
                return
        raise Violation("voters", f"{name} stores other voters than a quorum agreed upon: {electorates}")

    def arbiter_answers(self, store: str, answer: ArbiterAnswer) -> None:
        self._arbiter_stores(store, answer.stored)
        if answer.voted_for:
            self._arbiter_told.add((answer.vote_epoch, answer.voted_for))
            other = self._arbiter_votes.setdefault((store, answer.vote_epoch), answer.voted_for)
            if other != answer.voted_for:
                raise Violation(
                    "one-vote",
                    f"the arbiter answers that its vote of epoch {answer.vote_epoch} went to {answer.voted_for},"
                    f" and before that it was {other}",
                )
