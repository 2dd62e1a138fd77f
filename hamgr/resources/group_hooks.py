"""What a group does for its hooks, which can't see for themselves where the group runs."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

from hamgr.machine.spare import lack
from hamgr.resources.resource import Notified, Surroundings
from hamgr.resources.started_groups import StartRecord

LOOK_AGAIN = 0.25
"""Seconds between two looks whether another node has the group, while a hook waits for that."""


class GroupHooks:
    def __init__(self, hooks: Sequence[Notified], surroundings: Surroundings, record: StartRecord | None) -> None:
        self._hooks = hooks
        self._around = surroundings
        self._record = record
        self._was_maintenance = surroundings.hands_off()

    async def follow(self, others_run: bool) -> None:
        """In a probe. If another manager started the group, it ran the hooks' commands too. It may still move the group
        during the maintenance, so only the probe after it is final."""
        maintenance = self._around.hands_off()
        if self._hooks and (maintenance or self._was_maintenance):
            foreign = others_run and (self._record is None or await self._record.is_blank())
            for hook in self._hooks:
                await hook.presume(foreign)
                if not maintenance:
                    await hook.adopt()
        self._was_maintenance = maintenance

    @property
    def owe_reserve(self) -> bool:
        return self._around.candidate and any(hook.owes_reserve for hook in self._hooks)

    async def reserve(self) -> None:
        """Run each `reserve` once, when this node is the reserve. To be cancelled before a start or a stop."""
        for hook in self._hooks:
            while hook.owes_reserve:
                await asyncio.sleep(LOOK_AGAIN)
                try:
                    if self._around.is_reserve():
                        await hook.reserve()
                except Exception as error:
                    if not lack(error):
                        raise
