"""Each node's last step of a push: it ends, and starts anew with the configuration that is committed."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.effects import Kind
from hamgr.core.leaving import Leaving
from hamgr.core.local.condition import Condition
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.staged_configs import StagedConfigs
from hamgr.core.local.this_node import ThisNode
from hamgr.core.peers.membership import Membership
from hamgr.core.requests.pushing import PATIENCE
from hamgr.core.votes.leadership import Leadership


@dataclass(eq=False, repr=False)
class Switching:
    _me: ThisNode
    _outbox: Outbox
    _disk: Disk
    _membership: Membership
    _leadership: Leadership
    _staged: StagedConfigs
    _condition: Condition
    _leaving: Leaving
    _pending_since: float | None = None

    def follow(self, now: float) -> None:
        """Switch to what is committed: end, and start anew with it. The coordinator lets the others store it first."""
        committed = self._disk.state.config
        if committed.version <= self._staged.applied or committed.digest == self._me.config or not self._staged.pending:
            self._pending_since = None
            return
        if self._condition.leaving:
            return
        if self._pending_since is None:
            self._pending_since = now
        if self._disk.state.maintenance and (self._staged.active(committed.digest) or self._leads_others(now)):
            return
        self._outbox.tell(
            Kind.CONFIG, f"{self._me.name} restarts hamgrd with configuration {committed.version}", self._me.name
        )
        self._leaving.begin(restart=True)

    def _leads_others(self, now: float) -> bool:
        """We are coordinator of somebody who may not have stored the commitment yet."""
        coordinator = self._leadership.coordinator
        assert self._pending_since is not None
        if coordinator is None or now >= self._pending_since + PATIENCE * self._me.spec.timing.deadtime:
            return False
        for name in coordinator.members:
            beat = self._membership.peers[name].heartbeat if name != self._me.name else None
            knows = (
                beat is None
                or beat.stored >= coordinator.draft.published.stamp
                or beat.config == self._disk.state.config.digest
            )
            if not knows:
                return True
        return False
