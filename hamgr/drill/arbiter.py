"""The proof that this node reaches the arbiter, and that the arbiter's vote would count here."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable

from hamgr.config.model import Config
from hamgr.core.status import ArbiterStatus, Status
from hamgr.drill.results import Fault, Outcome

LOOKS = 20
"""Within the time that the arbiter gets for an answer."""


class ArbiterProof:
    def __init__(self, config: Config, overview: Callable[[], Status]) -> None:
        self._arbiter = config.arbiter
        self._overview = overview
        self._patience = 2 * config.spec.timing.deadtime
        self.subjects = ("",) if config.arbiter is not None else ()

    async def prove(self, *, asked: bool) -> list[Outcome]:
        """The node asks the arbiter with every heartbeat. Only an answer from now on counts."""
        began = time.monotonic()
        for _ in range(LOOKS):
            await asyncio.sleep(self._patience / LOOKS)
            waited, status = time.monotonic() - began, self._overview()
            arbiter = status.arbiter
            answered = arbiter.connected and arbiter.answered_ago is not None and arbiter.answered_ago < waited
            fault = _uncounted(arbiter) if answered else self._unreached(status.node, arbiter.detail)
            if fault is None:
                return [Outcome("", f"the arbiter answers {status.node}, and its vote counts")]
        return [Outcome("", "", (fault,) if fault else ())]

    def _unreached(self, node: str, detail: str) -> Fault:
        assert self._arbiter is not None
        if self._arbiter.disks:
            cure = f"Check that {node} can read and write {self._arbiter.disks[node]}"
        else:
            place = f"{self._arbiter.address} port {self._arbiter.port}"
            cure = f"Check that hamgr-arbiter runs, and the route and firewalls from {node} to {place}"
        return Fault("the way to the arbiter", f"{node} does not reach the arbiter: {detail or 'no answer'}", cure)


def _uncounted(arbiter: ArbiterStatus) -> Fault | None:
    if arbiter.voter and arbiter.votes:
        return None
    if arbiter.accepted not in ("", arbiter.store):
        why = "it is not the arbiter that the cluster knows"
        cure = "Bring the former arbiter back, or run `hamgr arbiter accept` to use this one"
    elif not arbiter.voter:
        why = arbiter.detail or "its record of this cluster is new or restored"
        cure = "Let all nodes reach it; `hamgr status` on each node shows which one does not"
    else:
        why, cure = "it is not among the voters yet", "Bring all nodes online; `hamgr status` shows who votes"
    return Fault("the arbiter's vote", f"the arbiter answers, but its vote does not count: {why}", cure)
