"""The machine's own connections come from its own address, also when that was renewed beside a group's."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from wires import Net, needs_namespaces, wires

pytestmark = needs_namespaces

OWN = "192.0.2.1/24"
RENEWED = [f"ip address {verb} {OWN} dev eth0" for verb in ("delete", "add")]

FIRST = "output 192.0.2.1 ip route get 239.1.1.1 oif eth0"
"""Waits until the machine's own address is the first one of the interface."""


@pytest.fixture
def net() -> Iterator[Net]:
    with wires() as net:
        net.keep_no_secondaries()
        yield net


def order(net: Net) -> list[str]:
    (card,) = json.loads(net.ip("a", "-4", "-json", "address", "show", "dev", "eth0"))
    return [one["local"] for one in card["addr_info"]]


@pytest.mark.parametrize("vip", ["192.0.2.200", "198.51.100.200"])
def test_a_renewed_address_is_the_first_one_again(net: Net, vip: str) -> None:
    assert net.vip("a", f"{vip}/24", "start", *RENEWED, FIRST, "status", "no news")[-2:] == ["running", "done"]
    assert order(net) == ["192.0.2.1", vip]
    assert "src 192.0.2.1 " in net.ip("a", "route", "get", "192.0.2.3")


def renew(net: Net) -> None:
    for word in RENEWED:
        net.ip("a", *word.split()[1:])


def test_an_address_that_was_renewed_while_nobody_looked_is_the_first_one_again(net: Net) -> None:
    """hamgrd was restarted."""
    net.vip("a", "192.0.2.200/24", "start")
    renew(net)
    assert order(net) == ["192.0.2.200", "192.0.2.1"]
    net.vip("a", "192.0.2.200/24", FIRST)
    assert order(net) == ["192.0.2.1", "192.0.2.200"]


def test_an_address_that_does_not_come_first_stays_where_it_is(net: Net) -> None:
    """Other programs add and remove theirs all day."""
    others = ["ip address add 203.0.113.9/32 dev eth0", "ip address add 192.0.2.9/24 dev eth0"]
    assert net.vip("a", "198.51.100.100/24", "start", *others, "status")[-1] == "running"
    assert order(net) == ["192.0.2.1", "198.51.100.100", "203.0.113.9", "192.0.2.9"]


def test_what_is_known_of_the_address_and_its_routes_stay(net: Net) -> None:
    net.vip("a", "192.0.2.100/24", "start", label="eth0:web")
    renew(net)
    net.ip("a", "route", "add", "203.0.113.0/24", "via", "192.0.2.3", "src", "192.0.2.100", "mtu", "1400")
    routes = net.ip("a", "route", "show", "203.0.113.0/24")
    net.vip("a", "192.0.2.100/24", "status")
    assert order(net) == ["192.0.2.1", "192.0.2.100"]
    assert "eth0:web" in net.ip("a", "address", "show", "to", "192.0.2.100")
    assert net.ip("a", "route", "show", "203.0.113.0/24") == routes
    assert "192.0.2.100" not in net.ip("a", "route", "show", "192.0.2.0/24")


def test_where_the_kernel_promotes_no_address_the_machines_own_is_not_touched(net: Net) -> None:
    """It would have to go for a moment, and a DHCP client would begin anew."""
    net.locked = True
    assert net.vip("a", "198.51.100.100/24", "start", *RENEWED, "status", "stop")[-2] == "running"
    net.ip("a", "address", "delete", OWN, "dev", "eth0")
    net.vip("a", "192.0.2.100/24", "start")
    net.ip("a", "address", "add", OWN, "dev", "eth0")
    assert net.vip("a", "192.0.2.100/24", "status") == ["running"]
    assert order(net) == ["192.0.2.100", "192.0.2.1"]
