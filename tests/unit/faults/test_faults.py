"""From a file to its hardware, from words to faults, and from faults to what they break."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.config import toml
from hamgr.config.problems import ConfigError
from hamgr.faults.catalogue import FaultError, parse, single_faults
from hamgr.faults.damage import Damage, damage_of
from hamgr.faults.topology import Topology, topology_of

EXAMPLE = (Path(__file__).parents[3] / "docs" / "example.toml").read_text()
MGMT = "10.0.9.0/24"


def office(more: str = "", text: str = EXAMPLE) -> Topology:
    return topology_of(toml.parse((text + more).encode(), Path("hamgr.toml")))


def broken(text: str, more: str = "") -> Damage:
    return damage_of(office(more), parse(office(more), text))


def test_subnets_and_interfaces_tell_the_networks() -> None:
    found = office()
    assert found.switches == ("lan", "ha", MGMT)
    assert (found.group_networks, found.arbiter_networks) == ({"web": ("lan",)}, (MGMT,))
    assert found.devices["bmc-a"].network == MGMT


def test_two_links_on_one_interface_are_one_network() -> None:
    assert office(text=EXAMPLE.replace('"eth1"', '"eth0"')).link_networks == {"lan": "lan", "ha": "lan"}


def test_the_prefix_of_an_address_tells_how_large_its_network_is() -> None:
    assert office(text=EXAMPLE.replace("100/24", "100/16")).switches == ("lan",)


def test_a_switch_takes_all_its_networks_with_it() -> None:
    damage = broken("switch-off core", f'[switch.core]\nnetworks = ["lan", "{MGMT}"]')
    assert damage.cables == {(node, network) for node in "ab" for network in ("lan", MGMT)}


def test_a_bmc_outlives_its_node_but_not_its_power() -> None:
    assert broken("power-off a") == Damage(nodes_off=frozenset("a"))
    assert broken("power-fail a") == Damage(nodes_off=frozenset("a"), devices_dead=frozenset({"bmc-a"}))


def test_a_node_on_two_feeds_works_until_both_have_failed() -> None:
    feeds = '[power.left]\nnodes = ["a"]\n[power.right]\nnodes = ["a"]\narbiter = true'
    assert broken("power-fail left", feeds) == Damage()
    both = broken("power-fail left, power-fail right", feeds)
    assert (both.nodes_off, both.devices_dead, both.arbiter_down) == ({"a"}, {"bmc-a"}, True)


def test_each_fault_reads_back_in_any_letter_case() -> None:
    found = office('[site.north]\nnodes = ["a"]\n[site.south]\nnodes = ["b"]')
    assert all(parse(found, f" {fault} ".upper()) == (fault,) for fault in single_faults(found))


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("poweroff a", 'did you mean "power-off"'),
        ("power-off z", """the node is 'z', allowed "a" or "b\""""),
        ("cut a", "allowed `cut NODE NETWORK`"),
        ("site-lost north", "this cluster has nothing"),
        ("", "allowed power-off"),
    ],
)
def test_wrong_words_are_told_what_is_allowed(text: str, words: str) -> None:
    with pytest.raises(FaultError) as raised:
        parse(office(), text)
    assert words in str(raised.value)


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ('[switch.s]\nnetworks = ["lann"]', 'did you mean "lan"'),
        ("[switch.s]", "an array of links and subnets"),
        ('[switch.s]\nnetworks = ["ha"]\n[switch.t]\nnetworks = ["ha"]', "one switch each"),
        ('[power.p]\ndevices = ["bmc-c"]', '"bmc-a" or "bmc-b"'),
        ('[power.a]\nnodes = ["b"]', "a name that no node has"),
    ],
)
def test_mistakes_in_the_hardware_tables_are_named(more: str, words: str) -> None:
    with pytest.raises(ConfigError) as raised:
        office(more)
    assert words in str(raised.value)
