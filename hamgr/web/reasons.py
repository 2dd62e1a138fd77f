"""Adds the coordinator's reasons to the status of a follower, which does not know why a group runs or waits."""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
from dataclasses import dataclass, replace

from hamgr.client import AsyncClient, ClientError, GroupState, Status
from hamgr.core.status import GroupStatus

MOST_QUESTIONS = 4
"""In one round. Each one travels over the cluster's links."""

TIMEOUT, AGAIN_WHILE_WAITING, AGAIN = 0.5, 4.0, 60.0
"""Seconds."""


@dataclass(frozen=True, slots=True)
class _Answer:
    """It holds while the follower's own view of the group is `about`. due: when to ask again, monotonic seconds."""

    about: GroupStatus
    explained: GroupStatus
    due: float = -math.inf


class Reasons:
    def __init__(self) -> None:
        self._answers: dict[str, _Answer] = {}

    async def added_to(self, status: Status, client: AsyncClient) -> Status:
        before, self._answers = self._answers, {}
        if status.coordinator in ("", status.node):
            return status
        for group in status.groups:
            known = before.get(group.name)
            self._answers[group.name] = known if known and known.about == group else _Answer(group, group)
        # The status of this node must not wait for a coordinator that has died.
        with contextlib.suppress(ClientError, TimeoutError):
            async with asyncio.timeout(TIMEOUT):
                for answer in sorted(self._answers.values(), key=lambda one: one.due)[:MOST_QUESTIONS]:
                    if answer.due <= time.monotonic():
                        await self._ask(answer.about, client)
        return replace(status, groups=tuple(answer.explained for answer in self._answers.values()))

    async def _ask(self, group: GroupStatus, client: AsyncClient) -> None:
        reply = await client.explain(group.name)
        explained = replace(group, why=reply.group.why, waits=reply.group.waits)
        waiting = reply.problem or explained.waits or (group.enabled and group.state is not GroupState.STARTED)
        pause = AGAIN_WHILE_WAITING if waiting else AGAIN
        self._answers[group.name] = _Answer(group, explained, time.monotonic() + pause)
