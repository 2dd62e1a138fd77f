"""The checks of a copy: a machine's disk, name and keys that run on other hardware beside the original.

What must hold of a copy is less than of a node: nobody promises that it does anything useful. But what is active on it
counts as active, and it leads nobody as long as the original was not seen to be off since it was a member.
"""

from __future__ import annotations

from hamgr.core.effects import Announce, Fence, Record, StateRecord
from hamgr.core.messages import Body, Heartbeat, VoteReply
from hamgr.sim.checks.invariants import Checker
from hamgr.sim.checks.violation import Violation
from hamgr.sim.machines.machine import Machine
from hamgr.sim.machines.process import Process


class CopyChecker:
    """What must hold of a copy. whole: the checks of the real machines."""

    def __init__(self, whole: Checker, original: Machine) -> None:
        self._whole = whole
        self._original = original

    def sends(self, process: Process, to: str, body: Body) -> None:
        if isinstance(body, Heartbeat) and body.coordinator == process.name:
            self._leads("leads", body.epoch)
        elif isinstance(body, VoteReply) and body.granted:
            self._whole.votes.counts_vote(process.name, body.epoch, to)

    def fences(self, process: Process, order: Fence) -> None:
        self._leads(f"fences {order.node}", process.node.election.epoch)

    @property
    def _has_the_place(self) -> bool:
        """The original was off before a coordinator admitted the copy."""
        return self._whole.surely_off_at(self._original.name) > self._whole.member_since(self._original)

    def _leads(self, what: str, epoch: int) -> None:
        name = self._original.name
        if not self._has_the_place:
            raise Violation("copy", f"the copy of {name} {what} in epoch {epoch}, and {name} is not off")

    def group_starts(self, machine: Machine, group: str) -> None:
        if owners := self._whole.owners(group):
            raise Violation("one-owner", f"{machine.label} starts {group} while it is active on {' and '.join(owners)}")

    def activated(self, machine: Machine, group: str) -> None:
        self._whole.activated(machine, group)

    def deactivated(self, machine: Machine, group: str) -> None:
        self._whole.deactivated(machine, group)

    def announces(self, process: Process, announce: Announce) -> None:
        """Whatever it believes."""

    def touches(self, process: Process, group: str) -> None:
        """It has no part in a maintenance."""

    def exits(self, process: Process) -> None:
        """Nobody counts on its farewell."""

    def persisted(self, process: Process, record: Record) -> None:
        """Nobody counts on its disk, before it has the original's place."""
        if isinstance(record, StateRecord) and self._has_the_place:
            self._whole.stores(self._original.name, record.state)
