"""The trials of the fence devices as a proof. `hamgr.fencing.device_monitor` plans them, and tells what fails."""

from __future__ import annotations

import asyncio
import logging
import time
from collections.abc import Iterator

from hamgr.config.proofs import FAILED, FENCE, PASSED, PENDING, RUNNING
from hamgr.fencing.device_monitor import DeviceWatch, cure
from hamgr.v1 import admin_pb2 as pb

log = logging.getLogger("hamgr")


class FenceProof:
    def __init__(self, node: str, devices: DeviceWatch) -> None:
        self._node = node
        self._devices = devices
        self._asked = asyncio.Event()
        self._running = False

    def ask(self) -> None:
        self._asked.set()

    async def run(self) -> None:
        """Until it is cancelled."""
        while await self._asked.wait():
            self._asked.clear()
            self._running = True
            try:
                await self._devices.try_now()
            except Exception:
                log.exception(
                    "this is a fault of hamgr; please report it: a trial of the fence devices ended too early"
                )
            self._running = False

    def rows(self) -> Iterator[pb.DrillResult]:
        now, tried = time.time(), {one.name: one for one in self._devices.status()}
        for name, left in self._devices.plan().items():
            row = pb.DrillResult(proof=FENCE, node=self._node, subject=name, due=0.0 if left is None else now + left)
            if (one := tried.get(name)) is None:
                row.result, row.text = PENDING, "not run yet" if row.due else "only on request"
            elif one.good:
                row.result, row.text = PASSED, f"{self._node} can use it to fence {one.node}"
            else:
                row.result, row.text = FAILED, f"{self._node} can't use it: {one.detail}"
                row.cure = cure(one.node, self._node)
            row.time = now - one.tried_ago if one is not None else 0.0
            yield row
        if self._running or self._asked.is_set():
            yield pb.DrillResult(proof=FENCE, node=self._node, result=RUNNING)
