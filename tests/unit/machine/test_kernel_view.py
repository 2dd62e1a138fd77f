"""The views of the kernel's interfaces, addresses and routes, each in a real network namespace."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import textwrap

import pytest

pytestmark = [
    pytest.mark.root,
    pytest.mark.skipif(
        os.geteuid() != 0 or not shutil.which("unshare") or not shutil.which("ip"),
        reason="needs root, unshare (util-linux) and ip (iproute2)",
    ),
]

PROGRAM = """
import asyncio, dataclasses, resource, subprocess
from ipaddress import ip_address, ip_interface, ip_network
from hamgr.machine import addresses, first_look, netlink
from hamgr.resources.address import changes
from hamgr.machine.addresses import Kernel
from hamgr.machine.network import Extra, Route
from hamgr.machine.routes import Routes

def ip(*lines):
    return subprocess.check_output(["ip", "-batch", "-"], input="\\n".join(lines), text=True)

MANY = [f"address add 10.9.{n // 250}.{n % 250 + 1}/16 dev eth1" for n in range(600)]
UP = "link set eth1 up", "link set far up", "address add 10.0.0.1/24 dev eth1"
decoded, decode = [], netlink._decode
netlink._decode = lambda *what: decoded.append(what) or decode(*what)
ip("link add eth1 type veth peer name far")

async def main():
"""


def holds(steps: str) -> None:
    program = PROGRAM + textwrap.indent(textwrap.dedent(steps), "    ") + "\nasyncio.run(main())"
    command = ["unshare", "--net", sys.executable, "-c", program]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert (done.returncode, done.stderr) == (0, ""), done.stderr


@pytest.mark.parametrize("view", ["first_look", "Kernel.join()"])
@pytest.mark.parametrize(("own", "expected"), [("10.0.0.1/24 broadcast +", "10.0.0.255"), ("10.0.0.1/24", "")])
def test_the_broadcast_address_is_that_of_the_machines_own(view: str, own: str, expected: str) -> None:
    """Or none, and then all on the wire are meant: never that of a group, whose network the peers may not know."""
    holds(f"""
        ip("address add {own} dev eth1", "address add 198.51.100.9/24 broadcast + dev eth1")
        assert {view}.interfaces()["eth1"].broadcast == {expected!r}
    """)


def test_the_first_look_sees_what_the_view_sees() -> None:
    holds("""
        ip("link set lo up", "link set eth1 up", "address add 10.0.0.1/24 broadcast + dev eth1 label eth1:0")
        ip("address add 2001:db8::1/64 dev eth1", "address add fe80::1/64 dev eth1")
        ip("address add fe80::2/64 dev lo nodad")
        ip("address add 10.1.0.1 peer 10.1.0.2 dev eth1")
        found = Kernel.join().interfaces()
        assert found["eth1"].addresses == {"10.0.0.1", "10.1.0.1"}  # without a carrier the others stay tentative
        assert (found["lo"].carrier, found["eth1"].carrier) == (True, False)
        assert first_look.interfaces() == found
    """)


def test_an_event_from_before_an_overrun_does_not_undo_what_is_read_anew() -> None:
    holds("""
        netlink.EVENT_BUFFER = 1
        kernel = Kernel.join()
        ip("address add 10.0.0.1/24 dev eth1", *MANY, "address del 10.0.0.1/24 dev eth1")
        assert len(list(kernel.everything())) == 600
        assert kernel.held(ip_address("10.0.0.1")) == []
    """)


def test_a_reading_that_fails_after_an_overrun_is_repeated() -> None:
    holds("""
        import contextlib
        netlink.EVENT_BUFFER = 1
        kernel = Kernel.join()
        ip(*MANY, "address add 10.0.0.1/24 dev eth1")
        kernel._asking.close()
        with contextlib.suppress(OSError):
            kernel.cards()
        kernel._asking = netlink.Netlink()
        assert kernel.held(ip_address("10.0.0.1"))
    """)


def test_hundreds_of_addresses_are_decoded_once_and_few_in_a_turn_of_the_loop() -> None:
    holds("""
        ip(*MANY)
        kernel = Kernel.join()
        filled = asyncio.create_task(kernel.filled())
        while not filled.done():
            assert len(decoded) <= 2 * addresses.MESSAGES_A_TURN
            decoded.clear()
            await asyncio.sleep(0)
        assert len(kernel.ordered()) == 600
        assert decoded == []
    """)


def test_of_a_large_table_only_the_routes_that_are_asked_for_are_decoded() -> None:
    holds("""
        ip(*UP, *(f"route add 172.16.{n // 250}.{n % 250} via 10.0.0.2 table 300" for n in range(2000)))
        (route,) = Routes.join().to(ip_network("172.16.3.4"), 300)
        assert (str(route.via), len(decoded)) == ("10.0.0.2", 1)
    """)


@pytest.mark.parametrize("way", ["via 10.0.0.2 mtu lock 1400 congctl reno", "via inet6 fe80::100 dev eth1 onlink"])
def test_the_copy_of_a_route_goes_the_same_way(way: str) -> None:
    holds(f"""
        ip(*UP, "route add 172.16.0.0/16 {way}")
        routes = Routes.join()
        (route,) = routes.covering(ip_address("172.16.0.1"))
        routes.add(dataclasses.replace(route, to=ip_network("172.17.0.0/16")))
        first, copy = (line.split()[1:] for line in ip("route show root 172.16.0.0/12").splitlines())
        assert first == copy
    """)


def test_requests_need_no_new_file() -> None:
    holds("""
        ip(*UP)
        kernel, routes = Kernel.join(), Routes.join()
        resource.setrlimit(resource.RLIMIT_NOFILE, (0, 0))
        address, route = ip_interface("10.0.0.9/24"), Route(ip_network("172.16.0.0/16"), ip_address("10.0.0.2"))
        changes.add(kernel, kernel.card("eth1").index, address, Extra())
        routes.add(route)
        changes.remove(kernel, *kernel.held(address.ip))
        routes.remove(*routes.to(route.to))
        assert kernel.held(address.ip) == routes.to(route.to) == []
    """)


def test_addresses_that_stop_together_leave_one_in_a_turn_of_the_loop() -> None:
    holds("""
        from hamgr.config.model import ResourceConfig
        from hamgr.resources.address.vip import Vip
        from hamgr.resources.resource import Surroundings
        ip(*MANY[:20])
        vips = [Vip(ResourceConfig("v", "vip", {"address": line.split()[2]}), Surroundings()) for line in MANY[:20]]
        await vips[0].prepare()
        kernel, counts, stops = Kernel.join(), set(), asyncio.gather(*(vip.stop() for vip in vips))
        while not stops.done():
            counts.add(len(list(kernel.everything())))
            await asyncio.sleep(0)
        assert counts == set(range(21))
    """)
