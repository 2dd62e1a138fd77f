"""What of a user's configuration reaches a rehearsal, and in which form."""

from __future__ import annotations

import ipaddress
import pickle
from dataclasses import replace
from pathlib import Path

import pytest
from rehearsed import CLUSTERS, heartbeats_files

from hamgr.cli.what_if.files import from_path, from_text
from hamgr.config.model import Config
from hamgr.faults.outcome import Times
from hamgr.faults.topology import topology_of
from hamgr.rehearsal import places
from hamgr.rehearsal.errors import CannotRehearse
from hamgr.rehearsal.plan import MOST_RESOURCES, Plan, plan_of

CLASSIC = (CLUSTERS / "classic.toml").read_text()
NO_TIMES = Times()


def planned(text: str, times: Times = NO_TIMES, real: tuple[str, ...] = (), prepare: str = "") -> Plan:
    return plan_of(topology_of(from_text(text.encode(), Path("/hamgr.toml")).config), times, real, prepare)


def rehearsed(plan: Plan) -> Config:
    return from_text(plan.hamgr_toml.encode(), places.CONFIG).config


def addresses(plan: Plan, node: str) -> dict[str, tuple[str, ...]]:
    return {port.interface: port.addresses for port in plan.wiring.ports[plan.wiring.machines[node]]}


def test_no_path_program_or_secret_of_the_user_reaches_the_sandbox() -> None:
    plan = planned((CLUSTERS / "everything.toml").read_text())
    assert b"yours" not in pickle.dumps(replace(plan, moving=frozenset(), notes=()))
    config = rehearsed(plan)
    assert (config.preferred, config.syslog, config.log_file, config.admin, config.alerts) == (
        False,
        "",
        None,
        None,
        (),
    )
    assert not any(link.reset for link in config.links)
    assert all(path.is_relative_to(places.TOP) for path in (config.sysrq_trigger, config.state_dir, config.key_file))


@pytest.mark.parametrize("name", ["classic.toml", "sites.toml", "everything.toml", "heartbeat"])
def test_the_core_of_a_rehearsal_decides_by_the_same_settings(name: str, tmp_path: Path) -> None:
    config = from_path(heartbeats_files(tmp_path) if name == "heartbeat" else CLUSTERS / name).config
    copy = rehearsed(plan_of(topology_of(config), Times()))
    assert copy.spec == config.spec
    assert copy.pings == config.pings
    for ours, theirs in zip(copy.links, config.links, strict=True):
        assert replace(ours, devices={}) == replace(theirs, devices={}, reset="")


def test_nodes_have_their_own_addresses_and_interfaces_and_spare_ones_elsewhere() -> None:
    plan = planned(CLASSIC)
    cards = addresses(plan, "b")
    assert (cards["eth0"], cards["eth1"]) == (("10.0.0.2/24",), ("10.0.1.2/24",))
    assert ipaddress.ip_interface(cards["eth2"][0]).network == ipaddress.ip_network("10.0.9.0/24")
    assert plan.wiring.bmcs["bmc-a"][0] == "10.0.9.21"
    everybody = [one for ports in plan.wiring.ports.values() for port in ports for one in port.addresses]
    everybody += [address for _, address in plan.wiring.own]
    assert len(set(everybody)) == len(everybody)


def test_a_link_local_address_is_on_the_interface_that_it_names() -> None:
    plan = planned(CLASSIC.replace('ha = "10.0.1.1"', 'ha = "fe80::1%eth1"').replace("10.0.1.2", "fe80::2%eth1"))
    assert "fe80::1/64" in addresses(plan, "a")["eth1"]


def test_a_device_that_logs_in_to_its_victim_does_not_take_the_victims_address() -> None:
    plan = planned((CLUSTERS / "everything.toml").read_text())
    assert plan.wiring.bmcs["ssh-one"][0].startswith("192.0.2.")
    assert plan.wiring.bmcs["ssh-one"][0] not in ("192.0.2.1", "192.0.2.2", "192.0.2.254")


@pytest.mark.parametrize(
    ("agent", "becomes"),
    [
        ("fence_apc_snmp", "fence_hamgr_ipmi"),
        ("fence_dummy", "fence_hamgr_null"),
        ("fence_hamgr_manual", "fence_hamgr_manual"),
        ("fence_heuristics_ping", "fence_hamgr_manual"),
    ],
)
def test_no_device_becomes_stronger_than_it_is(agent: str, becomes: str) -> None:
    config = rehearsed(planned(CLASSIC.replace("fence_hamgr_ipmi", agent)))
    assert {device.agent for device in config.fence_devices} == {becomes}


def test_the_stand_ins_of_a_group_together_take_its_times() -> None:
    times = Times(start={"shop": 6.0}, stop={"shop": 3.0})
    group = rehearsed(planned((CLUSTERS / "everything.toml").read_text(), times)).groups[0]
    commands = [one.options["start"] for one in group.resources if one.kind == "command"]
    assert [sum(float(words[at]) for words in commands) for at in (-2, -1)] == pytest.approx([6.0, 3.0], abs=0.01)


def test_only_named_services_are_real_and_their_disk_is_not() -> None:
    plan = planned(CLASSIC, real=("Web", "db/filesystem"))
    web, db = rehearsed(plan).groups
    assert "/etc/init.d/nginx" in [one.options.get("script") for one in web.resources]
    assert "systemd" not in [one.kind for one in db.resources]
    assert "/dev/disk" not in plan.hamgr_toml
    assert plan.needs_root


@pytest.mark.parametrize(
    ("text", "real", "prepare", "said"),
    [
        (CLASSIC, ("wbe",), "", "found 'wbe', allowed .*web/nginx"),
        (CLASSIC, (), "true", "--prepare without --real"),
        (CLASSIC.replace('unit = "mariadb"', 'unit = "no-such"'), ("db",), "", "without /etc/init.d/no-such"),
        (CLASSIC.replace("10.0.1.", "127.0.0."), (), "", "found the address 127.0.0.1"),
        (CLASSIC.replace("10.0.9.10", "10.0.0.2"), (), "", "the address of a node"),
        (CLASSIC + '[[group.db.resource]]\nkind = "hook"\n' * MOST_RESOURCES, (), "", "305 resources, allowed at most"),
    ],
    ids=["name", "prepare", "unit", "loopback", "arbiter", "size"],
)
def test_what_cannot_be_rehearsed_is_refused(text: str, real: tuple[str, ...], prepare: str, said: str) -> None:
    with pytest.raises(CannotRehearse, match=said):
        planned(text, real=real, prepare=prepare)
