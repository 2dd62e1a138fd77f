"""The admin service of a daemon: gRPC on a Unix socket that only its owner can open."""

from __future__ import annotations

import json
import os
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

import grpc

from hamgr.admin.audit.recorder import Recorder
from hamgr.admin.calls import Audit, Checked, caller_of, unrecorded
from hamgr.admin.changeover import ChangeoverHandler
from hamgr.admin.convert import event_to_proto, status_to_proto
from hamgr.admin.description import DescriptionHandler
from hamgr.admin.drbd import DrbdPeerHandler
from hamgr.admin.fences import FenceHandler
from hamgr.admin.gaps import Gaps
from hamgr.admin.history import FenceHistory
from hamgr.admin.inquiries import InquiryHandler
from hamgr.admin.journal.journal import Journal
from hamgr.admin.keys import KeysHandler
from hamgr.admin.links import LinksHandler
from hamgr.admin.push import PushHandler
from hamgr.admin.report.handler import ReportHandler
from hamgr.admin.running_node import RunningNode
from hamgr.admin.socket_file import AdminError, free
from hamgr.core.events import Verb
from hamgr.links.convert import past_fence_out
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1 import admin_pb2_grpc

_PRIVATE = 0o177
"""The umask under which the socket is made: 0600 from its first moment."""

CLIENTS = 100
"""Connections at a time. Each takes one of the files that links, scripts and fence agents need too."""

_LIMITS = (
    ("grpc.max_allowed_incoming_connections", CLIENTS),
    ("grpc.server_handshake_timeout_ms", 5_000),  # of who connects and says nothing
    ("grpc.max_connection_idle_ms", 60_000),  # of who asks nothing any more
)


class DrillHandler(Protocol):
    """`hamgr.drill` answers. It stands above this service."""

    async def report(self) -> pb.DrillReport: ...

    async def run(self, request: pb.RunDrillsRequest) -> pb.Answer:
        """Answers when the proofs have begun. `report` then tells how they go."""
        ...


@dataclass(frozen=True, slots=True)
class Handlers:
    """They answer the calls that the node does not answer itself."""

    links: LinksHandler
    keys: KeysHandler
    push: PushHandler
    history: FenceHistory
    test_alerts: Callable[[str, str], Awaitable[pb.TestAlertsReply]]
    """Takes the names of the alert and of the operator."""
    drbd: DrbdPeerHandler
    fences: FenceHandler
    inquiries: InquiryHandler
    changeover: ChangeoverHandler
    description: DescriptionHandler
    audit: Recorder
    report: ReportHandler
    journal: Journal
    drills: DrillHandler


class AdminServer:
    """Opens with `start`, ends with `close`."""

    def __init__(self, path: Path, host: RunningNode, handlers: Handlers, audit: Audit = unrecorded) -> None:
        self._path = path
        self._service: Any = Checked(Service(host, handlers), audit)
        self._server: grpc.aio.Server | None = None

    async def start(self) -> None:
        """Raises AdminError."""
        free(self._path)
        server = grpc.aio.server(options=_LIMITS)
        admin_pb2_grpc.add_AdminServicer_to_server(self._service, server)
        before = os.umask(_PRIVATE)
        try:
            server.add_insecure_port(f"unix:{self._path}")
        except RuntimeError as error:
            raise AdminError(f"admin socket {self._path}: can't be opened: {error}") from None
        finally:
            os.umask(before)
        await server.start()
        self._server = server

    async def close(self) -> None:
        if self._server is not None:
            await self._server.stop(0.5)
            self._path.unlink(missing_ok=True)
            self._server = None


