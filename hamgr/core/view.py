"""The view of a coordinator as its own node carries it: to its disk, and to every member."""

from __future__ import annotations

from hamgr.core.catchup import CatchUp
from hamgr.core.coordinator import Coordinator
from hamgr.core.leases import Leases
from hamgr.core.messages import ViewUpdate
from hamgr.core.outbox import Outbox
from hamgr.core.records import Records
from hamgr.core.this_node import ThisNode


class View:
    def __init__(self, me: ThisNode, outbox: Outbox, records: Records, catchup: CatchUp, leases: Leases) -> None:
        self._me = me
        self._outbox = outbox
        self._records = records
        self._catchup = catchup
        self._leases = leases

    def renew(self, coordinator: Coordinator) -> None:
        """Take in who came and went; a new cluster state goes to our disk and to every member."""
        coordinator.own_stored, coordinator.own_reset_ms = self._records.state.stamp, self._leases.reset_ms
        coordinator.own_outdated = self._catchup.outdated(coordinator.config)
        news = coordinator.update_view(self._outbox.now, self._outbox.prompt)
        if coordinator.alone:
            return
        if news:
            self._records.store(coordinator.state)
        for name in coordinator.members if news else coordinator.joined:
            if name != self._me.name:
                self._outbox.send(name, ViewUpdate(coordinator.state))
