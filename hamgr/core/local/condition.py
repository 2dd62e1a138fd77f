"""How this node is, as its reports say it: on standby or not, leaving or not, and how healthy."""

from __future__ import annotations

from hamgr.core.effects import Kind, StandbyRecord
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.disk import Disk
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode


class Condition:
    """health: the sum of the weights of the ping targets that answer. hindrance: why the rest of the health checks
    lets nothing run here, "" if it does not."""

    def __init__(self, me: ThisNode, outbox: Outbox, agenda: Agenda, disk: Disk, standby: bool) -> None:
        self._me = me
        self._outbox = outbox
        self._agenda = agenda
        self._disk = disk
        self.standby = standby
        self.health = 0
        self.hindrance = ""
        self.penalties: tuple[tuple[str, int], ...] = ()
        self.leaving = False
        self.farewell_until: float | None = None
        """When it goes although somebody did not acknowledge its farewell; None before it said farewell."""

    def health_changed(self, score: int, detail: str, hindrance: str) -> None:
        self.hindrance = hindrance
        if score != self.health:
            self.health = score
            self._agenda.report_soon()
            text = f"the health of {self._me.name} is {score}: {detail}"
            self._outbox.tell(Kind.HEALTH, text, self._me.name, health=str(score))

    def group_health_changed(self, group: str, penalty: int, detail: str) -> None:
        known = dict(self.penalties)
        if penalty == known.get(group, 0):
            return
        self.penalties = tuple(sorted(item for item in (known | {group: penalty}).items() if item[1]))
        self._agenda.report_soon()
        score = self.health - penalty
        text = f"the health of {self._me.name} for {group} is {score}: {detail or 'its checks pass'}"
        self._outbox.tell(Kind.HEALTH, text, self._me.name, group, health=str(score))

    def set_standby(self, standby: bool) -> None:
        self._agenda.report_soon()
        if self.standby == standby:
            return
        name = self._me.name
        self.standby = standby
        self.write()
        text = f"{name} goes on standby: its groups move" if standby else f"{name} is online again"
        self._outbox.tell(Kind.STANDBY, text, name)

    def write(self) -> None:
        self._disk.persist(StandbyRecord(self.standby))

    def leave(self) -> None:
        self.leaving = True

    def said_farewell(self, until: float) -> None:
        self.farewell_until = until
