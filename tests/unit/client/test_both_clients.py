"""Which node gets a call, and what happens when it fails. Each test runs with both clients."""

from __future__ import annotations

import asyncio
import inspect
import socket
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from scripted_nodes import Node, issue

from hamgr.client import (
    AsyncClient,
    CertificateError,
    Client,
    GroupState,
    LoginError,
    NotAnswering,
    OutcomeUnknown,
    Refused,
    logins,
)
from hamgr.v1 import admin_pb2 as pb

Nodes = dict[str, Node]


async def got(result: Any) -> Any:
    return await result if inspect.isawaitable(result) else result


@pytest.fixture(params=[Client, AsyncClient])
async def connect(request: pytest.FixtureRequest, nodes: Nodes) -> AsyncIterator[Any]:
    clients = []

    def new(node: str = "", **changed: Any) -> Any:
        clients.append(request.param(replace(logins.load("office"), **changed), node=node))
        return clients[-1]

    yield new
    for client in clients:
        await got(client.close())


def test_both_have_the_same_methods() -> None:
    blocking, other = ({name for name in dir(one) if name[0] != "_"} for one in (Client, AsyncClient))
    assert blocking == other


async def test_it_finds_a_coordinator_that_is_not_stored_and_follows_the_next(nodes: Nodes, connect: Any) -> None:
    client = connect(nodes={"a": (nodes["a"].address,)})
    status = await got(client.status())
    assert (status.node, status.groups[0].state) == ("b", GroupState.UNKNOWN)
    for node in nodes.values():
        node.coordinator = "c"
    assert (await got(client.status())).node == "c"


async def test_a_silent_node_is_not_awaited(nodes: Nodes, connect: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hamgr.client.routes.CONNECT_TIMEOUT", 1000)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        stored = {"a": (f"127.0.0.1:{silent.getsockname()[1]}",), "c": (nodes["c"].address,)}
        assert (await got(connect(nodes=stored).status())).node == "b"


async def test_a_read_goes_to_the_next_node_with_a_quorum(nodes: Nodes, connect: Any) -> None:
    nodes["b"].dies, nodes["a"].coordinator = True, ""
    assert (await got(connect().status())).node == "c"
    with pytest.raises(NotAnswering, match="node b at"):
        await got(connect("b").status())
    nodes["a"].dies = nodes["c"].dies = True
    with pytest.raises(NotAnswering, match="broke"):
        await got(connect().status())


async def test_a_change_is_sent_once_and_only_to_a_node_that_lives(nodes: Nodes, connect: Any) -> None:
    client, nodes["b"].dies = connect(), True
    with pytest.raises(OutcomeUnknown, match="hamgr --cluster office status"):
        await got(client.takeover("web", "a"))
    assert [len(node.changes) for node in nodes.values()] == [0, 1, 0]
    await got(client.describe())
    nodes["b"].stop()
    assert await got(client.takeover("web", "a")) == "moved"


async def test_a_refusal_differs_from_a_request_that_a_node_has_lost(nodes: Nodes, connect: Any) -> None:
    for text, error in (("a is on standby", Refused), ("no answer from c in time; look", OutcomeUnknown)):
        nodes["b"].answer = pb.Answer(text=text)
        with pytest.raises(error, match=text):
            await got(connect().takeover("web", "a"))


async def test_no_name_is_guessed_and_no_node_is_asked_to_fence_itself(nodes: Nodes, connect: Any) -> None:
    for group, node in (("web", ""), ("", "a")):
        with pytest.raises(Refused, match="name"):
            await got(connect().takeover(group, node))
    await got(connect().fence("b"))
    assert nodes["b"].changes == []


async def test_only_the_right_node_of_the_right_cluster_is_trusted(nodes: Nodes, connect: Any, tmp_path: Path) -> None:
    nodes["a"].cluster = "shop"
    with pytest.raises(LoginError, match="is node a of shop, not node a of office"):
        await got(connect("a").takeover("web", "a"))
    for certificate, words in (
        (tmp_path / "c.pem", "for another name"),
        (issue(tmp_path / "other", "a"), "from another authority"),
        (issue(tmp_path, "a", days=-0.5), "an expired certificate"),
    ):
        nodes["a"].stop()
        nodes["a"].start(certificate)
        with pytest.raises(CertificateError, match=words):
            await got(connect("a").takeover("web", "a"))
    assert nodes["a"].changes == []


async def test_a_watch_goes_on_and_says_where_events_may_be_missing(nodes: Nodes, connect: Any) -> None:
    a, b, c = nodes.values()
    watch = connect().watch(past=1)
    step, events = (anext, aiter(watch)) if hasattr(watch, "__aiter__") else (next, iter(watch))

    async def comes(*expected: str) -> None:
        for one in expected:
            event = await got(step(events))
            assert f"{event.reporter} {event.kind}" == one

    await comes("b started")
    b.tell("of-the-future")
    await comes("b of-the-future")
    for node in (a, c, b):
        node.stop()
    await comes("b watch-lost")
    b.tell("meanwhile")
    b.start()
    await comes("b watch-back", "b meanwhile")
    b.stop()
    c.tell("node-dead")
    c.start()
    await comes("c watch-gap", "c node-dead")
    a.coordinator = "a"
    a.start()
    c.tell("coordinator", "a")
    a.tell("view")
    await comes("c coordinator", "a watch-gap", "a view")


async def test_tasks_share_a_client_and_a_watch_outlives_a_time_out(nodes: Nodes) -> None:
    nodes["b"].dies = True
    async with AsyncClient("office") as client, client.watch() as events:
        assert len(await asyncio.gather(*(client.status() for _ in range(20)))) == 20
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(aiter(events)), 0.01)
        nodes["b"].tell("view")
        assert (await anext(aiter(events))).kind == "view"
