"""What a coordinator took back may still be on its way to the node that it let run a group."""

from __future__ import annotations

import pytest
from wholenodes import Cluster

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.effects import Effect, Persist, Probe, StartGroup, StopGroup
from hamgr.core.events import PacketReceived, Persisted, ResourceReported
from hamgr.core.messages import Order, Packet


class SlowOrders(Cluster):
    """web failed on b before the cluster began, and is stopped there. b may go on with it at first, then it may start
    it anew, and then no more: all but the first of these orders take their time. So do the disks of b and c."""

    def __init__(self, stop: float) -> None:
        self._stop = stop
        self.owners_at_a_start: list[list[str]] = []
        super().__init__(GroupSpec("web", nodes=("a", "b", "c"), auto_failback=False))

    def _perform(self, name: str, effect: Effect) -> None:
        match effect:
            case Probe() if name == "b" and self.now < 1:
                self._at(0.005, name, ResourceReported("web", GroupState.FAILED))
            case StopGroup() if name == "b" and self.now < 1:
                self._at(self._stop, name, ResourceReported("web", GroupState.STOPPED))
            case Persist(serial, record) if name != "a":
                self._disks[name] = self._disks[name].apply(record)
                self._at(0.05, name, Persisted(serial))
            case StartGroup():
                self.owners_at_a_start.append(self.owners("web"))
                super()._perform(name, effect)
            case _:
                super()._perform(name, effect)

    def deliver(self, packet: Packet) -> None:
        late = packet.to == "b" and isinstance(packet.body, Order) and not packet.body.keep
        self._at(0.3 if late else 0.001, packet.to, PacketReceived("ha", packet))


@pytest.mark.parametrize("ms", range(10, 300, 10))
def test_what_was_let_run_is_started_nowhere_else_until_that_is_taken_back(ms: int) -> None:
    cluster = SlowOrders(ms / 1000)
    cluster.run(5)
    assert len(cluster.owners("web")) == 1
    assert not any(cluster.owners_at_a_start)
