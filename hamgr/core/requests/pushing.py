"""How all nodes change their configuration, or none: it is staged everywhere, proposed, committed, and switched to.

Staged: each node has the text on disk, and those groups are stopped there that it changes. Proposed: the coordinator
puts its stamp into the cluster state, with a maintenance, and every node stores that. Committed: the stamp becomes the
cluster's; whoever stores that ends and starts anew with the file. A proposal is taken back only by the coordinator that
made it, before it committed it; whoever inherits one can't know, and carries it on. If that comes to no end, it is
withdrawn: what the nodes ran before is committed anew, as a later version, to which those come back who switched
meanwhile. So it is the same file everywhere in the end, whoever dies at any moment. At last the coordinator ends the
maintenance: when every node runs the file, or is known to run nothing.

A node that is not there, and known to run nothing, hinders none of that: a quorum decides, and it is brought the text
when it is back (`hamgr.core.votes.catchup`). Two nodes that are each a quorum alone could not be told in time.
"""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster_state import ConfigStamp
from hamgr.core.effects import Kind
from hamgr.core.electorate import ARBITER
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.answers import Answers, Requester
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import Forward
from hamgr.core.peers.membership import Membership, Peer
from hamgr.core.placing.hindrance import in_maintenance
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.requests.maintenance import Maintenance
from hamgr.core.votes.leadership import Leadership
from hamgr.core.votes.support import Support

INHERITED_PATIENCE = 6
"""Deadtimes after which a coordinator withdraws a proposal that it inherited and can't bring to its end."""

TWO = 2
"""Nodes that are each a quorum alone, if nobody decides between them."""

PATIENCE = 3
"""Deadtimes that the nodes have to say that they staged it, and then to store the proposal."""


@dataclass(slots=True)
class _Push:
    """A push that this node carries out as coordinator of `epoch`. until: seconds. added, removed: a node, "" for none.

    In a later epoch, even one of our own, another may have been coordinator in between and have committed it.
    """

    epoch: int
    requester: Requester
    digest: str
    until: float
    added: str
    removed: str


