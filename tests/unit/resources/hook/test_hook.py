"""Hooks in their group, with real commands."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest

from hamgr.config.model import GroupConfig, ResourceConfig
from hamgr.guard import ending
from hamgr.resources.group import GroupRunner
from hamgr.resources.resource import Surroundings
from hamgr.resources.started_groups import StartRecord


class Node:
    """Its group has a hook, and then a file that stands for the address."""

    def __init__(self, here: Path) -> None:
        self.here, self.address = here, here / "address"
        self.maintenance = self.reserve = False
        self.alerts: list[str] = []
        self.runners: list[GroupRunner] = []
        self._reports: asyncio.Queue[str] = asyncio.Queue()
        (here / "told").touch()

    def new_daemon(self, *, hook: bool = True, strict: bool = False, stop_timeout: float = 60, **ends: str) -> None:
        options: dict[str, Any] = {
            action: ["sh", "-c", f"cd {self.here}; echo $$ >{action}; echo {action} >>told; {ends.get(action, '')}"]
            for action in ("start", "stop", "reserve")
        }
        file = str(self.address)
        commands = {"start": ["touch", file], "stop": ["rm", "-f", file], "check": ["test", "-e", file]}
        role = ResourceConfig("role", "hook", options | {"strict": strict}, 60, stop_timeout)
        address = ResourceConfig("address", "command", {**commands, "stopped_code": 1})
        around = Surroundings(
            group="g",
            state_dir=self.here,
            tell=lambda _kind, text: self.alerts.append(text),
            hands_off=lambda: self.maintenance,
            is_reserve=lambda: self.reserve,
        )
        group = GroupConfig("g", (role, address) if hook else (address,))
        record = StartRecord(self.here, "g")
        self.runners.append(
            GroupRunner(group, lambda _g, state, _d: self._reports.put_nowait(state.name), around, record=record)
        )

    async def do(self, *operations: str) -> str:
        ends = []
        for operation in operations:
            getattr(self.runners[-1], operation)()
            ends.append(await asyncio.wait_for(self._reports.get(), 30))
        return " ".join(ends)

    @property
    def told(self) -> str:
        return " ".join((self.here / "told").read_text().split())

    def still_runs(self, action: str) -> bool:
        return Path("/proc", (self.here / action).read_text().strip(), "cwd").exists()


@pytest.fixture
async def node(tmp_path: Path) -> AsyncIterator[Node]:
    made = Node(tmp_path)
    yield made
    for runner in made.runners:
        await runner.close()


async def until(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(30):
        while not condition():  # noqa: ASYNC110 - another process writes a file
            await asyncio.sleep(0.02)


async def test_a_start_outlives_hamgrd_but_not_a_boot(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    node.new_daemon()
    assert await node.do("probe", "stop", "start") == "STOPPED STOPPED STARTED"
    node.new_daemon()
    assert await node.do("probe") == "STARTED"
    node.address.unlink()
    monkeypatch.setattr("hamgr.resources.start_marks.machine_life", lambda: "another")
    node.new_daemon()
    assert (await node.do("probe"), node.told) == ("STOPPED", "start")


async def test_the_next_hamgrd_ends_and_stops_a_start_that_was_begun(node: Node) -> None:
    node.new_daemon(start="exec sleep 60", strict=True)
    node.runners[0].start()
    await until(lambda: node.told)
    node.new_daemon()
    assert await node.do("probe") == "FAILED"
    node.runners[1].stop()
    await until(lambda: node.told == "start stop")
    assert not node.still_runs("start")


async def test_a_careless_script_only_alerts(node: Node) -> None:
    node.new_daemon(start="exit 1", stop="exec sleep 60", stop_timeout=3)
    assert await node.do("start", "stop") == "STARTED STOPPED"
    assert "ended with 1" in node.alerts[0]
    assert "was killed. Another node may start" in node.alerts[1]


async def test_a_strict_hook_is_not_stopped_until_its_stop_succeeds(node: Node) -> None:
    node.new_daemon(strict=True, start="exit 1", stop="test -e mended", reserve="exit 1")
    assert await node.do("start", "stop", "probe") == "FAILED STOP_FAILED FAILED"
    (node.here / "mended").touch()
    node.reserve = True
    assert await node.do("stop") == "STOPPED"
    await until(lambda: node.alerts)
    assert await node.do("probe") == "STOPPED"


async def test_a_start_ends_the_reserve_command_but_a_probe_does_not(node: Node) -> None:
    node.reserve = True
    node.new_daemon(strict=True, reserve="exec sleep 60", start="! kill -0 $(cat reserve)")
    await node.do("probe")
    await until(lambda: node.told)
    assert await node.do("probe") == "STOPPED"
    assert node.still_runs("reserve")
    assert (await node.do("start"), node.told) == ("STARTED", "reserve start")


async def test_the_guard_stops_only_a_started_hook_and_leaves_it_failed(node: Node) -> None:
    node.new_daemon()
    await node.do("probe")
    ending.end(node.runners[0].emergency())
    await node.do("start")
    ending.end(node.runners[0].emergency())
    node.address.touch()
    node.new_daemon()
    assert (await node.do("probe"), node.told) == ("FAILED", "start stop")


@pytest.mark.parametrize("stays", [True, False])
async def test_a_hook_is_adopted_where_the_address_is_when_the_maintenance_ends(node: Node, stays: bool) -> None:
    node.maintenance = True
    node.address.touch()
    node.new_daemon()
    assert await node.do("probe") == "STARTED"
    if not stays:
        node.address.unlink()
    node.maintenance = False
    for _ in range(2):
        assert (await node.do("probe"), node.told) == ("STARTED" if stays else "STOPPED", "")
        node.new_daemon()
    await node.do("stop")
    assert node.told == ("stop" if stays else "")


async def test_an_address_found_outside_maintenance_proves_no_start(node: Node) -> None:
    node.address.touch()
    node.new_daemon()
    assert await node.do("probe") == "FAILED"


@pytest.mark.parametrize("how", ["start", "probe"])
async def test_a_hook_that_a_push_adds_to_a_running_group_is_not_adopted(node: Node, how: str) -> None:
    node.address.touch()
    node.new_daemon(hook=False)
    assert await node.do(how) == "STARTED"
    node.maintenance = True
    node.new_daemon()
    assert await node.do("probe") == "FAILED"


async def test_no_message_has_the_arguments_of_a_command(node: Node) -> None:
    node.new_daemon(start="false -a SECRET", stop="exec sleep 60 # SECRET", stop_timeout=3)
    await node.do("start", "stop")
    assert len(node.alerts) == 2
    assert "SECRET" not in str([node.alerts, ending.end(node.runners[0].emergency()[-1:])])