class Service(admin_pb2_grpc.AdminServicer):
    """The calls. A node that isn't named is the daemon's own."""

    def __init__(self, host: RunningNode, handlers: Handlers) -> None:
        self._host = host
        self._handlers = handlers
        self._gaps = Gaps(host.free_for)

    async def Describe(self, request: pb.DescribeRequest, context: Any) -> pb.Description:
        return self._handlers.description.describe(self._host.overview(), caller_of(request, context))

    async def GetConfig(self, request: pb.ConfigRequest, context: Any) -> pb.ConfigText:
        return await self._handlers.description.config()

    async def TestFences(self, request: pb.TestFencesRequest, context: Any) -> AsyncIterator[pb.FenceTrial]:
        async for tried in self._handlers.fences.try_all():
            trial = json.dumps(tried.trial.as_dict()) if tried.trial else ""
            yield pb.FenceTrial(tester=tried.tester, device=tried.device, json=trial, problem=tried.problem)

    async def FenceDrbdPeer(self, request: pb.FenceDrbdPeerRequest, context: Any) -> pb.FenceDrbdPeerReply:
        verdict = await self._handlers.drbd.fence_peer(request.resource, request.peer, request.patience)
        return pb.FenceDrbdPeerReply(code=verdict.answer, text=verdict.text)

    async def TestAlerts(self, request: pb.TestAlertsRequest, context: Any) -> pb.TestAlertsReply:
        return await self._handlers.test_alerts(request.alert, request.operator)

    async def StageConfig(self, request: pb.StageConfigRequest, context: Any) -> pb.StageConfigReply:
        staged = await self._handlers.push.stage(request.text, request.check_only)
        verdicts = [
            pb.ConfigVerdictOfNode(
                node=verdict.node, problems=verdict.problems, notes=verdict.notes, warnings=verdict.warnings
            )
            for verdict in staged.verdicts
        ]
        return pb.StageConfigReply(digest=staged.digest, verdicts=verdicts)

    async def SwitchConfig(self, request: pb.SwitchConfigRequest, context: Any) -> pb.Answer:
        done, text = await self._handlers.push.switch(request.digest, request.operator)
        return pb.Answer(done=done, text=text)

    async def GetKeys(self, request: pb.KeysRequest, context: Any) -> pb.KeysReport:
        return self._handlers.keys.report()

    async def ReloadKeys(self, request: pb.ReloadKeysRequest, context: Any) -> pb.Answer:
        done, text = await self._handlers.keys.reload(request.operator, request.force)
        return pb.Answer(done=done, text=text)

    async def GetLinks(self, request: pb.LinksRequest, context: Any) -> pb.LinksReport:
        return self._handlers.links.report()

    async def GetStatus(self, request: pb.StatusRequest, context: Any) -> pb.ClusterStatus:
        description = self._handlers.description
        return await self._gaps.run(lambda: description.with_addresses(status_to_proto(self._host.status())))

    async def Explain(self, request: pb.ExplainRequest, context: Any) -> pb.ExplainReply:
        return await self._handlers.inquiries.explain(request.group)

    async def PlanRebalance(self, request: pb.PlanRebalanceRequest, context: Any) -> pb.RebalancePlan:
        return await self._handlers.inquiries.plan(tuple(request.groups))

    async def Rebalance(self, request: pb.RebalanceRequest, context: Any) -> pb.Answer:
        scope = tuple(request.groups)
        done, text = await self._host.ask(Verb.REBALANCE, request.node, request.group, request.operator, groups=scope)
        return pb.Answer(done=done, text=text)

    async def Watch(self, request: pb.WatchRequest, context: Any) -> AsyncIterator[pb.Event]:
        if not request.follow:
            for event in self._host.events.past(request.past):
                yield event_to_proto(event)
            return
        subscription = self._host.events.subscribe(request.past)
        try:
            # The caller learns from the headers that from now on it misses nothing.
            await context.send_initial_metadata(())
            async for event in subscription:
                yield event_to_proto(event)
        finally:
            subscription.close()

    async def Standby(self, request: pb.StandbyRequest, context: Any) -> pb.Answer:
        verb = Verb.ONLINE if request.online else Verb.STANDBY
        done, text = await self._host.ask(
            verb, self._or_own(request.node), request.groups, request.operator, force=request.force
        )
        return pb.Answer(done=done, text=text)

    async def Takeover(self, request: pb.TakeoverRequest, context: Any) -> pb.Answer:
        return await self._ask(Verb.TAKEOVER, self._or_own(request.node), request.group, request.operator)

    async def Release(self, request: pb.ReleaseRequest, context: Any) -> pb.Answer:
        return await self._ask(Verb.RELEASE, "", request.group, request.operator)

    async def Fence(self, request: pb.FenceRequest, context: Any) -> pb.Answer:
        return await self._ask(Verb.FENCE, request.node, "", request.operator)

    async def ConfirmFenced(self, request: pb.ConfirmFencedRequest, context: Any) -> pb.Answer:
        return await self._ask(Verb.CONFIRM_FENCED, request.node, "", request.operator)

    async def GetFenceHistory(self, request: pb.FenceHistoryRequest, context: Any) -> pb.FenceHistory:
        return pb.FenceHistory(fences=map(past_fence_out, self._handlers.history.of(request.node)))

    async def GetAudit(self, request: pb.AuditRequest, context: Any) -> pb.AuditRecord:
        return await self._handlers.audit.search(request)

    async def GetEvents(self, request: pb.EventsRequest, context: Any) -> pb.EventRecord:
        return await self._handlers.journal.search(request)

    async def GetDrills(self, request: pb.DrillsRequest, context: Any) -> pb.DrillReport:
        return await self._handlers.drills.report()

    async def RunDrills(self, request: pb.RunDrillsRequest, context: Any) -> pb.Answer:
        return await self._handlers.drills.run(request)

    async def GetReport(self, request: pb.ReportRequest, context: Any) -> AsyncIterator[pb.NodeReport]:
        async with aclosing(self._handlers.report.gather(request)) as reports:
            async for report in reports:
                yield report

    async def Confirm(self, request: pb.ConfirmRequest, context: Any) -> pb.Answer:
        is_node = any(node.name == request.name for node in self._host.overview().nodes)
        node, group = (request.name, "") if is_node else ("", request.name)
        return await self._ask(Verb.CONFIRM, node, group, request.operator)

    async def Cleanup(self, request: pb.CleanupRequest, context: Any) -> pb.Answer:
        if not request.group:
            return pb.Answer(done=False, text="the name of a group is missing")
        return await self._ask(Verb.CLEANUP, self._or_own(request.node), request.group, request.operator)

    async def Leave(self, request: pb.LeaveRequest, context: Any) -> pb.Answer:
        return await self._ask(Verb.LEAVE, "", "", request.operator)

    async def WithdrawConfig(self, request: pb.WithdrawConfigRequest, context: Any) -> pb.Answer:
        return await self._ask(Verb.WITHDRAW, "", "", request.operator)

    async def Maintenance(self, request: pb.MaintenanceRequest, context: Any) -> pb.Answer:
        if not request.on and (why := await self._handlers.changeover.why_maintenance_stays()):
            return pb.Answer(done=False, text=why)
        verb = Verb.MAINTENANCE_ON if request.on else Verb.MAINTENANCE_OFF
        return await self._ask(verb, "", "", request.operator)

    async def MaintenanceOf(self, request: pb.MaintenanceOfRequest, context: Any) -> pb.Answer:
        if not request.network:
            verb = Verb.PART_MAINTENANCE_ON if request.on else Verb.PART_MAINTENANCE_OFF
        elif not request.on and (why := await self._handlers.changeover.why_maintenance_stays()):
            return pb.Answer(done=False, text=why)
        else:
            verb = Verb.NETWORK_MAINTENANCE_ON if request.on else Verb.NETWORK_MAINTENANCE_OFF
        return await self._ask(verb, request.node, request.group, request.operator)

    async def Changeover(self, request: pb.ChangeoverRequest, context: Any) -> pb.ChangeoverReport:
        return await self._handlers.changeover.survey(request.commit)

    async def OverrideQuorum(self, request: pb.OverrideQuorumRequest, context: Any) -> pb.Answer:
        done, text = await self._host.ask(Verb.OVERRIDE, "", "", request.operator, nodes=tuple(request.off))
        return pb.Answer(done=done, text=text)

    async def AcceptArbiter(self, request: pb.AcceptArbiterRequest, context: Any) -> pb.Answer:
        done, text = await self._host.ask(Verb.ACCEPT_ARBITER, "", "", request.operator, request.store)
        return pb.Answer(done=done, text=text)

    def _or_own(self, node: str) -> str:
        return node or self._host.overview().node

    async def _ask(self, verb: Verb, node: str, group: str, operator: str) -> pb.Answer:
        done, text = await self._host.ask(verb, node, group, operator)
        return pb.Answer(done=done, text=text)
