"""The view of a coordinator as its own node carries it: to its disk, and to every member."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import ViewUpdate
from hamgr.core.peers.membership import Membership
from hamgr.core.reign.coordinator import Coordinator
from hamgr.core.reign.view import OwnFacts
from hamgr.core.votes.catchup import CatchUp
from hamgr.core.votes.leases import Leases


@dataclass(eq=False, repr=False)
class Replication:
    _me: ThisNode
    _outbox: Outbox
    _disk: Disk
    _membership: Membership
    _catchup: CatchUp
    _leases: Leases
    _condition: Condition

    def renew(self, coordinator: Coordinator) -> None:
        """Take in who came and went; a new cluster state goes to our disk and to every member."""
        outdated = self._catchup.outdated(coordinator.draft.state.config)
        own = OwnFacts(self._disk.state.stamp, self._leases.reset_ms, outdated, self._condition.leaving)
        news = coordinator.update_view(self._outbox.now, own)
        if coordinator.alone:
            return
        if news:
            self._disk.store(coordinator.draft.published)
        for name in coordinator.members if news else coordinator.view.joined:
            if name != self._me.name:
                self._outbox.send(name, ViewUpdate(coordinator.draft.published))

    def repeat(self, coordinator: Coordinator) -> None:
        """Once a keepalive: send it again to the members that have not stored it."""
        state = coordinator.draft.published
        for peer in self._membership.peers.values():
            behind = peer.heartbeat is not None and peer.heartbeat.stored < state.stamp
            if peer.name in coordinator.members and behind and not coordinator.alone:
                self._outbox.send(peer.name, ViewUpdate(state))
