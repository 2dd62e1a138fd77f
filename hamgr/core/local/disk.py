"""What a node has on its disk and on the way there, and what it does when the disk fails.

A disk that is nearly full takes one record and not the next. So only a trial with room for any counts as an answer, and
then nothing may fail for a while: each time that the disk fails soon after it was good, for twice as long.
"""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster_state import ClusterState, newest
from hamgr.core.effects import Kind, Persist, Record, Reply, Send, StateRecord, TrialRecord
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.outbox import Outbox
from hamgr.core.local.this_node import ThisNode
from hamgr.core.messages import ForwardReply, microseconds

LONGEST_QUIET = 16
"""Deadtimes without a failure that are asked for at most, before the disk counts as good again."""

SOON = 16
"""So many times the quiet time that was asked for last, a failure counts as the same one again."""


@dataclass(frozen=True, slots=True)
class Unwritten:
    """A record that is not on disk, with the answers to operators that waited for it."""

    serial: int
    record: Record | None
    answers: tuple[Reply | Send, ...]


class Disk:
    """The records of one node. state: the cluster state on its disk, and said_us: when it came there, in this life.
    pending: serial -> what is on its way. failure: why the disk can't be written; "" while it can."""

    def __init__(self, me: ThisNode, outbox: Outbox, agenda: Agenda, state: ClusterState) -> None:
        self._me = me
        self._outbox = outbox
        self._agenda = agenda
        self.state = state
        self.said_us = 0
        self.serial = 0
        self.pending: dict[int, Record] = {}
        self._behind: dict[int, list[int]] = {}
        """Record -> the records of the same step that are dropped when it can't be written."""
        self._answers: dict[int, list[Reply | Send]] = {}
        """Record -> the answers to operators that wait for it."""
        self.failure = ""
        self._retry_at = float("inf")
        self._quiet = 0.0
        """Seconds without a failure that are asked for."""
        self._good_since = float("inf")
        """When the first trial after the last failure succeeded."""
        self._ok_at = float("-inf")

    def persist(self, record: Record) -> None:
        self.serial += 1
        self.pending[self.serial] = record
        self._outbox.emit(Persist(self.serial, record))

    def store(self, state: ClusterState) -> None:
        """If it is newer than what we have."""
        if state.stamp > self.state_soon.stamp and not self.failure:
            self.persist(StateRecord(state))

    @property
    def state_soon(self) -> ClusterState:
        """What is on the disk when all that is on its way there has come."""
        coming = [record.state for record in self.pending.values() if isinstance(record, StateRecord)]
        return max([self.state, *coming], key=lambda state: state.stamp)

    def written(self, now: float, serial: int) -> Record | None:
        """This record is on disk."""
        record = self.pending.pop(serial, None)
        self._behind.pop(serial, None)
        self._answers.pop(serial, None)
        self._agenda.decide_anew()
        if isinstance(record, StateRecord):
            self.state = newest(self.state, record.state)
            self.said_us = microseconds(now)
        return record

    # -- a disk that fails --------------------------------------------------------------------------------------

    def try_again(self, now: float) -> None:
        """Once a keepalive: see whether a disk that failed can be written again, when it is time for that."""
        if now >= self._retry_at:
            self._retry_at = now + self._me.spec.timing.deadtime
            self.persist(TrialRecord())

    def tried(self, now: float) -> bool:
        """A trial is on disk. Is the disk good again?"""
        if not self.failure:
            return False
        self._good_since = min(self._good_since, now)
        if now < self._good_since + self._quiet:
            return False
        self.failure = ""
        self._retry_at = float("inf")
        self._ok_at = now
        name = self._me.name
        self._outbox.tell(Kind.DISK_OK, f"the state directory of {name} can be written again", name)
        self._agenda.report_soon()
        return True

    def failed(self, now: float, serial: int, reason: str) -> list[Unwritten]:
        """This record can't be written, and so those behind it are not either."""
        if not self.failure:
            name, deadtime = self._me.name, self._me.spec.timing.deadtime
            text = f"the state directory of {name} can't be written ({reason}): it neither votes nor runs groups"
            self._outbox.tell(Kind.DISK_FAILED, text, name)
            again = now < self._ok_at + SOON * self._quiet
            self._quiet = min(2 * self._quiet, LONGEST_QUIET * deadtime) if again else deadtime
        self._good_since = float("inf")
        self.failure = reason
        self._retry_at = now + self._me.spec.timing.deadtime
        self._agenda.report_soon()
        dropped = [serial, *self._behind.pop(serial, [])]
        for one in dropped:
            self._behind.pop(one, None)
        return [Unwritten(one, self.pending.pop(one, None), tuple(self._answers.pop(one, ()))) for one in dropped]

    def note_barriers(self) -> None:
        """When a record can't be written, the host drops what stands behind it, further records included."""
        effects = self._outbox.ordered
        serials = [effect.serial for effect in effects if isinstance(effect, Persist)]
        for index, serial in enumerate(serials):
            self._behind[serial] = serials[index + 1 :]
        barrier = 0
        for effect in effects if serials else []:
            if isinstance(effect, Persist):
                barrier = effect.serial
            elif barrier and (isinstance(effect, Reply) or (isinstance(effect, Send) and _answers(effect))):
                self._answers.setdefault(barrier, []).append(effect)


def _answers(message: Send) -> bool:
    return isinstance(message.body, ForwardReply)
