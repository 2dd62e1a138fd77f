"""The configurations that a node has on its disk: the one that it runs, and those that it could switch to."""

from __future__ import annotations

from hamgr.core.durable import Durable
from hamgr.core.effects import AppliedRecord
from hamgr.core.events import ConfigStaged
from hamgr.core.local.agenda import Agenda
from hamgr.core.local.disk import Disk
from hamgr.core.local.own_groups import OwnGroups
from hamgr.core.local.this_node import ThisNode


class StagedConfigs:
    """applied: the version that this node's file was last brought to."""

    def __init__(self, me: ThisNode, agenda: Agenda, disk: Disk, own_groups: OwnGroups, durable: Durable) -> None:
        self._me = me
        self._agenda = agenda
        self._disk = disk
        self._own_groups = own_groups
        self.applied = durable.applied
        self._idle = {staged.digest: staged.idle for staged in durable.staged}
        """Digest -> the groups that must be stopped here for a switch to it."""

    def note(self) -> None:
        """What runs here is what is committed: write down that there is nothing to be done about it."""
        committed = self._disk.state.config
        if committed.version > self.applied and committed.digest == self._me.config and not self._disk.failure:
            self.applied = committed.version
            self._disk.persist(AppliedRecord(committed.version))
            self._agenda.beat_soon()

    def staged(self, event: ConfigStaged) -> None:
        """A configuration is on disk here, and could be switched to once its idle groups are stopped."""
        self._idle.pop(event.digest, None)
        self._idle[event.digest] = event.idle
        self._agenda.beat_soon()
        self._agenda.decide_anew()

    def said(self) -> str:
        """What our heartbeats say: the configuration that is proposed, else the newest one, if it is staged and what it
        changes is stopped here."""
        digest = self._disk.state.proposed.digest
        if digest not in self._idle:
            digest = next(reversed(self._idle), "")
        return digest if digest and digest != self._me.config and not self.active(digest) else ""

    def active(self, digest: str) -> list[str]:
        """The groups that still keep this node from switching to a staged configuration."""
        groups = self._own_groups.groups
        return [name for name in self._idle[digest] if name in groups and not groups[name].may_change]

    def has(self, digest: str) -> bool:
        """The text of this configuration is on disk here."""
        return digest in self._idle

    @property
    def pending(self) -> bool:
        """A configuration is committed that this node does not run yet, and it has what it needs for that."""
        committed = self._disk.state.config
        return committed.version > self.applied and self.has(committed.digest)
