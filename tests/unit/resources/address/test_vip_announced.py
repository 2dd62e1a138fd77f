"""Clients learn where a virtual address is whenever they may have it wrong, as their own kernels show."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Iterator

import pytest
from wires import Net, needs_namespaces, wires

pytestmark = needs_namespaces

VIP, VIP6 = "192.0.2.100", "2001:db8::100"
BOTH = pytest.mark.parametrize("address", [f"{VIP}/24", f"{VIP6}/64"])
NEW_MAC = "02:00:00:00:00:01"
ONCE = {"announcements": 1, "announce_interval": 0}
"""So that no other announcement mends what is looked at."""


@pytest.fixture
def net() -> Iterator[Net]:
    with wires() as net:
        net.sysctl("client", "net.ipv4.neigh.eth0.locktime=0")
        yield net


def believes(net: Net, address: str, mac: str, *flags: str) -> str:
    """The word by which the client has this entry."""
    entry = f"{address} lladdr {mac} dev eth0 nud stale {' '.join(flags)}"
    return f"ip -n {net.ns('client')} neighbour replace {entry}"


def learns(net: Net, address: str, text: str) -> str:
    """The word that waits until the client's entry has this text."""
    return f"output {text} ip -n {net.ns('client')} neighbour show {address}"


@BOTH
def test_a_card_that_gets_another_mac_is_told_of(net: Net, address: str) -> None:
    plain = address.split("/")[0]
    changed = f"ip link set eth0 address {NEW_MAC}"
    said = net.vip(
        "a", address, "start", believes(net, plain, net.mac("a")), changed, learns(net, plain, NEW_MAC), **ONCE
    )
    assert NEW_MAC in said[-1]


def test_a_bridge_that_gets_another_mac_from_a_new_port_is_told_of(net: Net) -> None:
    net.ip("a", "link", "add", "br0", "type", "bridge")
    net.ip("a", "link", "set", "eth0", "master", "br0")
    net.ip("a", "link", "set", "br0", "up")
    net.ip("a", "link", "add", "port", "address", NEW_MAC, "type", "veth", "peer", "name", "guest")
    said = net.vip(
        "a",
        f"{VIP}/24",
        "start",
        believes(net, VIP, net.mac("a")),
        "ip link set port master br0",
        learns(net, VIP, NEW_MAC),
        interface="br0",
        **ONCE,
    )
    assert NEW_MAC in said[-1]


@BOTH
def test_clients_come_back_when_a_stranger_gives_up(net: Net, address: str) -> None:
    plain = address.split("/")[0]
    nodad = " nodad" if ":" in address else ""
    taken, given = (f"ip -n {net.ns('b')} address {verb} {address} dev eth0" for verb in ("add", "delete"))
    quick = {
        "address.upkeep.ASK_INTERVAL": 0.1,
        "address.conflict.QUIET_TIME": 0.35,
        "address.conflict.DEFEND_INTERVAL": 1000,
    }
    words = ["start", taken + nodad, "news", given, believes(net, plain, net.mac("b")), "news"]
    said = net.vip("a", address, *words, learns(net, plain, net.mac("a")), constants=quick, **ONCE)
    assert said[5].endswith("the conflict is over")
    assert net.mac("a") in said[-1]


@pytest.mark.parametrize("forwards", [True, False])
def test_clients_keep_a_router_as_a_router_and_only_that(net: Net, forwards: bool) -> None:
    net.sysctl("a", f"net.ipv6.conf.eth0.forwarding={int(forwards)}")
    flags = [] if forwards else ["router"]
    net.ip(*["client", *believes(net, VIP6, net.mac("b"), *flags).split()[3:]])
    said = net.vip("a", f"{VIP6}/64", "start", learns(net, VIP6, net.mac("a")), **ONCE)
    assert ("router" in said[-1]) == forwards


SEEN = f"""
import ipaddress, socket
with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x86DD)) as wire:
    wire.bind(("eth0", 0x86DD))
    print("ready", flush=True)
    kind = 0
    while kind != 136:
        frame = wire.recv(2000)
        if frame[20] == 58 and frame[62:78] == ipaddress.ip_address("{VIP6}").packed:
            kind = frame[54]
            print(kind)
"""


def test_what_the_kernel_still_looks_for_is_announced_after_that(net: Net) -> None:
    """Its question (a solicitation, 135) comes first; an advertisement (136) would have others change their tables."""
    listening = ["ip", "netns", "exec", net.ns("client"), sys.executable, "-c", SEEN]
    with subprocess.Popen(listening, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            assert process.stdout.readline() == "ready\n"
            unasked = {"probe": 0, "constants": {"address.upkeep.ASK_INTERVAL": 1000}}
            assert net.vip("a", f"{VIP6}/64", "start", nodad=False, **unasked, **ONCE) == ["done"]
            assert process.stdout.read().split() == ["135", "136"]
        finally:
            process.kill()
