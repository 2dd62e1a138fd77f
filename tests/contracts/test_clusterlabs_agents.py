"""What hamgr believes of Debian's fence agents, held against the agents: what they say, and one order of a few."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from stand_ins import AMTTOOL, SNMP, SSH, Machine

from hamgr.config import known_agents
from hamgr.config.model import Config, FenceDeviceConfig
from hamgr.core.events import FenceOutcome
from hamgr.fencing.duration import least
from hamgr.fencing.metadata import Metadata, parse
from hamgr.fencing.process import run_process
from hamgr.fencing.runner import FenceResult, FenceRunner
from hamgr.machine.agent_xml import MetadataError

pytestmark = pytest.mark.skipif(shutil.which("fence_dummy") is None, reason="needs fence_dummy (fence-agents)")

AT_ONCE = 4


@pytest.fixture(scope="module")
def described() -> dict[str, Metadata]:
    """Every installed agent that describes itself, by name."""
    turns = asyncio.Semaphore(AT_ONCE)

    async def of(path: Path) -> tuple[str, Metadata | None]:
        async with turns:
            ended = await run_process([str(path)], "action=metadata\n", 30)
        try:
            return path.name, parse(ended.stdout)
        except MetadataError:
            return path.name, None

    async def all_of_them() -> dict[str, Metadata]:
        found = await asyncio.gather(*(of(path) for path in sorted(Path("/usr/sbin").glob("fence_*"))))
        return {name: metadata for name, metadata in found if metadata is not None}

    return asyncio.run(all_of_them())


def test_every_agent_describes_itself_but_those_that_no_cluster_calls(described: dict[str, Metadata]) -> None:
    installed = {path.name for path in Path("/usr/sbin").glob("fence_*")}
    assert len(installed) > 50
    # Some import modules that Debian only recommends.
    assert len(installed - described.keys() - {"fence_ack_manual"}) <= 4


@pytest.mark.parametrize(
    ("agent", "seconds"),
    [("fence_azure_arm", 150), ("fence_ibmz", 300), ("fence_aws", 60), ("fence_ipmilan", 22), ("fence_apc_snmp", 20),
     ("fence_kdump", 60), ("fence_scsi", 20)],
)  # fmt: skip
def test_an_agent_has_the_time_that_it_asks_for(described: dict[str, Metadata], agent: str, seconds: int) -> None:
    assert least(described[agent], {}) == seconds


def test_who_must_be_let_in_says_so(described: dict[str, Metadata]) -> None:
    """fence_compute has OpenStack use the machine again."""
    itself = {name for name, metadata in described.items() if metadata.lets_itself_in}
    assert itself == known_agents.KEYS
    assert {name for name, metadata in described.items() if metadata.automatic} - itself == (
        known_agents.FABRIC | {"fence_compute"}
    )


def test_the_agents_without_a_status_are_known(described: dict[str, Metadata]) -> None:
    """A new one would be believed by its word."""
    without = {name for name, metadata in described.items() if "status" not in metadata.actions}
    assert without == {"fence_heuristics_ping", "fence_kdump", "fence_ovh", "fence_rcd_serial", "fence_watchdog"}


Options = Callable[[Machine, pytest.FixtureRequest], dict[str, str]]


def _snmp(machine: Machine, _request: pytest.FixtureRequest) -> dict[str, str]:
    programs = {f"{name}_path": machine.program(name, SNMP) for name in ("snmpget", "snmpset", "snmpwalk")}
    return programs | {"ip": "127.0.0.1", "plug": "4"}


def _virsh(machine: Machine, _request: pytest.FixtureRequest) -> dict[str, str]:
    key = machine.program("key", "")
    ssh = {"ssh_path": machine.program("ssh", SSH), "identity_file": key, "username": "root"}
    return ssh | {"ip": "127.0.0.1", "plug": "b"}


def _amt(machine: Machine, _request: pytest.FixtureRequest) -> dict[str, str]:
    return {"ip": "127.0.0.1", "password": "x", "amttool_path": machine.program("amttool", AMTTOOL)}


def _docker(_machine: Machine, request: pytest.FixtureRequest) -> dict[str, str]:
    port = request.getfixturevalue("https")
    return {"ip": "127.0.0.1", "ipport": port, "plug": "b", "ssl_insecure": "1"}


def _redfish(_machine: Machine, request: pytest.FixtureRequest) -> dict[str, str]:
    port = request.getfixturevalue("https")
    login = {"username": "root", "password": "x", "ssl_insecure": "1"}
    return login | {"ip": "127.0.0.1", "ipport": port, "systems_uri": "/redfish/v1/Systems/1"}


FAMILIES = {
    "fence_apc_snmp": _snmp,
    "fence_virsh": _virsh,
    "fence_amt": _amt,
    "fence_docker": _docker,
    "fence_redfish": _redfish,
}


@pytest.mark.parametrize("agent", FAMILIES)
def test_an_off_counts_when_the_machine_is_off(agent: str, machine: Machine, request: pytest.FixtureRequest) -> None:
    device = FenceDeviceConfig("dev", "b", agent, attempts=1, options=FAMILIES[agent](machine, request))
    off = fence(device)
    assert off.outcome is FenceOutcome.CONFIRMED, off
    assert not machine.power


@pytest.mark.parametrize("agent", FAMILIES)
def test_an_order_that_is_taken_and_not_obeyed_counts_for_nothing(
    agent: str, machine: Machine, request: pytest.FixtureRequest
) -> None:
    options = FAMILIES[agent](machine, request) | {"power_timeout": "1"}
    machine.go_deaf()
    result = fence(FenceDeviceConfig("dev", "b", agent, attempts=1, options=options))
    assert result.outcome is not FenceOutcome.CONFIRMED, result
    assert (machine.ignored(), machine.power) == ("off", True)


def fence(device: FenceDeviceConfig) -> FenceResult:
    async def run() -> FenceResult:
        spec: Any = SimpleNamespace(name="test")
        runner = FenceRunner(Config(Path("test.toml"), spec, Path("key"), (), (device,), ()), "a")
        await runner.start()
        try:
            return await runner.fence("b", 0)
        finally:
            await runner.close()

    return asyncio.run(run())


@pytest.mark.skipif(shutil.which("sbd") is None, reason="needs sbd")
def test_a_watching_sbd_calls_itself_as_hamgr_looks_for_it() -> None:
    """One that runs would switch this machine off with the first pill."""
    assert b"sbd: watcher: %s - slot: %d - uuid: %s" in Path("/usr/sbin/sbd").read_bytes()
