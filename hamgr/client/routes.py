"""Chooses the daemon that gets a call: this machine's, or the best node of a cluster that answers right now."""

from __future__ import annotations

import contextlib
import socket
import time
from abc import ABC, abstractmethod
from collections.abc import Collection
from pathlib import Path
from typing import Any

import grpc

from hamgr.client import certificates
from hamgr.client.connection import Connection
from hamgr.client.errors import CertificateError, ClientError, LoginError, NotAllowed, NotAnswering, NotRunning
from hamgr.client.logins import Login, file_of, with_port
from hamgr.client.wires import Wire
from hamgr.v1 import admin_pb2 as pb

CONNECT_TIMEOUT = 5.0
"""Seconds after which a silent node counts as away."""

FIRST_GRACE, GRACE = 1.0, 0.25
"""Seconds that we wait for the coordinator before another node will do. The first search includes TLS handshakes."""

_OPTIONS = (
    ("grpc.use_local_subchannel_pool", 1),  # a new channel must not inherit the back-off of an old one
    ("grpc.max_receive_message_length", 64 << 20),
)
_NETWORK_OPTIONS = (
    *_OPTIONS,
    ("grpc.enable_http_proxy", 0),  # https_proxy is meant for the web
    ("grpc.service_config_disable_resolution", 1),  # a DNS record must not turn retries on
    ("grpc.min_reconnect_backoff_ms", int(CONNECT_TIMEOUT * 1000)),  # gRPC's name for the time-out of a connect
    # A node without power closes no connection. hamgrd allows one ping a second.
    ("grpc.keepalive_time_ms", 2_000),
    ("grpc.keepalive_timeout_ms", 4_000),
    ("grpc.http2.ping_timeout_ms", 4_000),
    ("grpc.http2.max_pings_without_data", 0),
)

Endpoint = tuple[str, str]
"""A node's name, and one of its addresses."""


class Route(ABC):
    def __init__(self, wire: Wire) -> None:
        self.wire = wire
        self._open: dict[Endpoint, Connection] = {}
        self._retired: list[Connection] = []

    @abstractmethod
    async def choose(self, node: str = "", avoid: Collection[str] = ()) -> Connection:
        """A daemon that was there a moment ago. node: only this one. avoid: not these nodes. Raises ClientError."""

    def retire(self, connection: Connection) -> None:
        """The next call connects anew. Calls that are under way keep the old connection."""
        if self._open.get(endpoint := (connection.node, connection.address)) is connection:
            self._retired.append(self._open.pop(endpoint))

    async def _close_retired(self) -> None:
        while idle := next((one for one in self._retired if not one.busy), None):
            self._retired.remove(idle)
            await idle.close()

    async def close(self) -> None:
        connections, self._open, self._retired = [*self._open.values(), *self._retired], {}, []
        for connection in connections:
            await connection.close()


class SocketRoute(Route):
    def __init__(self, wire: Wire, path: Path) -> None:
        super().__init__(wire)
        self._path = str(path)

    async def choose(self, node: str = "", avoid: Collection[str] = ()) -> Connection:
        """A new connection is cheap here, and an old one may lead to a daemon that has restarted since."""
        await self._close_retired()
        self._probe()
        channel = self.wire.library.insecure_channel(f"unix:{self._path}", _OPTIONS)
        self._retired.append(Connection(self.wire, channel, "", self._path))
        return self._retired[-1]

    def _probe(self) -> None:
        """A plain connect says at once, and exactly, what gRPC would say late and vaguely."""
        try:
            with socket.socket(socket.AF_UNIX) as probe:
                probe.setblocking(False)
                probe.connect(self._path)
        except (FileNotFoundError, ConnectionRefusedError):
            raise NotRunning(f"hamgrd is not running here (nothing answers at {self._path}); start it") from None
        except OSError as error:
            raise NotAnswering(f"can't open {self._path}: {error.strerror or error}") from None


