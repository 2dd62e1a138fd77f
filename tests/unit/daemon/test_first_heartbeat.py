"""After a crash the other nodes count the silence: a real hamgrd is heard before it imports pyroute2."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = [pytest.mark.root, pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")]

CONFIG = """
[cluster]
name = "start"
key_file = "{here}/key"
state_dir = "{here}/state"
admin_socket = "{here}/admin.sock"
[link.cable]
kind = "udp"
[link.all]
kind = "broadcast"
interface = "lo"
port = 7000
[node.a]
address = {{ cable = "127.0.0.1" }}
{more}
[node.b]
address = {{ cable = "127.0.0.2" }}
[group.web]
[[group.web.resource]]
kind = "vip"
address = "192.0.2.1/32"
interface = "lo"
[[group.web.resource]]
kind = "route"
to = "198.51.100.0/24"
interface = "lo"
"""

WATCHDOG = 'watchdog = "{here}/dog"\nwatchdog_ioctl = false\nwatchdog_timeout = "10s"'

WATCHED = """
import os, sys
from hamgr.daemon import main

def watch(event, words, reached=set()):
    if event == "socket.sendto":
        reached.add(words[1][0])
    if event == "import" and words[0].startswith("pyroute2"):
        print(*sorted(reached), flush=True)
        os._exit(0)

os.system("ip link set lo up")
sys.addaudithook(watch)
main(sys.argv[1:])
"""


@pytest.mark.parametrize("more", ["", WATCHDOG], ids=["plain", "watchdog"])
def test_heartbeats_leave_on_every_link_before_pyroute2_is_imported(tmp_path: Path, more: str) -> None:
    """With a watchdog the guard gets its orders first, and the resources are built for that."""
    config = tmp_path / "hamgr.toml"
    config.write_text(CONFIG.format(here=tmp_path, more=more.format(here=tmp_path)))
    (tmp_path / "dog").touch()
    subprocess.run([Path(sys.executable).with_name("hamgr"), "key", "new", tmp_path / "key"], check=True)
    alone = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]  # its guard ends with it
    command = [*alone, sys.executable, "-c", WATCHED, "--config", str(config), "--node", "a"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert done.stdout.split() == ["127.0.0.2", "255.255.255.255"], done.stderr
