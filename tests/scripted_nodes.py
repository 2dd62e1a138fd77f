"""Admin ports on loopback, with real TLS, that fail when a test says so. tests/lab/test_remote.py has real daemons."""

from __future__ import annotations

import queue
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import grpc

from hamgr.cli.main import main
from hamgr.cli.parser import parser_for
from hamgr.cli.tls import tls
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1 import admin_pb2_grpc


def issue(directory: Path, name: str, *options: str, days: float = 30) -> Path:
    """Creates the authority if need be. With negative days, the certificate has expired."""
    if not (directory / "ca.pem").exists():
        assert main(["tls", "ca", str(directory)]) == 0
    args = parser_for([]).parse_args(["tls", "issue", str(directory), name, *options])
    args.days = days
    assert tls(args) == 0
    return directory / f"{name}.pem"


class Node(admin_pb2_grpc.AdminServicer):
    """dies: at its next status or change. changes: those that it got."""

    def __init__(self, name: str, directory: Path, nodes: dict[str, Node]) -> None:
        self.name, self._directory, self._nodes = name, directory, nodes
        self.cluster, self.coordinator, self.address = "office", "b", "127.0.0.1:0"
        self.dies, self.answer = False, pb.Answer(done=True, text="moved")
        self.changes: list[Any] = []
        self.log: list[pb.Event] = []
        self._watchers: list[queue.Queue[pb.Event | None]] = []
        self.tell("started")
        self.start(issue(directory, name))

    def start(self, certificate: Path | None = None) -> None:
        certificate = certificate or self._directory / f"{self.name}.pem"
        pair = certificate.with_suffix(".key").read_bytes(), certificate.read_bytes()
        credentials = grpc.ssl_server_credentials([pair], (self._directory / "ca.pem").read_bytes(), True)
        self._server = grpc.server(ThreadPoolExecutor(8))
        admin_pb2_grpc.add_AdminServicer_to_server(self, self._server)
        self.address = f"127.0.0.1:{self._server.add_secure_port(self.address, credentials)}"
        self._server.start()

    def stop(self) -> None:
        self._server.stop(0).wait()

    def tell(self, kind: str, node: str = "") -> None:
        self.log.append(pb.Event(number=len(self.log) + 1, time=time.time(), reporter=self.name, kind=kind, node=node))
        for watcher in self._watchers:
            watcher.put(self.log[-1])

    def _may_die(self, context: Any) -> None:
        if self.dies:
            context.abort(grpc.StatusCode.UNAVAILABLE, "Socket closed")

    def Describe(self, request: Any, context: Any) -> pb.Description:
        nodes = [pb.NodeEndpoints(name=name, endpoints=[one.address]) for name, one in self._nodes.items()]
        return pb.Description(cluster=self.cluster, node=self.name, coordinator=self.coordinator, nodes=nodes)

    def GetStatus(self, request: Any, context: Any) -> pb.ClusterStatus:
        self._may_die(context)
        groups = [pb.GroupStatus(name="web", state="a state of the future")]
        return pb.ClusterStatus(cluster=self.cluster, node=self.name, quorate=True, groups=groups)

    def Takeover(self, request: Any, context: Any) -> pb.Answer:
        self.changes.append(request)
        self._may_die(context)
        return self.answer

    Fence = Takeover

    def Watch(self, request: Any, context: Any) -> Iterator[pb.Event]:
        yield from self.log[max(0, len(self.log) - request.past) :]
        if request.follow:
            self._watchers.append(watcher := queue.Queue())
            if context.add_callback(lambda: watcher.put(None)):
                context.send_initial_metadata(())
                yield from iter(watcher.get, None)


@contextmanager
def three_nodes(directory: Path) -> Iterator[dict[str, Node]]:
    """a, b and c, with b as the coordinator. The directory gets their certificates, and anna's."""
    nodes: dict[str, Node] = {}
    issue(directory, "anna", "--role", "admin")
    try:
        for name in "abc":
            nodes[name] = Node(name, directory, nodes)
        yield nodes
    finally:
        for node in nodes.values():
            node.stop()
