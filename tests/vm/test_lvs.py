"""The LVS recipe of docs/recipes.md. Two nodes, two real servers and a client are namespaces of one virtual machine."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest
from manual.pages import Page
from virtual_machine import Machine

pytestmark = pytest.mark.timeout(1500)

BIN = Path(sys.executable).parent
SLOW = 400.0

NETWORK = """
modprobe -a bridge veth ip_vs ip_vs_rr
ip link add lan up type bridge
for host in a:1 b:2 one:31 two:32 client:50; do
    name=${host%:*}
    ip netns add $name
    ip link add to-$name up master lan type veth peer name eth0 netns $name
    ip -n $name address add 10.0.0.${host#*:}/24 dev eth0
    ip -n $name link set eth0 up
    ip -n $name link set lo up
done
"""
CLUSTER = """
cluster = { name = "office", key_file = "/etc/hamgr/key" }
timing = { keepalive = "2s", deadtime = "40s", initdead = "5min" }
link.lan.kind = "udp"
node.a.address.lan = "10.0.0.1"
node.b.address.lan = "10.0.0.2"
"""
NODE = f"""
hostname $1
mount -t tmpfs run /run
mkdir -p /var/lib/hamgr
mount -t tmpfs state /var/lib/hamgr
keepalived --dont-fork --log-console &
{BIN}/hamgr init
{BIN}/hamgrd
"""


def test_clients_reach_the_real_servers_through_either_node(machine) -> None:
    balancer, real_server, group = Page("docs/recipes.md").blocks("LVS with keepalived")
    host: Machine = machine("lvs")
    host.shell(NETWORK)
    host.write(balancer.path, balancer.text)
    host.write("/etc/hamgr/hamgr.toml", CLUSTER + group.text)
    host.run(f"{BIN}/hamgr", "key", "new", "/etc/hamgr/key")
    for name in ("one", "two"):
        host.write(f"/srv/{name}/index.html", f"{name}\n")
        host.run("ip", "netns", "exec", name, "sh", "-ec", f"{real_server.text}busybox httpd -h /srv/{name}")
    for name in "ab":
        host.shell('ip netns exec $1 unshare -ufp --mount-proc sh -ec "$2" sh $1 >/run/$1.log 2>&1 &', name, NODE)

    def served(node: str, *servers: str) -> None:
        def works() -> bool:
            owners = [name for name in "ab" if "10.0.0.120" in host.run("ip", "-n", name, "address").stdout]
            get = "ip netns exec client timeout 10 busybox wget -qO- http://10.0.0.120/ || echo nobody;"
            return owners == [node] and set(host.shell(get * 4).stdout.split()) == set(servers)

        try:
            host.until(works, SLOW, f"{servers} to answer through {node}", pause=2)
        finally:
            print(host.run("tail", "-n", "30", "/run/a.log", "/run/b.log").stdout)

    served("a", "one", "two")
    host.shell("for pid in $(ip netns pids a); do ! grep -qx keepalived /proc/$pid/comm || kill $pid || true; done")
    served("b", "one", "two")
    host.shell("kill $(ip netns pids one)")
    served("b", "two")
