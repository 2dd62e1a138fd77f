"""What hangs in the kernel can't be killed, and may yet do its work: its resource does not count as stopped before."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from hung_disk import HungDisk, why_no_hung_disk

from hamgr.config.model import Config, FenceDeviceConfig, ResourceConfig
from hamgr.core.events import FenceOutcome
from hamgr.fencing import calls
from hamgr.fencing.runner import FenceRunner
from hamgr.resources.program.command import Command
from hamgr.resources.program.lsb import Lsb
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings

pytestmark = [pytest.mark.lab, pytest.mark.skipif(why_no_hung_disk() != "", reason=why_no_hung_disk())]

SCRIPT = "#!/bin/sh\n[ $1 != start ] || echo >{disk}/started\n[ $1 != status ] || exit 3\n"


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[HungDisk]:
    source = tmp_path / "source"
    source.mkdir()
    with HungDisk(source, tmp_path / "slow") as slow:
        yield slow
        slow.go_on()


def lsb(tmp_path: Path, disk: HungDisk) -> Lsb:
    script = tmp_path / "service"
    script.write_text(SCRIPT.format(disk=disk.at))
    script.chmod(0o755)
    return Lsb(ResourceConfig("service", "lsb", {"script": str(script)}), Surroundings(state_dir=tmp_path))


def command(tmp_path: Path, disk: HungDisk) -> Command:
    options = {"start": ["touch", f"{disk.at}/started"], "stop": ["true"], "check": ["sh", "-c", "exit 3"]}
    config = ResourceConfig("service", "command", {**options, "stopped_code": 3})  # type: ignore[dict-item]
    return Command(config, Surroundings(state_dir=tmp_path))


@pytest.mark.parametrize("make", [lsb, command])
async def test_a_start_that_hangs_in_the_kernel_keeps_its_resource_from_being_stopped(
    make: Callable[[Path, HungDisk], Lsb | Command], tmp_path: Path, disk: HungDisk
) -> None:
    service = make(tmp_path, disk)
    assert await service.status() is ResourceStatus.STOPPED
    disk.hang()
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0.5):
            await service.start()
    assert await service.status() is ResourceStatus.FAILED
    assert "of an earlier operation was killed, but hangs in the kernel" in service.reason
    with pytest.raises(ResourceError, match="hangs in the kernel: check its disk"):
        await service.stop()
    disk.go_on()
    await service.stop()
    assert await service.status() is ResourceStatus.STOPPED


async def test_a_fence_agent_that_hangs_in_the_kernel_holds_up_no_other(
    tmp_path: Path, disk: HungDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    """fence_sbd or fence_scsi on a disk without a path: the next level must have its turn."""
    monkeypatch.setattr(calls, "MOST_HUNG", 2)
    agent = tmp_path / "fence_hung"
    agent.write_text(f"#!/bin/sh\ncat >/dev/null\necho off >{disk.at}/order\n")
    agent.chmod(0o755)
    spec: Any = SimpleNamespace(name="t")
    hung = FenceDeviceConfig("disk-b", "b", str(agent), timeout=0.1, attempts=3)
    runner = FenceRunner(Config(Path("t"), spec, Path("k"), (), (hung,), ()), "a")
    disk.hang()
    async with asyncio.timeout(40):
        result = await runner.fence("b", 0)
    assert result.outcome is FenceOutcome.UNKNOWN
    assert "2 killed agents of disk-b hang in the kernel" in result.detail
    assert "may still take effect" in result.detail
    disk.go_on()
