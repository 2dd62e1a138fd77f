"""Tells `hamgr changeover` how far each node is, and what the old manager runs there at this moment."""

from __future__ import annotations

import asyncio
import zlib
from collections.abc import Awaitable, Callable
from pathlib import Path

from google.protobuf.message import DecodeError

from hamgr.admin.inquiries import MOST, REPEAT
from hamgr.admin.peer_requests import IncomingRequests, Links, OutgoingRequests
from hamgr.core.cluster import GroupState
from hamgr.core.messages import Inquiry, InquiryTold, Packet
from hamgr.core.status import NodeStatus, Status
from hamgr.machine.words import HEARD
from hamgr.state.changeover import Step, read_step, write_step
from hamgr.state.store import StoreError
from hamgr.v1 import admin_pb2 as pb

LOOK, COMMIT = "changeover", "changeover-commit"

FIRST_NUMBER = 1 << 31
"""`hamgr.admin.inquiries` uses the same messages, with the numbers below."""

PATIENCE = 60.0
"""Seconds in which a node must have probed all groups."""


class ChangeoverHandler:
    """look: probes a group. health_known: whether all health checks have come to a result. only_watches: this
    hamgrd started beside the old manager."""

    def __init__(
        self,
        state_dir: Path,
        status: Callable[[], Status],
        links: Links,
        look: Callable[[str], Awaitable[tuple[GroupState, str]]],
        health_known: Callable[[], bool],
        only_watches: bool,
    ) -> None:
        self._only_watches = only_watches
        self._state_dir, self._status, self._look, self._health_known = state_dir, status, look, health_known
        self._asked: OutgoingRequests[InquiryTold] = OutgoingRequests(links)
        self._served: IncomingRequests[InquiryTold] = IncomingRequests(links)

    async def why_maintenance_stays(self) -> str:
        try:
            step = await asyncio.to_thread(read_step, self._state_dir)
        except StoreError as error:
            return str(error)
        text = "the old cluster manager may still run. Use `hamgr changeover finish` or `hamgr changeover back`"
        return text if step.needs_maintenance else ""

    async def survey(self, commit: bool) -> pb.ChangeoverReport:
        """commit: the retired nodes give up their way back."""
        status, about = self._status(), COMMIT if commit else LOOK
        asked = (self._own(LOOK) if node.name == status.node else self._ask(node, about) for node in status.nodes)
        return pb.ChangeoverReport(nodes=await asyncio.gather(*asked))

    async def _ask(self, node: NodeStatus, about: str) -> pb.ChangeoverOfNode:
        question = Inquiry(FIRST_NUMBER + self._asked.number(), about, ())
        for _ in range(int(PATIENCE / REPEAT)):
            node = next(one for one in self._status().nodes if one.name == node.name)
            if node.state not in HEARD:
                break
            if told := await self._asked.ask(node.name, node.incarnation, question.request, question, REPEAT):
                return _unpacked(node.name, told)
        return pb.ChangeoverOfNode(node=node.name, problem="its hamgrd does not answer")

    def takes(self, packet: Packet) -> bool:
        match packet.body:
            case Inquiry() as question if question.about in (LOOK, COMMIT):
                self._served.serve(packet.sender, packet.incarnation, question.request, lambda: self._serve(question))
            case InquiryTold() as told if told.request >= FIRST_NUMBER:
                self._asked.told(packet.sender, told.request, told)
            case _:
                return False
        return True

    async def _serve(self, question: Inquiry) -> InquiryTold:
        return InquiryTold(question.request, zlib.compress((await self._own(question.about)).SerializeToString()))

    async def _own(self, about: str) -> pb.ChangeoverOfNode:
        status = self._status()
        found = pb.ChangeoverOfNode(node=status.node, health_known=self._health_known())
        try:
            found.step = await asyncio.to_thread(read_step, self._state_dir)
            if found.step == Step.RETIRED and self._only_watches:
                found.step = Step.PREPARED  # `retire` has not restarted this hamgrd yet, so it could never take over
            if about == COMMIT and found.step == Step.RETIRED:
                await asyncio.to_thread(write_step, self._state_dir, Step.NONE)
                found.step = Step.NONE
        except StoreError as error:
            found.problem = str(error)
        # The status is too old: hamgrd does not monitor a stopped group, and the old manager may have started it.
        for group in status.groups if status.maintenance else ():
            state, detail = await self._look(group.name)
            if state is GroupState.STARTED:
                found.running.append(group.name)
            elif state is not GroupState.STOPPED:
                found.partial[group.name] = detail
        return found

    async def close(self) -> None:
        await self._served.close()


def _unpacked(node: str, told: InquiryTold) -> pb.ChangeoverOfNode:
    try:
        if not told.problem:
            return pb.ChangeoverOfNode.FromString(zlib.decompressobj().decompress(told.card, MOST))
    except (zlib.error, DecodeError):
        pass
    return pb.ChangeoverOfNode(node=node, problem="it runs another version of hamgr")