class NetworkRoute(Route):
    """Asks all nodes at once who they are, so a silent node costs no time while the coordinator answers."""

    def __init__(self, wire: Wire, login: Login) -> None:
        super().__init__(wire)
        self._login = login
        self._nodes = dict(login.nodes)
        self._last: dict[str, Endpoint] = {}
        """The last choice for each node that a caller has named, and for ""."""

    async def choose(self, node: str = "", avoid: Collection[str] = ()) -> Connection:
        await self._close_retired()
        if node and node not in self._nodes:
            await self.choose()  # it may have been added since the login
            if node not in self._nodes:
                known, file = ", ".join(self._nodes), file_of(self._login.name)
                raise LoginError(f"no address of node {node} is known (known are {known}): see {file}")
        calls: dict[Connection, Any] = {}
        try:
            self._last[node] = await self._search(node, avoid, calls)
        finally:
            for call in calls.values():
                call.cancel()
        return self._connection(self._last[node])

    async def _search(self, node: str, avoid: Collection[str], calls: dict[Connection, Any]) -> Endpoint:
        asked: set[Endpoint] = set()
        answers: dict[Endpoint, pb.Description] = {}
        failures: list[ClientError] = []
        until = time.monotonic() + 2 * CONNECT_TIMEOUT

        def ask(endpoints: Collection[Endpoint]) -> None:
            for name, address in endpoints:
                if (name, address) not in asked and node in ("", name) and name not in avoid:
                    asked.add((name, address))
                    connection = self._connection((name, address))
                    calls[connection] = connection.start("Describe", pb.DescribeRequest(), CONNECT_TIMEOUT)

        ask([self._last[node]] if node in self._last else [])
        if calls:
            await self.wire.wait(calls.values(), GRACE)
        while True:
            for connection in [one for one, call in calls.items() if call.done()]:
                try:
                    answer = await self._answer(connection, calls.pop(connection))
                except ClientError as error:
                    failures.append(error)
                    continue
                if node or answer.coordinator == answer.node:
                    return connection.node, connection.address
                answers[connection.node, connection.address] = answer
                until = min(until, time.monotonic() + (GRACE if self._last else FIRST_GRACE))
            ask([(name, address) for name, addresses in self._nodes.items() for address in addresses])
            if not calls or time.monotonic() >= until:
                break
            await self.wire.wait(calls.values(), until - time.monotonic())
        if not answers:
            raise self._why_none(node, failures)
        # A node that follows a coordinator passes requests on. One without a quorum can only tell its own view.
        return max(answers, key=lambda endpoint: bool(answers[endpoint].coordinator))

    async def _answer(self, connection: Connection, call: Any) -> pb.Description:
        try:
            answer: pb.Description = await self.wire.reply(call)
        except grpc.RpcError as error:
            self.retire(connection)
            raise _not_reached(connection, error) from None
        # One authority may serve many clusters, and their nodes may have the same names.
        if (answer.cluster, answer.node) != (self._login.cluster or answer.cluster, connection.node):
            raise LoginError(
                f"{connection.address} is node {answer.node} of {answer.cluster},"
                f" not node {connection.node} of {self._login.cluster or answer.cluster}"
            )
        for name, addresses in endpoints_in(answer).items():
            self._nodes.setdefault(name, addresses)  # the file wins: its user may have a tunnel
        return answer

    def _connection(self, endpoint: Endpoint) -> Connection:
        if endpoint not in self._open:
            node, address = endpoint
            options = (*_NETWORK_OPTIONS, ("grpc.ssl_target_name_override", node))
            credentials = certificates.credentials(self._login)
            channel = self.wire.library.secure_channel(f"dns:///{address}", credentials, options)
            self._open[endpoint] = Connection(self.wire, channel, node, address)
        return self._open[endpoint]

    def _why_none(self, node: str, failures: list[ClientError]) -> ClientError:
        certificates.check(self._login)
        for kind in (NotAllowed, CertificateError, LoginError):
            if texts := sorted({str(one) for one in failures if isinstance(one, kind)}):
                return kind("; ".join(texts))
        reasons = "; ".join(sorted(map(str, failures)))
        return NotAnswering(reasons if node else f"no node of {self._login.name} answers: {reasons}")


def endpoints_in(answer: pb.Description) -> dict[str, tuple[str, ...]]:
    """Of the nodes that have any."""
    found: dict[str, tuple[str, ...]] = {}
    for node in answer.nodes:
        for address in node.endpoints:
            with contextlib.suppress(ValueError):  # a newer daemon may know more kinds of addresses
                found[node.name] = (*found.get(node.name, ()), with_port(address))
    return found


_CAUSES: tuple[tuple[str, type[ClientError], str], ...] = (
    ("connection refused", NotAnswering, "refuses the connection (does hamgrd run, with [admin] listen?)"),
    ("no route", NotAnswering, "can't be reached"),
    ("unreachable", NotAnswering, "can't be reached"),
    ("timed out", NotAnswering, "is silent"),
    ("timeout", NotAnswering, "is silent"),
    ("resolv", NotAnswering, "has a host name that can't be resolved"),
    ("certificate has expired", CertificateError, "has an expired certificate"),
    ("not yet valid", CertificateError, "has a certificate that is not valid yet (compare the clocks)"),
    ("certificate_verify_failed", CertificateError, "has a certificate from another authority"),
    ("signature failure", CertificateError, "has a certificate from another authority"),
    ("hostname verification", CertificateError, "has a certificate for another name"),
)
"""gRPC gives all of these one code. Only its text tells them apart."""


def _not_reached(connection: Connection, error: grpc.RpcError) -> ClientError:
    if error.code() is grpc.StatusCode.DEADLINE_EXCEEDED:
        return NotAnswering(f"{connection} is silent")
    if error.code() is not grpc.StatusCode.UNAVAILABLE:
        return connection.explained(error)
    for words, kind, cause in _CAUSES:
        if words in (error.details() or "").lower():
            return kind(f"{connection} {cause}")
    return NotAnswering(f"{connection} closed the connection (it restarts, is too busy, or rejects your certificate)")
