"""Broadcasts go to the machine's own network, whatever addresses groups bring to the interface."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys

import pytest

pytestmark = [
    pytest.mark.root,
    pytest.mark.skipif(
        os.geteuid() != 0 or not shutil.which("unshare") or not shutil.which("ip"),
        reason="needs root, unshare (util-linux) and ip (iproute2)",
    ),
]

ASK = "from hamgr.machine.interfaces import *; print(repr(interfaces(Netlink())['eth1'].broadcast))"


@pytest.mark.parametrize(("own", "expected"), [("10.0.0.1/24 broadcast +", "10.0.0.255"), ("10.0.0.1/24", "")])
def test_the_broadcast_address_is_that_of_the_machines_own(own: str, expected: str) -> None:
    """Or none, and then all on the wire are meant: never that of a group, whose network the peers may not know."""
    script = f"""
        ip link add eth1 type veth peer name far
        ip address add {own} dev eth1
        ip address add 198.51.100.9/24 broadcast + dev eth1
        exec {sys.executable} -c "{ASK}"
    """
    done = subprocess.run(["unshare", "--net", "sh", "-ec", script], capture_output=True, text=True, timeout=60)
    assert (done.stdout, done.stderr) == (f"{expected!r}\n", "")
