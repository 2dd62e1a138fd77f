"""How a node that missed a push comes to run what the cluster runs: until it does, it leads nobody and starts nothing.

It may know fewer nodes than there are, so it could neither fence them nor wait for them. What it counts votes by is the
cluster state alone, which it learns from any quorum; its file takes nobody out of that. Who has the text brings it
(`BringConfig`), and it starts anew with that.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from hamgr.core.cluster_state import ClusterState, ConfigStamp
from hamgr.core.effects import BringConfig
from hamgr.core.electorate import Electorates
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.membership import Membership, Peer
from hamgr.core.votes.election import Election
from hamgr.core.votes.leadership import Leadership


@dataclass(eq=False, repr=False)
class CatchUp:
    """What one node knows of missed configurations: that it missed one, or that others did."""

    _me: ThisNode
    _outbox: Outbox
    _disk: Disk
    _election: Election
    _membership: Membership
    _leadership: Leadership
    _staged: StagedConfigs

    def __post_init__(self) -> None:
        self._brought: dict[tuple[str, int], float] = {}
        """Node, with its life -> when it was brought the text last."""

    # -- this node ----------------------------------------------------------------------------------------------

    def outdated(self, config: ConfigStamp) -> bool:
        """The cluster switched to this configuration, and this node's file is an older one."""
        return config.version > self._staged.applied and config.digest != self._me.config

    def may_lead(self, state: ClusterState) -> bool:
        """May this node be coordinator, if this is the newest state that it or its voters know? In the middle of a push
        it may: nothing is started before all have switched."""
        return not self.outdated(state.config) or (state.maintenance and self._staged.has(state.config.digest))

    def learns(self, state: ClusterState) -> None:
        """A voter of ours knows this state. If our file is too old to lead by it, we store it, and stand no more."""
        self._election.merge(state)
        if not self.may_lead(self._election.merged):
            self._disk.store(self._election.merged.second_hand())

    def outdone(self, voters: Collection[str]) -> bool:
        """A voter that is heard was brought to a later configuration: it, or another one like it, shall lead."""
        return any(
            peer.heard
            and peer.name in voters
            and peer.heartbeat is not None
            and peer.heartbeat.applied > self._staged.applied
            and peer.heartbeat.config != self._me.config
            for peer in self._membership.peers.values()
        )

    def refusal(self, peer: Peer) -> str:
        """Why this peer gets no vote of ours; "" if nothing speaks against it."""
        state, beat = self._disk.state, peer.heartbeat
        if state.maintenance or beat is None or not beat.missed(state.config):
            return ""
        return f"{peer.name} missed configuration {state.config.version}"

    def electorates(self, state: ClusterState, recorded: Electorates) -> Electorates:
        """The voters of a state, as this node counts them. Changed by hand, its file takes out whom it names no more;
        an older file does not."""
        if recorded.current and self.outdated(state.config):
            return recorded
        return self._me.spec.electorates(recorded)

    # -- the others ---------------------------------------------------------------------------------------------

    def pulse(self, now: float) -> None:
        """Once a keepalive: have the text brought to those who lack it."""
        lacking = self.lacking() if self._me.config == self._disk.state.config.digest else set()
        self._brought = {life: at for life, at in self._brought.items() if life in lacking}
        for name, life in sorted(lacking):
            if now >= self._brought.get((name, life), float("-inf")) + self._me.spec.timing.deadtime:
                self._brought[(name, life)] = now
                self._outbox.at_once(BringConfig(name, life, self._me.config))

    def lacking(self) -> set[tuple[str, int]]:
        """Who has to be brought the configuration, and has it on record that it is the cluster's: of the members, as
        coordinator; else our coordinator, if it inherited a push and is wiped. Each with its life."""
        stored = self._disk.state
        mine = (
            [self._election.following]
            if self._leadership.coordinator is None
            else [*self._leadership.coordinator.members]
        )
        found = set()
        for name in mine:
            peer = self._membership.peers.get(name)
            beat = peer.heartbeat if peer is not None and peer.heard else None
            if peer is None or beat is None or beat.stored.epoch < stored.stamp.epoch:
                continue
            if beat.missed(stored.config) and beat.staged != stored.config.digest:
                found.add((name, peer.incarnation))
        return found

    def waits(self) -> list[str]:
        """What is still to be done, in sentences."""
        config = self._disk.state.config
        found = []
        if self.outdated(config) and not self._staged.has(config.digest):
            found.append(
                f"{self._me.name} missed configuration {config.version} ({config.digest}),"
                " so it leads nobody and starts"
                " nothing: waits for a node that runs it to bring it here (or copy the file, and start hamgrd)"
            )
        if self._leadership.coordinator is not None:
            found += [
                f"{name} missed configuration {config.version}:"
                " it starts nothing until the others have sent it the file"
                for name, _life in sorted(self.lacking())
            ]
        return found