@dataclass(eq=False, repr=False)
class Pushing:
    """The pushes that this node carries out as coordinator, or waits for."""

    _me: ThisNode
    _outbox: Outbox
    _agenda: Agenda
    _disk: Disk
    _membership: Membership
    _leadership: Leadership
    _staged: StagedConfigs
    _support: Support
    _answers: Answers
    _maintenance: Maintenance

    def __post_init__(self) -> None:
        self._push: _Push | None = None
        self._carried = (0, 0.0)
        """The epoch in which we carry on a proposal that we inherited, and until when (seconds)."""

    # -- every node ---------------------------------------------------------------------------------------------

    def removes(self) -> str:
        """The node that a push of ours is to remove; "" for none."""
        return self._push.removed if self._push is not None else ""

    def waits(self) -> list[str]:
        """What a push waits for, in sentences, as far as this node can tell."""
        state = self._disk.state
        if not state.pushing:
            return []
        found = []
        behind = [self._me.name] if self._staged.applied < state.config.version else []
        for peer in self._membership.peers.values():
            if peer.heard and peer.heartbeat is not None and peer.heartbeat.applied < state.config.version:
                behind.append(peer.name)
        active = self._staged.active(state.config.digest) if self._staged.pending else []
        if state.proposed.version:
            found.append(self._waits_for_commit())
        elif active:
            found.append(f"configuration {state.config.version}: waits for {', '.join(active)} to be stopped here")
        elif behind:
            found.append(f"configuration {state.config.version}: waits for {', '.join(behind)} to restart with it")
        absent = [peer.name for peer in self._membership.peers.values() if not peer.heard]
        if absent and self._leadership.coordinator is not None:
            absent = self._leadership.coordinator.evidence.lost()
        if absent:
            found.append(
                f"the end of a push: waits for hamgrd on {', '.join(absent)} (read its log there,"
                " and start it); to go on without it: hamgr maintenance off"
            )
        return found

    def _waits_for_commit(self) -> str:
        coordinator = self._leadership.coordinator
        proposed = self._disk.state.proposed
        what = f"a push of configuration {proposed.version}: waits until it is stored and committed"
        if proposed.removed in self._support.electorates.voters:
            what = (
                f"a push of configuration {proposed.version}:"
                f" waits for {proposed.removed} to be taken out of the voters,"
                " which needs a quorum of the remaining voters"
            )
        what += "; hamgr config withdraw takes it back"
        if coordinator is not None and self._carried[0] == coordinator.epoch:
            what += f"; hamgr does that itself in {max(0.0, self._carried[1] - self._outbox.now):.0f} s"
        return what

    # -- the coordinator ----------------------------------------------------------------------------------------

    def serve(self, now: float, coordinator: Coordinator, requester: Requester, forward: Forward) -> None:
        known = forward.node in (*self._me.spec.names, ARBITER)
        added, removed = ("", forward.node) if known else (forward.node, "")
        refusal = ""
        if coordinator.draft.state.proposed.digest == forward.config != "":
            refusal = "the push lost its coordinator, and the next one continues it: look at `hamgr status`"
        elif self._push is not None or coordinator.draft.state.proposed.version:
            refusal = "another configuration is being pushed"
        elif coordinator.draft.state.pushing:
            refusal = "the last push has not finished: look at `hamgr status`"
        elif coordinator.draft.state.maintenance:
            refusal = "a maintenance is on: hamgr maintenance off"
        elif parts := coordinator.draft.state.parts:
            refusal = in_maintenance(parts[0])
        elif lost := _may_run_something(coordinator, removed):
            names = ", ".join(lost)
            refusal = f"{names} may run something: start hamgrd there, or fence the node (hamgr fence, hamgr fence ack)"
        elif self._two_would_part(coordinator, removed):
            refusal = "two nodes without an arbiter must both be online for a push"
        if refusal:
            self._answers.answer(requester, False, refusal)
            return
        if all(self._runs(name, forward.config) for name in coordinator.members):
            self._answers.answer(requester, True, "every node runs it already")
            return
        until = now + PATIENCE * self._me.spec.timing.deadtime
        self._push = _Push(coordinator.epoch, requester, forward.config, until, added, removed)
        self._agenda.decide_anew()

    def _away(self, coordinator: Coordinator) -> list[Peer]:
        """The configured nodes that are no members."""
        return [peer for peer in self._membership.peers.values() if peer.name not in coordinator.members]

    def _two_would_part(self, coordinator: Coordinator, removed: str) -> bool:
        """Somebody misses it who, with another file, would be or would face a quorum of one."""
        spec = self._me.spec
        after = [name for name in spec.names if name != removed]
        decides = (spec.arbiter and removed != ARBITER) or spec.auto_tie_breaker not in ("", removed)
        to_two = len(after) == TWO and not decides
        missing = {peer.name for peer in self._away(coordinator)}
        return bool(missing) if spec.two_node else to_two and bool(missing - {removed})

    def _runs(self, name: str, digest: str) -> bool:
        if name == self._me.name:
            return self._me.config == digest
        beat = self._membership.peers[name].heartbeat
        return beat is not None and beat.config == digest

    def _has(self, name: str, digest: str) -> bool:
        if self._runs(name, digest):
            return True
        if name == self._me.name:
            return self._staged.said() == digest
        beat = self._membership.peers[name].heartbeat
        return beat is not None and beat.staged == digest

    def settle(self, now: float, coordinator: Coordinator) -> None:
        """Do the next step of a push, as soon as it may be done."""
        if self._push is not None and self._push.epoch != coordinator.epoch:
            self._lost()
        if coordinator.draft.state.proposed.version:
            if coordinator.draft.published.proposed != coordinator.draft.state.proposed:
                return
            if self._push is not None:
                self._go_on_with_own(now, coordinator, self._push)
            else:
                self._go_on_with_inherited(now, coordinator)
        elif self._push is not None and (coordinator.draft.state.maintenance or coordinator.draft.state.parts):
            self._give_back("a maintenance began meanwhile: nothing is changed")
        elif self._push is not None:
            self._propose(now, coordinator, self._push)
        elif coordinator.draft.state.pushing:
            self._end(now, coordinator)

    def _propose(self, now: float, coordinator: Coordinator, push: _Push) -> None:
        lacking = [name for name in coordinator.members if not self._has(name, push.digest)]
        absent = self._hindered(coordinator, push)
        if absent or now >= push.until:
            names = ", ".join(absent or lacking)
            why = "was lost meanwhile" if absent else "did not stage it, or runs a group that it changes"
            self._give_back(f"{names} {why}: nothing is changed")
        elif not lacking:
            coordinator.draft.amend(
                proposed=ConfigStamp(coordinator.draft.state.config.version + 1, push.digest, push.added, push.removed)
            )
            push.until = now + PATIENCE * self._me.spec.timing.deadtime
            coordinator.draft.amend(maintenance=True, pushing=True)
            self._outbox.tell(Kind.MAINTENANCE, "maintenance begins: a configuration is pushed")
            self._agenda.decide_anew()

    def _hindered(self, coordinator: Coordinator, push: _Push) -> list[str]:
        """Who was lost since the push began, and hinders it."""
        lost = _may_run_something(coordinator, push.removed)
        if not lost and self._two_would_part(coordinator, push.removed):
            return [peer.name for peer in self._away(coordinator)]
        return lost

    def _give_back(self, text: str) -> None:
        push, self._push = self._push, None
        if push is not None:
            self._answers.answer(push.requester, False, text)

    def _go_on_with_own(self, now: float, coordinator: Coordinator, push: _Push) -> None:
        """Commit our proposal when every member has stored it; take it back if that comes to no end."""
        state = coordinator.draft.state
        absent = self._hindered(coordinator, push)
        late = [name for name in coordinator.members if not self._stored(name, coordinator, state.proposed.digest)]
        votes_still = state.proposed.removed in state.electorates.voters
        if absent or ((late or votes_still) and now >= push.until):
            what = "did not store it in time" if absent or late else "could not be taken out of the voters in time"
            self._take_back(now, coordinator, f"{', '.join(absent or late or [state.proposed.removed])} {what}")
        elif not late and not votes_still and self._support.stored_by_quorum(coordinator.draft.published.stamp):
            self._commit(coordinator)

    def _go_on_with_inherited(self, now: float, coordinator: Coordinator) -> None:
        """Commit another coordinator's proposal; withdraw it if the node that it removes stands in the way for long."""
        state = coordinator.draft.state
        if not self._known_to_every_quorum(coordinator):
            return
        obstacle = ""
        if not self._runs_nothing(coordinator, state.proposed):
            obstacle = "may be running something"
        elif state.proposed.removed in state.electorates.voters:
            obstacle = "could not be taken out of the voters in time"
        if not obstacle:
            self._commit(coordinator)
        elif now >= self._carried_until(now, coordinator):
            self._withdraw(coordinator, f"{state.proposed.removed} {obstacle}")

    def _known_to_every_quorum(self, coordinator: Coordinator) -> bool:
        if not self._me.spec.two_node:
            return self._support.stored_by_quorum(coordinator.draft.published.stamp)
        return all(
            self._stored(peer.name, coordinator, "") or coordinator.evidence.standing(peer) is not None
            for peer in self._membership.peers.values()
        )

    def _commit(self, coordinator: Coordinator) -> None:
        push, proposed = self._push, coordinator.draft.state.proposed
        coordinator.draft.amend(config=proposed, proposed=ConfigStamp())
        if proposed.added:
            coordinator.view.expect(proposed.added)
        text = f"configuration {proposed.version} ({proposed.digest}) is committed: every hamgrd restarts with it"
        self._outbox.tell(Kind.CONFIG, text, digest=proposed.digest, version=str(proposed.version))
        if push is not None:
            self._push = None
            self._answers.answer(push.requester, True, text)
        self._agenda.decide_anew()

    def _runs_nothing(self, coordinator: Coordinator, proposed: ConfigStamp) -> bool:
        """Of a node that is removed: afterwards nobody asks it any more. A start may have been on its way when the
        coordinator was lost that proposed this."""
        if proposed.removed == self._me.name:
            return self._has(proposed.removed, proposed.digest)
        peer = self._membership.peers.get(proposed.removed)
        if peer is None or coordinator.evidence.standing(peer) is not None:
            return proposed.removed not in _may_run_something(coordinator, proposed.removed)
        return peer.name in coordinator.members and self._has(peer.name, proposed.digest)

    # -- its end, if it can't be committed ----------------------------------------------------------------------

    def serve_withdrawal(self, coordinator: Coordinator, requester: Requester, forward: Forward, now: float) -> None:
        """An operator takes back a push that is not committed yet."""
        who = forward.operator or "an operator"
        proposed = coordinator.draft.state.proposed
        if self._push is not None and proposed.version:
            self._take_back(now, coordinator, f"{who} withdrew it")
        elif self._push is not None:
            self._give_back(f"{who} withdrew it: nothing is changed")
        elif not proposed.version:
            why = "no configuration is being pushed"
            if coordinator.draft.state.pushing:
                version = coordinator.draft.state.config.version
                why = f"configuration {version} is committed: `hamgr config undo` goes back to the previous one"
            self._answers.answer(requester, False, why)
            return
        elif self._me.spec.two_node:
            why = "the other node may have committed it: that node must be online, or confirmed off (hamgr fence ack)"
            self._answers.answer(requester, False, why)
            return
        elif not self._withdrawn(coordinator):
            self._withdraw(coordinator, f"{who} said so")
        self._answers.answer(requester, True, "the push is withdrawn: every node runs the previous configuration")

    def _take_back(self, now: float, coordinator: Coordinator, why: str) -> None:
        """Nobody has seen it committed, since only we could have done that."""
        coordinator.draft.amend(proposed=ConfigStamp())
        self._give_back(f"{why}: nothing is changed")
        self._maintenance.end(now, coordinator, "the push is taken back")
        self._agenda.decide_anew()

    def _withdraw(self, coordinator: Coordinator, why: str) -> None:
        """Its coordinator may have committed it, and switched, before it was lost: a later version undoes that too."""
        given_up = coordinator.draft.state.proposed
        coordinator.draft.amend(proposed=ConfigStamp(given_up.version + 1, self._before(coordinator)))
        text = f"the push of configuration {given_up.version} ({given_up.digest}) is withdrawn: {why}"
        self._outbox.tell(
            Kind.CONFIG,
            text,
            digest=coordinator.draft.state.proposed.digest,
            version=str(coordinator.draft.state.proposed.version),
        )
        self._agenda.decide_anew()

    def _before(self, coordinator: Coordinator) -> str:
        return coordinator.draft.state.config.digest or self._me.config

    def _withdrawn(self, coordinator: Coordinator) -> bool:
        """What is proposed is what was there before."""
        return coordinator.draft.state.proposed.digest == self._before(coordinator)

    def _carried_until(self, now: float, coordinator: Coordinator) -> float:
        """When we withdraw what we inherited."""
        if self._carried[0] != coordinator.epoch:
            self._carried = (coordinator.epoch, now + INHERITED_PATIENCE * self._me.spec.timing.deadtime)
        return self._carried[1]

    # -- who has it ---------------------------------------------------------------------------------------------

    def _stored(self, name: str, coordinator: Coordinator, digest: str) -> bool:
        """It has the newest cluster state on disk (and, at that time, still has this configuration staged)."""
        if name == self._me.name:
            stored = self._disk.state.stamp
        else:
            beat = self._membership.peers[name].heartbeat
            if beat is None or name not in coordinator.members:
                return False
            stored = beat.stored
        return stored >= coordinator.draft.published.stamp and (not digest or self._has(name, digest))

    def _end(self, now: float, coordinator: Coordinator) -> None:
        version = coordinator.draft.state.config.version
        for name in coordinator.members:
            beat = self._membership.peers[name].heartbeat if name != self._me.name else None
            applied = self._staged.applied if name == self._me.name else (beat.applied if beat is not None else -1)
            if applied < version:
                return
        if not coordinator.evidence.lost():
            self._maintenance.end(now, coordinator, "the push is over")

    def pulse(self) -> None:
        """Once a keepalive: who asked learns that another coordinator will carry it on, or nobody."""
        if self._push is not None and self._leadership.coordinator is None:
            self._lost()

    def _lost(self) -> None:
        self._give_back("the coordinator was lost meanwhile: `hamgr status` shows the result")


def _may_run_something(coordinator: Coordinator, removed: str) -> list[str]:
    """The lost nodes; else the one to be removed, if it left groups behind: afterwards nobody would wait for it."""
    entry = coordinator.draft.roster.get(removed)
    return coordinator.evidence.lost() or ([removed] if entry is not None and entry.untold else [])
