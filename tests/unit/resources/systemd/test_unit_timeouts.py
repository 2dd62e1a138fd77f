"""How long a real systemd gives units to start and to stop, as hamgrd and `hamgr check` learn it."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from booted import Booted, NotBooted, why_not

from hamgr.config.local import examine_warnings
from hamgr.config.toml import parse
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.resources.systemd import unit_timeouts

booted = [pytest.mark.root, pytest.mark.skipif(why_not() != "", reason=why_not())]

CONFIG = """
[cluster]
name = "c"
key_file = "/k"
[link.l]
kind = "udp"
[node.a]
address = {{ l = "10.0.0.1" }}
[node.b]
address = {{ l = "10.0.0.2" }}
[fence.a]
node = "a"
agent = "fence_hamgr_null"
[fence.b]
node = "b"
agent = "fence_hamgr_null"
[group.g]
[[group.g.resource]]
kind = "systemd"
unit = "{unit}"
{more}
"""


@pytest.fixture(scope="module")
def machine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Booted]:
    machine = Booted(tmp_path_factory.mktemp("systemd"))
    try:
        machine.boot()
        machine.write("plain.service", "[Service]\nExecStart=sleep 1000\nTimeoutStopSec=90")
        machine.write("slow.service", "[Service]\nExecStart=sleep 1000\nExecStop=sleep 25\nTimeoutStopSec=5min 10s")
        machine.write("endless.service", "[Service]\nExecStart=sleep 1000\nTimeoutStopSec=infinity")
        machine.write("whole.service", "Wants=part.service\n[Service]\nType=oneshot\nExecStart=true\nTimeoutStopSec=5")
        machine.write("part.service", "PartOf=whole.service\n[Service]\nExecStart=sleep 1000\nTimeoutStopSec=200")
        machine.write("hamgrd.service", "[Service]\nExecStart=sleep 1000\nTimeoutStopSec=5min")
        machine.run("systemctl", "daemon-reload")
        yield machine
    except NotBooted as error:
        pytest.skip(f"no systemd can be booted here: {error}")
    finally:
        machine.end()


@pytest.fixture
def asked(machine: Booted, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """systemctl asks that systemd; and nothing is known from before."""
    program = tmp_path / "systemctl"
    enter = f"nsenter --target {machine._pid} --mount --pid --net --ipc --uts --"
    program.write_text(f'#!/bin/sh\nPATH=/usr/sbin:/usr/bin:/sbin:/bin exec {enter} systemctl "$@"\n')
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
    monkeypatch.setattr(unit_timeouts, "_known", {})


def stop_timeout(unit: str, more: str = "") -> float:
    config = parse(CONFIG.format(unit=unit, more=more).encode(), Path("hamgr.toml"), RESOURCE_KINDS)
    return config.groups[0].resources[0].stop_timeout


def warned(unit: str, more: str = "") -> dict[str, str]:
    config = parse(CONFIG.format(unit=unit, more=more).encode(), Path("hamgr.toml"), RESOURCE_KINDS)
    found = examine_warnings(config, "a", RESOURCE_KINDS, unit_timeouts.daemons)
    return {warning.key: warning.text for warning in found}


@pytest.mark.usefixtures("asked")
class TestOfAMachineWithSystemd:
    pytestmark = booted

    @pytest.mark.parametrize(
        ("unit", "seconds"),
        [("plain", 100), ("slow", 630), ("endless", unit_timeouts.LONGEST), ("whole", 210), ("unknown", 100)],
    )
    def test_a_stop_is_waited_for_as_long_as_systemd_does(self, unit: str, seconds: float) -> None:
        assert stop_timeout(unit) == seconds

    def test_the_file_has_the_last_word(self) -> None:
        assert stop_timeout("slow", 'stop_timeout = "30s"') == 30

    def test_check_tells_of_a_stop_timeout_that_is_too_short(self) -> None:
        text = warned("slow", 'stop_timeout = "30s"')["group.g.resource.systemd.stop_timeout"]
        assert text.startswith("the limit is 30s, but the settings of systemd allow it 630s")
        assert "group.g.resource.systemd.stop_timeout" not in warned("slow")

    def test_check_tells_of_a_group_that_hamgrds_own_end_does_not_wait_for(self) -> None:
        assert "systemd kills a stopping hamgrd after 5min" in warned("slow")["group.g"]
        assert "group.g" not in warned("plain")

    def test_check_tells_of_a_unit_without_a_time_out(self) -> None:
        assert "endless.service may take for ever to stop" in warned("endless")["group.g.resource.systemd.unit"]


def test_a_machine_that_can_not_be_asked_has_the_defaults_of_systemd(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/nowhere")
    monkeypatch.setattr(unit_timeouts, "_known", {})
    assert stop_timeout("plain") == 100


@pytest.mark.parametrize(
    ("span", "seconds"), [("1min 30s", 90), ("500ms", 0.5), ("1h 2min", 3720), ("infinity", None), ("", None)]
)
def test_spans_are_read_as_systemd_writes_them(span: str, seconds: float | None) -> None:
    assert unit_timeouts.seconds(span) == seconds
