"""The machines are what the manual's tests take them for, and the reader notices what goes wrong."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from manual.machines import Machines
from manual.office import settle
from manual.reader import Reader
from manual.terminal import PATIENCE


def reader(directory: Path, *blocks: str) -> Reader:
    (directory / "page.md").write_text("".join(f"# {at}\n```{block}\n```\n" for at, block in enumerate(blocks)))
    return Reader(str(directory / "page.md"))


def test_a_fresh_machine_has_nothing_of_this_one(office: Machines) -> None:
    fresh = office.client
    running = fresh.run("systemctl list-units --type=service --state=running,failed --plain --no-legend")
    assert re.findall(r"(?m)^\S+", running) == ["dbus.service", "systemd-journald.service"]
    fresh.run("test ! -e /etc/hamgr; test ! -w /proc/sys/vm/swappiness; test ! -e /dev/kmsg; touch /etc/of-the-client")
    assert not Path("/etc/of-the-client").exists()
    identity = fresh.read("/etc/machine-id")
    fresh.replace()
    fresh.run("test ! -e /etc/of-the-client")
    assert fresh.read("/etc/machine-id") != identity


def test_a_machine_reboots_by_its_own_command(office: Machines) -> None:
    client, before = office.client, office.machines()["client"]
    client.attempt("touch /run/lost; systemctl reboot")
    office.wait(lambda: office.machines()["client"] not in (None, before), PATIENCE, "the next boot")
    client.power_on()
    client.run("test ! -e /run/lost")


def test_blocks_run_where_they_say(office: Machines, tmp_path: Path) -> None:
    commands = "sh\n# on a and b, as root\nhostname\n# on the arbiter\necho got TOKEN\nssh 10.0.9.2 tail -1 /etc/note"
    page = reader(tmp_path, "conf\n# /etc/note\nhello", commands, "python\nprint(6 * 7)")
    assert page.run(office, "0", "1", fill={"TOKEN": re.compile(r"\w")}) == "a\nb\ngot b\nhello\n"
    assert len(page.left_out()) == 1
    assert page.run(office) == "42\n"
    assert page.left_out() == []


def test_only_an_expected_failure_passes(office: Machines, tmp_path: Path) -> None:
    page = reader(tmp_path, *["sh\nfalse  # a remark\necho on"] * 3)
    assert page.step(office, fails={"false": 1}) == "on\n"
    for fails in ({}, {"false": 2}):
        with pytest.raises(AssertionError, match="exit code 1"):
            page.step(office, fails=fails)


def test_prompts_are_answered_and_a_watch_is_interrupted(office: Machines, tmp_path: Path) -> None:
    page = reader(tmp_path, "sh\nread -p 'Name? ' name </dev/tty\ntail -f /etc/hosts\necho bye $name")
    assert page.run(office, answers=[("Name", "Ann")], interrupt={"tail": "localhost"}).endswith("bye Ann\n")


def test_a_bmc_cuts_the_power_and_the_disk_stays(office: Machines) -> None:
    coordinator = office.status("a")["coordinator"]
    victim = office["b" if coordinator == "a" else "a"]
    victim.run("touch /srv/kept /run/lost")
    office[coordinator].run(f"hamgr fence {victim.name} --yes")
    office.wait_for_event(coordinator, "fence-confirmed")
    assert not victim.is_on()
    victim.power_on()
    victim.run("test -e /srv/kept; test ! -e /run/lost")
    settle(office)
    office.client.insist("curl -fsS -m 5 http://10.0.0.100/")
