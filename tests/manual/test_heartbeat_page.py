"""docs/heartbeat.md on fresh machines, and Heartbeat's odd files and other scripts on running clusters."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Callable

import pytest

from hamgr import __version__
from manual.machines import BMC_PASSWORD, Machines, needs
from manual.office import FILE, settle
from manual.old_managers import address_stays, install_heartbeat
from manual.reader import Reader

AUTHKEYS = "auth 1\n1 sha1 a-long-secret-of-many-letters\n"
OVER = "hamgr --ha-dir /etc/ha.d changeover"
QUICK = "200ms\ndeadtime 6\ninitdead 60\nrealtime off\nwatchdog /dev/watchdog\nlogfacility daemon"
PIPE = {"link.eth0": "node.a.watchdog_ioctl = false\nnode.b.watchdog_ioctl = false\nlink.eth0"}
"""The lab's watchdog is a pipe."""


@pytest.mark.manual("docs/heartbeat.md")
def test_a_cluster_moves_from_heartbeat_and_keeps_its_scripts(page: Reader, machines: Callable[..., Machines]) -> None:
    needs("nginx", "sshd")
    site = machines(watchdog="15s")
    install_heartbeat(site)
    a, b = site.nodes
    for node in site.nodes:
        node.write("/etc/ha.d/authkeys", AUTHKEYS, 0o600)
    page.run(site, "1. Add fence devices", fill={"PASSWORD": BMC_PASSWORD, "1\ndeadtime 10": QUICK})
    for node in site.nodes:
        node.run("systemctl enable --now heartbeat")
    server, booted = a.insist("grep . /run/nginx.pid"), site.machines()

    assert "Set `port = 695` under [link.eth1]" in a.run(f"{OVER} prepare", code=1)
    page.step(site, "4. Change over", fill=PIPE)
    page.run(site, "3. Check the files")
    with address_stays(site, "a"):
        page.step(site, containing="changeover prepare")
        page.step(site, containing="changeover retire")
        b.run(f"{OVER} back; systemctl is-enabled heartbeat")
        b.insist("/usr/bin/cl_status rscstatus | grep -v transition")
        b.run(f"{OVER} prepare; {OVER} retire")
        page.step(site, containing="changeover finish")
        site.wait_until_runs(nginx="a")
    assert a.read("/run/nginx.pid") == server
    assert a.log("heartbeat").count("Received shutdown notice from 'b'") >= 2
    for node in site.nodes:
        assert site.machines()[node.name] == booted[node.name], "neither STONITH nor the watchdog has reset it"
        assert site.status(node.name)["guard"]["pid"]
        assert "Resetting node" not in node.log("heartbeat")
        node.run("grep -q givegroup /usr/share/heartbeat/ResourceManager; ! systemctl start heartbeat")
    a.insist("hamgr status --check")
    assert "\nnone\n" in page.run(site, "5. Try it")
    assert "nginx" in b.insist("curl -sf http://10.0.0.100/")
    assert "reflected" not in a.log(), "a node hears its own broadcasts, which is no reason to warn"
    assert a.run('eval "$(ha_config)"; echo $VERSION $HA_DIR') == f"{__version__} /etc/ha.d\n"

    page.run(site, "Add settings that Heartbeat lacks", fill=PIPE)
    assert "failback_window" in b.read("/etc/ha.d/hamgr.toml")
    a.run("cp -a /etc/ha.d own; rm own/hamgr.toml")
    only_peer = "sed -i 's/^bcast.*/ucast eth1 10.0.1.2/' own/ha.cf; ha_propagate --ha-dir own"
    assert "Add `ucast eth1 10.0.1.1` first" in a.run(only_peer, code=1)
    for _ in site.nodes:
        page.step(site, "Convert the files to TOML")
        settle(site)

    for script in ("hb_addnode c", "hb_setweight b 200", "hb_delnode c", "hb_setsite b west"):
        a.insist("hamgr config push --check")
        a.run(script)
    a.run(f"echo '# edited' >>{FILE}; ha_propagate")
    assert b.read(FILE).endswith("# edited\n")
    tables = tomllib.loads(b.read(FILE))
    assert {name: node.get("votes") for name, node in tables["node"].items()} == {"a": None, "b": 2}
    assert tables["site"] == {"default": {"nodes": ["a"]}, "west": {"nodes": ["b"]}}


ODD = {
    "authkeys": AUTHKEYS,
    "ha.cf": f"""\
keepalive 200ms
warntime 10
deadtime 6
ucast eth0 10.0.0.1
bcast eth1
node db_1 DB_2
stonith_host * external/ipmi db_1 10.0.9.21 hamgr {BMC_PASSWORD} lanplus
stonith_host * external/ipmi db_2 10.0.9.22 hamgr {BMC_PASSWORD} lanplus
""",
    "haresources": "db_1 Filesystem::-LDATA::/srv/data Filesystem::/srv/data/www::/srv/www::none::bind \\\n"
    "  IPaddr::10.77.0.9/24 IPaddr2::10.0.0.100//24/eth0:web\n",
    "hamgr.toml": """\
arbiter = { address = "10.0.9.10", identity = "/etc/ha.d/identity" }
tls = { ca = "/etc/ha.d/ca.pem", certificate = "/etc/ha.d/node.pem", key = "/etc/ha.d/node.key" }
link.tls = { kind = "grpc", port = 5411 }
node.db_1.address.tls = "10.0.0.1"
node.db_2.address.tls = "10.0.0.2"
""",
}


def test_odd_files_fail_over_with_underscores_in_all_certificates(machines: Callable[..., Machines]) -> None:
    site = machines(shared_disk="16M", disk_names=["/dev/disk/by-label/DATA"])
    a, b = site.nodes
    a.run("mkdir -p data/www; mkfs.ext4 -q -L DATA -d data /dev/disk/by-label/DATA; hamgr tls ca ca")
    site.arbiter.run("systemctl enable --now hamgr-arbiter")
    (token, *_) = re.findall(r"hamgr-join-[^\s`]+", site.arbiter.run("hamgr-arbiter enroll linux-ha"))
    for node, name in ((a, "db_1"), (b, "db_2")):
        a.run(f"hamgr tls issue ca {name}")
        tls = {file: a.read(f"ca/{file.replace('node', name)}") for file in ("ca.pem", "node.pem", "node.key")}
        for file, text in (ODD | tls).items():
            node.write(f"/etc/ha.d/{file}", text, 0o600)
        node.run(f"python3 -c 'import socket; socket.sethostname(\"{name}\")'")
        node.run(f"hamgr --ha-dir /etc/ha.d join {token}; hamgr --ha-dir /etc/ha.d init")
    lost = "cp -a /etc/ha.d lost; echo db_1 10.77.0.9 >lost/haresources; hamgr check lost --node db_1"
    assert "haresources: line 1 (db_1): warning: the group can't start here" in a.run(lost)
    for node in site.nodes:
        node.run("systemd-run --unit=from-ha-dir hamgrd --ha-dir /etc/ha.d")
    a.insist("ip address show label eth0:web | grep 10.0.0.100/24")
    for node, peer in ((a, "db_2"), (b, "db_1")):
        node.insist(f"cl_status hblinkstatus {peer} tls")
        assert "certificate" not in node.run("hamgr status")
    a.run("echo kept >/srv/www/index; sync -f /srv/www")
    a.power_off()
    site.wait_for_event("b", "fence-confirmed")
    b.insist("ip address show label eth0:web | grep 10.0.0.100/24")
    assert "10.77.0.9/24" in b.run("ip address show dev eth0")
    assert b.read("/srv/www/index") == "kept\n"
