"""An admin socket that says what a test wants, also names that no real hamgrd would accept."""

from __future__ import annotations

import threading
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import grpc

from hamgr.v1 import admin_pb2 as pb
from hamgr.v1 import admin_pb2_grpc

HOSTILE = '<img src=x onerror="alert(1)"></script>\\"} %s\n\ndata: {}\n\n&amp;' + "W" * 80


def well() -> pb.ClusterStatus:
    return pb.ClusterStatus(
        cluster="office",
        node="a",
        role="coordinator",
        coordinator="a",
        quorate=True,
        nodes=[{"name": "a", "state": "self"}, {"name": "b", "state": "online"}],
        groups=[{"name": "web", "owner": "a", "state": "started", "why": ["a is its home"]}],
    )


def troubled(text: str) -> pb.ClusterStatus:
    """This text stands for every name and every message."""
    group = {"name": text, "owner": text, "state": "failed", "held": text, "maintenance": True}
    group |= {"why": [text], "waits": [text], "addresses": [text], "failures": [{"node": text, "text": text}]}
    node = {"name": text, "state": "dead", "unfit": text, "unready": [text], "health": 1, "maintenance": True}
    return pb.ClusterStatus(
        cluster=text,
        node=text,
        role="coordinator",
        coordinator=text,
        warnings=[text],
        nodes=[{**node, "links": [{"link": text, "detail": text}]}],
        groups=[group],
        arbiter={"configured": True, "detail": text},
        fences=[{"node": text, "outcome": "failed", "reason": text, "detail": text}],
        devices=[{"name": text, "node": text, "detail": text}],
        guard={"reason": text},
    )


class ScriptedDaemon(admin_pb2_grpc.AdminServicer):
    def __init__(self, socket: Path) -> None:
        self.socket, self.status = socket, well()
        self.calls: Counter[str] = Counter()
        self.awake = threading.Event()
        self.awake.set()
        self._events: list[pb.Event] = []
        self._news = threading.Condition()

    def change(self, status: pb.ClusterStatus, text: str = "something changed") -> None:
        self.status = status
        with self._news:
            number = len(self._events) + 1
            self._events.append(pb.Event(number=number, time=time.time(), kind=text, text=text, facts={text: text}))
            self._news.notify_all()

    def GetStatus(self, request, context):
        self.calls["status"] += 1
        self.awake.wait()
        return self.status

    def GetLinks(self, request, context):
        return pb.LinksReport(node=self.status.node)

    def Explain(self, request, context):
        return pb.ExplainReply(group={"name": request.group, "why": ["the coordinator's reason"]})

    def Watch(self, request, context):
        if not request.follow:
            yield from self._events
            return
        self.calls["watch"] += 1
        sent = len(self._events)
        context.send_initial_metadata(())
        while context.is_active():
            with self._news:
                self._news.wait(0.1)
            for event in self._events[sent:]:
                sent += 1
                yield event


@contextmanager
def scripted(socket: Path) -> Iterator[ScriptedDaemon]:
    daemon, server = ScriptedDaemon(socket), grpc.server(ThreadPoolExecutor(8))
    admin_pb2_grpc.add_AdminServicer_to_server(daemon, server)
    server.add_insecure_port(f"unix:{socket}")
    server.start()
    try:
        yield daemon
    finally:
        daemon.awake.set()
        server.stop(0).wait()
