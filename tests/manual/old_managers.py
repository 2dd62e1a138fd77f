"""The real Heartbeat for fresh machines, and witnesses of a change-over."""

from __future__ import annotations

import itertools
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from vm.debian_kernel import unpacked

from hamgr.lab.watch import Prober
from manual.image import PYTHON
from manual.machines import SHARED_ADDRESS, Machines, needs
from manual.terminal import PATIENCE

INTERVAL = 0.02
MONITOR = """systemd-run --unit=witness -p StandardOutput=truncate:/run/witness ip -oneline monitor address route
until grep -qs 127.0.0.9 /run/witness; do ip address replace 127.0.0.9/8 dev lo; sleep 0.05; done"""
BROADCASTS = """for card in eth0 eth1; do
    set -- $(ip -4 -brief address show $card); ip address del $3 dev $card; ip address add $3 broadcast + dev $card
done
ip route replace default via 10.0.0.254"""
"""Heartbeat's bcast needs the broadcast addresses, which the lab does not set."""


class BrokenPromise(AssertionError):
    """A test that raises this is not run again."""


def install_heartbeat(site: Machines) -> None:
    """Only there: on this machine its cl_status and /etc/ha.d would disturb other tests."""
    needs("apt-get", "stonith", "ipmitool")
    try:
        tree = unpacked("heartbeat", "libheartbeat2")
    except subprocess.CalledProcessError:
        pytest.skip("apt can't fetch heartbeat")
    files = subprocess.run(["tar", "-cC", tree, "."], capture_output=True, check=True).stdout
    for node in site.nodes:
        node.run("tar -xC / --keep-directory-symlink; systemd-tmpfiles --create heartbeat.conf", stdin=files)
        node.run(BROADCASTS)
        # Without a cipher suite, ipmitool asks the simulated BMC for 10 s.
        node.write("/usr/local/sbin/ipmitool", '#!/bin/sh\nexec /usr/bin/ipmitool -C 3 "$@"\n', 0o755)


@contextmanager
def address_stays(site: Machines, owner: str, address: str = SHARED_ADDRESS) -> Iterator[None]:
    """No kernel may add or remove the address, or a route from it. Prints a client's longest wait (`pytest -s`)."""
    for node in site.nodes:
        node.run(MONITOR)
    assert site.owners(address) == [owner], "".join(node.last_words() for node in site.nodes)
    ask = site.client.command([PYTHON, "-m", "hamgr.lab.prober", "arp", address, str(INTERVAL), "eth0"])
    with Prober([ask], site.environment, INTERVAL) as client:
        client.wait_for(lambda _: True, PATIENCE, "the first answer")
        yield
        client.wait_for(lambda _: True, PATIENCE, "the last answer")
    said = [node.run("systemctl is-active witness; systemctl stop witness; cat /run/witness") for node in site.nodes]
    changes = [line for text in said for line in text.splitlines() if address in line]
    if changes or {answer.node for answer in client.answers()} != {owner}:
        raise BrokenPromise(f"{address} did not stay on {owner}: {changes}{site[owner].last_words()}")
    gaps = [later.received - first.received for first, later in itertools.pairwise(client.answers())]
    print(f"{len(gaps)} answers in {sum(gaps):.1f} s, longest gap {max(gaps) * 1000:.0f} ms")
