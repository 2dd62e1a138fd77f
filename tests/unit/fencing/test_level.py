"""A fence level: who goes when, and whose word proves that the machine is off."""

from __future__ import annotations

import asyncio
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from hamgr.config.model import Config, FenceDeviceConfig
from hamgr.core.events import FenceOutcome
from hamgr.fencing.runner import FenceResult, FenceRunner

AGENT = """#!/bin/sh
while read -r line; do case $line in action=*) action=${{line#action=}};; missing_as_off=1) lenient=1;; esac; done
echo "{name} $action" >>{log}
{body}
"""
SWITCH = "case $action in off) touch {log}.{name};; status) [ ! -e {log}.{name} ] || exit 2;; esac"
WITHOUT_STATUS = (
    "[ $action != metadata ] || echo '<resource-agent><actions><action name=\"off\"/></actions></resource-agent>'"
)


class Level:
    """Devices of node b, whose agents write down what they are asked."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.log = directory / "log"
        self.devices: list[FenceDeviceConfig] = []

    def add(self, name: str, body: str = SWITCH, agent: str = "fence_power", **more: Any) -> None:
        path = self._directory / name / agent
        path.parent.mkdir()
        body = body.replace("{log}", str(self.log)).replace("{name}", name)
        path.write_text(AGENT.format(name=name, log=self.log, body=body))
        path.chmod(0o755)
        self.devices.append(FenceDeviceConfig(name, "b", str(path), **{"attempts": 1, "timeout": 5.0} | more))

    async def fence(self, rounds: int = 1) -> FenceResult:
        spec: Any = SimpleNamespace(name="t", timing=SimpleNamespace(lease=0.1))
        runner = FenceRunner(Config(Path("t"), spec, Path("k"), (), tuple(self.devices), ()), "a")
        await runner.start()
        try:
            for _ in range(rounds):
                result = await runner.fence("b", 0)
        finally:
            await runner.close()
        return result

    def asked(self, action: str) -> list[str]:
        return [line.split()[0] for line in self.log.read_text().splitlines() if line.endswith(f" {action}")]


@pytest.fixture
def level(tmp_path: Path) -> Level:
    return Level(tmp_path)


async def test_an_isolated_node_shoots_nobody_behind_a_ping_that_fails(level: Level) -> None:
    level.add("ping", "[ $action != off ]", "fence_heuristics_ping")
    level.add("power")
    result = await level.fence()
    assert result.outcome is FenceOutcome.FAILED
    assert "power: held back" in result.detail
    assert level.asked("off") == ["ping"]


async def test_who_has_its_network_shoots_after_the_ping(level: Level) -> None:
    level.add("ping", WITHOUT_STATUS, "fence_heuristics_ping")
    level.add("power")
    result = await level.fence()
    assert result.outcome is FenceOutcome.CONFIRMED, result
    assert level.asked("off") == ["ping", "power"]


async def test_what_switches_nothing_has_fenced_nobody_alone(level: Level) -> None:
    level.add("ping", WITHOUT_STATUS, "fence_heuristics_ping")
    result = await level.fence()
    assert result.outcome is FenceOutcome.UNKNOWN
    assert "nothing here proves that b is off" in result.detail


async def test_two_power_supplies_go_off_together(level: Level) -> None:
    """Each waits for the other: one after the other they would both fail."""
    together = "[ $action != off ] || {{ touch {log}.{name}; until [ -e {log}.{other} ]; do sleep 0.01; done; }}; "
    status = "[ $action != status ] || exit 2"
    level.add("one", together.replace("{{", "{").replace("}}", "}").replace("{other}", "two") + status)
    level.add("two", together.replace("{{", "{").replace("}}", "}").replace("{other}", "one") + status)
    assert (await level.fence()).outcome is FenceOutcome.CONFIRMED


async def test_a_machine_that_the_device_does_not_know_is_not_off(level: Level) -> None:
    """fence_virsh with missing_as_off and a name that is misspelt."""
    unknown = "[ $action != status ] || { [ \"$lenient\" ] && exit 2; echo 'no such machine' >&2; exit 1; }"
    level.add("one", unknown, options={"missing_as_off": "1"})
    assert (await level.fence()).outcome is FenceOutcome.UNKNOWN
    level.add("two")
    assert (await level.fence()).outcome is FenceOutcome.CONFIRMED


KEYS = """case $action in
  off) [ -e {log}.key ] && rm {log}.key; exit 0;;
  status) [ -e {log}.key ] || exit 2;;
esac"""


async def test_a_key_that_was_never_there_was_not_taken(level: Level) -> None:
    level.add("disks", KEYS, "fence_scsi", unfence_check=0.1)
    never = await level.fence()
    assert never.outcome is FenceOutcome.UNKNOWN
    assert "b had no key on the disks" in never.detail
    level.log.with_name("log.key").touch()
    taken = await level.fence(rounds=2)
    assert taken.outcome is FenceOutcome.CONFIRMED, taken
    assert "b keeps running, and had 1.2 s to give up its addresses" in taken.detail


async def test_an_agent_that_hangs_in_a_cancelled_order_leaves_its_end_unknown(level: Level) -> None:
    level.add("power", "[ $action != off ] || [ -e {log}.second ] || { touch {log}.second; sleep 60; }; exit 1")
    spec: Any = SimpleNamespace(name="t")
    runner = FenceRunner(Config(Path("t"), spec, Path("k"), (), tuple(level.devices), ()), "a")
    first = asyncio.create_task(runner.fence("b", 0))
    async with asyncio.timeout(10):
        while not level.log.with_name("log.second").exists():  # noqa: ASYNC110 - a script has no event for it
            await asyncio.sleep(0.01)
    first.cancel()
    await asyncio.gather(first, return_exceptions=True)
    second = await runner.fence("b", 0)
    assert second.outcome is FenceOutcome.UNKNOWN
    assert "an earlier command with an unknown result may still take effect" in second.detail


async def test_a_power_switch_knows_better_than_a_key_that_was_never_there(level: Level) -> None:
    level.add("disks", KEYS, "fence_scsi")
    level.add("power")
    result = await level.fence()
    assert result.outcome is FenceOutcome.CONFIRMED, result
    assert "keeps running" not in result.detail
