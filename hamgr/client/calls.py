"""`AsyncClient`: every question and request, with the rule for which of them may be sent again."""

from __future__ import annotations

import copy
import os
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Any, Self, TypeVar

import grpc

from hamgr.client import logins
from hamgr.client.connection import Connection, turned_away
from hamgr.client.errors import ClientError, NotAnswering, OutcomeUnknown, Refused
from hamgr.client.journal import Journal, Pages
from hamgr.client.routes import NetworkRoute, Route, SocketRoute
from hamgr.client.values import Event, Explanation, event_from_proto, group_from_proto, status_from_proto
from hamgr.client.watching import AsyncWatch
from hamgr.client.wires import AsyncWire, Wire
from hamgr.config.default_paths import DEFAULT_ADMIN_SOCKET
from hamgr.core.status import Status
from hamgr.machine.operator_name import operator
from hamgr.machine.words import LOST_ON_THE_WAY
from hamgr.v1 import admin_pb2 as pb

READ_TIMEOUT = 5.0
ANSWER_TIMEOUT = 120.0
"""Seconds. A request waits for its effect: stops, fencing, starts."""

_T = TypeVar("_T")


class AsyncClient:
    """cluster: a name from `hamgr login`. node: ask only this node of it. Without a cluster: this machine's hamgrd.

    It connects at the first call. Every method raises ClientError. A request returns the cluster's answer in words.
    """

    _wire: Wire = AsyncWire()

    def __init__(
        self, cluster: str | logins.Login | None = None, *, node: str = "", socket: str | Path | None = None
    ) -> None:
        if (socket is not None and cluster is not None) or (node and cluster is None):
            raise ValueError("allowed: a cluster, a cluster with a node, or a socket")
        self._route: Route
        self._node = node
        self.cluster = ""
        """Its name here; "" for this machine's hamgrd."""
        if cluster is None:
            path = Path(socket or os.environ.get("HAMGR_SOCKET") or DEFAULT_ADMIN_SOCKET)
            self._route = SocketRoute(self._wire, path)
        else:
            login = logins.load(cluster) if isinstance(cluster, str) else cluster
            self._route, self.cluster = NetworkRoute(self._wire, login), login.name

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        await self._route.close()

    # -- questions ----------------------------------------------------------------------------------------------

    async def status(self) -> Status:
        return status_from_proto(await self.read("GetStatus", pb.StatusRequest()))

    async def explain(self, group: str) -> Explanation:
        """Why the group runs where it does."""
        reply = await self.read("Explain", pb.ExplainRequest(group=group))
        if not reply.HasField("group"):
            raise Refused(reply.problem)
        return Explanation(group_from_proto(reply.group), reply.by, reply.epoch, reply.arbiter, reply.problem)

    async def links(self) -> pb.LinksReport:
        """The links of the node that answers."""
        report: pb.LinksReport = await self.read("GetLinks", pb.LinksRequest())
        return report

    async def keys(self) -> pb.KeysReport:
        report: pb.KeysReport = await self.read("GetKeys", pb.KeysRequest())
        return report

    async def describe(self) -> pb.Description:
        description: pb.Description = await self.read("Describe", pb.DescribeRequest())
        return description

    async def events(self, past: int = 1000) -> list[Event]:
        """The newest events of the node that answers, oldest first."""
        return list(map(event_from_proto, await self.read_stream("Watch", pb.WatchRequest(past=past))))

    async def journal(
        self,
        *,
        since: float = 0,
        until: float = 0,
        group: str = "",
        node: str = "",
        kinds: Sequence[str] = (),
        last: int = 0,
    ) -> Journal:
        """The past events of all nodes, oldest first. Times are seconds since 1970. last: only the newest so many."""
        wanted = pb.EventsRequest(since=since, until=until, group=group, node=node, kinds=kinds, last=last)
        pages, one_node = Pages(wanted), await self.pinned()
        while (request := pages.next_request()) is not None:
            pages.take(await one_node.read("GetEvents", request))
        return pages.journal()

    def watch(self, past: int = 0, *, resume: bool = True) -> AsyncWatch:
        """The newest `past` events, and then all that come. Without `resume`, a broken connection raises."""
        return AsyncWatch(self._route, self._node, past, resume)

    # -- requests -----------------------------------------------------------------------------------------------

    async def takeover(self, group: str, node: str = "") -> str:
        """Move the group to the node, and hold it there until `release`."""
        request = pb.TakeoverRequest(group=_named(group), node=self._target(node))
        return await self.request("Takeover", request)

    async def release(self, group: str) -> str:
        return await self.request("Release", pb.ReleaseRequest(group=_named(group)))

    async def standby(self, node: str = "", *, groups: str = "", force: bool = False) -> str:
        """Move all groups off the node, until `online`."""
        return await self.request("Standby", pb.StandbyRequest(node=self._target(node), groups=groups, force=force))

    async def online(self, node: str = "") -> str:
        return await self.request("Standby", pb.StandbyRequest(node=self._target(node), online=True))

    async def cleanup(self, group: str, node: str = "") -> str:
        """Forget the group's failures on the node."""
        return await self.request("Cleanup", pb.CleanupRequest(group=_named(group), node=self._target(node)))

    async def maintenance(
        self, on: bool, *, node: str | None = None, group: str | None = None, network: bool = False
    ) -> str:
        """Of the whole cluster; or of one node, one group, or the network."""
        what: dict[str, Any] = {"network": True} if network else {}
        what |= {key: _named(name) for key, name in (("node", node), ("group", group)) if name is not None}
        if len(what) > 1:
            raise ValueError("allowed: one of node, group and network")
        if what:
            return await self.request("MaintenanceOf", pb.MaintenanceOfRequest(on=on, **what))
        return await self.request("Maintenance", pb.MaintenanceRequest(on=on))

    async def confirm(self, name: str | None = None) -> str:
        """Approve what waits for a human: for this node or group, or everything."""
        return await self.request("Confirm", pb.ConfirmRequest(name="" if name is None else _named(name)))

    async def fence(self, node: str) -> str:
        """Power the node off."""
        return await (await self.apart_from(node)).request("Fence", pb.FenceRequest(node=node))

    async def acknowledge_off(self, node: str) -> str:
        """Confirm that you saw the node off. If it still runs, data can be destroyed."""
        return await self.request("ConfirmFenced", pb.ConfirmFencedRequest(node=node))

    def _target(self, node: str) -> str:
        if self.cluster and not node:
            raise Refused('name the node: there is no "this node" over the network')
        return node

    # -- for hamgr's own commands: any method of admin.proto ----------------------------------------------------

    async def pinned(self, node: str = "") -> Self:
        """A client that asks only this node, or the one that we would ask now. It is closed with this client."""
        other = copy.copy(self)
        other._node = node or self._node or (await self._route.choose()).node
        return other

    async def apart_from(self, victim: str) -> Self:
        """As `pinned`, but to another node if one answers: the victim would not live to tell the outcome."""
        if self._node or not self.cluster:
            return self
        try:
            return await self.pinned((await self._route.choose(avoid=[victim])).node)
        except NotAnswering:
            return await self.pinned()

    async def read(self, method: str, request: Any, timeout: float = READ_TIMEOUT) -> Any:
        """A call that changes nothing. If its node fails, each other node gets a turn."""
        return await self._retried(lambda connection: connection.ask(method, request, timeout))

    async def read_stream(self, method: str, request: Any, timeout: float | None = READ_TIMEOUT) -> list[Any]:
        """As `read`, for a stream that ends."""
        return await self._retried(lambda connection: connection.collect(method, request, timeout))

    async def _retried(self, call: Callable[[Connection], Awaitable[_T]]) -> _T:
        failed: list[str] = []
        connection = await self._route.choose(self._node)
        while True:
            try:
                return await call(connection)
            except grpc.RpcError as error:
                problem = self._failed(connection, error)
            if self._node or not self.cluster or not isinstance(problem, NotAnswering):
                raise problem
            failed.append(connection.node)
            try:
                connection = await self._route.choose(avoid=failed)
            except NotAnswering:
                raise problem from None

    async def change(self, method: str, request: Any, timeout: float = ANSWER_TIMEOUT) -> Any:
        """A call that changes something. It is sent once, to a node that has just answered."""
        if hasattr(request, "operator") and not request.operator:
            request.operator = operator()
        connection = await self._route.choose(self._node)
        try:
            return await connection.ask(method, request, timeout)
        except grpc.RpcError as error:
            problem = self._failed(connection, error)
            if not isinstance(problem, NotAnswering) or turned_away(error):
                raise problem from None
        hamgr = f"hamgr --cluster {self.cluster}" if self.cluster else "hamgr"
        raise OutcomeUnknown(
            f"the outcome is unknown: {problem}. The request may still be carried out."
            f" Before you repeat it, look at `{hamgr} status` and `{hamgr} audit`"
        )

    async def request(self, method: str, request: Any, timeout: float = ANSWER_TIMEOUT) -> str:
        """As `change`, for a method that returns an `Answer`."""
        answer: pb.Answer = await self.change(method, request, timeout)
        if answer.done:
            return answer.text
        if LOST_ON_THE_WAY.match(answer.text):
            raise OutcomeUnknown(f"the outcome is unknown: {answer.text}")
        raise Refused(answer.text)

    def _failed(self, connection: Connection, error: grpc.RpcError) -> ClientError:
        self._route.retire(connection)
        return connection.explained(error)


def _named(name: str) -> str:
    """To hamgrd an empty name means all, but a script's empty variable never does."""
    if not name:
        raise Refused("found an empty name: is a variable not set?")
    return name
