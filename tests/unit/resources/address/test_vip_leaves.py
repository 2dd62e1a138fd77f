"""A virtual address that goes takes nothing along that belongs to the machine or to other groups."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator

import pytest
from wires import Net, needs_namespaces, wires

pytestmark = needs_namespaces

SETTINGS = pytest.mark.parametrize("locked", [False, True], ids=["settings can be changed", "settings are locked"])
VIP, VIP6 = "192.0.2.100/24", "2001:db8::100/64"
OWN, OWN6 = "192.0.2.1/24", "2001:db8::1/64"
GUARD = "from hamgr.guard import addresses; print(*addresses.remove(['192.0.2.100']))"


def come(net: Net) -> None:
    """The machine's own address, and routes that live and die with it."""
    net.ip("a", "address", "add", OWN, "broadcast", "+", "dev", "eth0", "metric", "50")
    net.ip("a", "route", "add", "default", "via", "192.0.2.3", "metric", "100", "src", "192.0.2.1")
    net.ip("a", "route", "add", "203.0.113.0/24", "via", "192.0.2.2", "proto", "static", "mtu", "1400")
    net.ip("a", "route", "add", "198.51.100.0/24", "dev", "eth0", "table", "7", "src", "192.0.2.1")


def network(net: Net) -> list[object]:
    shown = [["address", "show", "dev", "eth0"], ["route", "show"], ["route", "show", "table", "7"]]
    return [json.loads(net.ip("a", "-4", "-json", *words)) for words in shown]


@pytest.fixture
def net() -> Iterator[Net]:
    with wires() as net:
        net.keep_no_secondaries()
        net.ip("a", "address", "delete", OWN, "dev", "eth0")
        yield net


@SETTINGS
def test_the_machine_keeps_its_own_address_and_its_routes(net: Net, locked: bool) -> None:
    """It was renewed while the group's was there, which became the primary one."""
    net.locked = locked
    come(net)
    alone = network(net)
    net.ip("a", "address", "delete", OWN, "dev", "eth0")
    net.vip("a", VIP, "start")
    come(net)
    assert network(net) != alone
    assert net.vip("a", VIP, "stop", "no news") == ["done", "done"]
    assert network(net) == alone


@SETTINGS
def test_other_groups_keep_theirs(net: Net, locked: bool) -> None:
    net.locked = locked
    others = ["192.0.2.101", "192.0.2.102"]
    for address in ("192.0.2.100", *others):
        net.vip("a", f"{address}/24", "start")
    net.vip("a", VIP, "stop")
    assert [net.places("a", address) for address in ("192.0.2.100", *others)] == [[], [("eth0", 24)], [("eth0", 24)]]


@SETTINGS
def test_the_guard_takes_no_other_address_either(net: Net, locked: bool) -> None:
    net.locked = locked
    come(net)
    alone = network(net)
    net.ip("a", "address", "delete", OWN, "dev", "eth0")
    net.vip("a", VIP, "start")
    come(net)
    net.keep_no_secondaries()
    assert net.run("a", sys.executable, "-c", GUARD) == "192.0.2.100\n"
    assert network(net) == alone


def test_an_ipv6_address_takes_none_along(net: Net) -> None:
    """The kernel knows no secondary ones there."""
    net.ip("a", "address", "delete", OWN6, "dev", "eth0")
    net.vip("a", VIP6, "start")
    net.ip("a", "address", "add", OWN6, "dev", "eth0", "nodad")
    net.vip("a", VIP6, "stop")
    assert net.has("a", "2001:db8::1")
    assert "dev eth0" in net.ip("a", "route", "get", "2001:db8::3")


def test_a_machines_own_address_that_goes_leaves_the_groups_here(net: Net) -> None:
    come(net)
    said = net.vip("a", VIP, "start", f"ip address delete {OWN} dev eth0", "status", "no news")
    assert said == ["done", "done", "running", "done"]
