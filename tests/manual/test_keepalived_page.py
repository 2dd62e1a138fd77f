"""docs/keepalived.md: three typical pairs run under the real keepalived, are imported, and change over."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest

from manual.image import SOURCE
from manual.machines import BMC_PASSWORD, SHARED_ADDRESS, Host, Machines, needs
from manual.office import FILE
from manual.old_managers import address_stays
from manual.reader import Reader

PAGE = "docs/keepalived.md"
PAIRS = SOURCE / "tests/unit/config/keepalived/pairs"
IMPORT, PREPARE = "1. Import the files", "2. Prepare both nodes"
RETIRE, FINISH = "3. End keepalived on the standby node", "4. Finish on the active node"


def run_keepalived(site: Machines, pair: str, addresses: dict[str, str], active: str = "a") -> None:
    """addresses: those of the pair's files, and the manual's in their place."""
    needs("keepalived", "sshd")
    site["a"].write("/etc/hamgr/bmc.password", BMC_PASSWORD, 0o600)
    for node in sorted(site.nodes, key=lambda node: node.name != active):
        text = (PAIRS / pair / f"{node.name}.conf").read_text()
        node.write("/etc/keepalived/keepalived.conf", re.sub(r"[\d.]+", lambda ip: addresses.get(ip[0], ip[0]), text))
        node.run("systemctl enable --now keepalived")
        wait_for_owner(site, active)


def wait_for_owner(site: Machines, node: str) -> None:
    site.wait(lambda: site.owners() == [node], 60, f"the address on {node}")


def refused(node: Host, verb: str) -> str:
    return node.run(f"hamgr changeover {verb}", code=1)


@pytest.mark.manual(PAGE)
def test_two_balancers_go_back_and_then_all_the_way(page: Reader, machines: Callable[..., Machines]) -> None:
    needs("haproxy")
    site = machines()
    a, b = site.nodes
    for node in site.nodes:
        node.write("/root/lb.cfg", f"listen web\n mode http\n bind :80\n monitor-uri /{node.name}\n")
        node.run("systemd-run --unit=balancer haproxy -n 50 -f /root/lb.cfg")
    run_keepalived(site, "haproxy-pair", {"10.20.0.100": SHARED_ADDRESS})
    with address_stays(site, "a"):
        page.run(site, IMPORT)
        prepare, retire = page.take(PREPARE), page.take(RETIRE)
        assert "no change-over is in progress" in refused(a, "finish")
        page.follow(site, prepare)
        assert "a is the active node" in refused(a, "retire")
        assert "`hamgr changeover retire` there first" in refused(a, "finish")
        assert "Next: `hamgr changeover finish` on a" in page.follow(site, retire)
        assert "may still run" in b.run("hamgr maintenance off", code=1)

        page.run(site, "The way back")
        for node in site.nodes:
            said = node.attempt("systemctl is-enabled keepalived hamgrd; systemctl is-active keepalived hamgrd")
            assert said.stdout.split()[-4:] == ["enabled", "disabled", "active", "inactive"]

        page.follow(site, prepare)
        page.follow(site, retire)
        page.run(site, FINISH)
        site.wait_until_runs(VI_1="a")
        for node in site.nodes:
            assert "no change-over is in progress" in refused(node, "back")
            node.run("systemctl start keepalived || systemctl is-enabled keepalived || pidof keepalived", code=1)
    site.client.run("curl -sf http://10.0.0.100/a")
    a.power_off()
    site.wait_for_event("b", "fence-confirmed")
    site.client.insist("curl -sfm 2 http://10.0.0.100/b")


def test_a_database_stays_on_the_node_to_which_keepalived_moved_it(machines: Callable[..., Machines]) -> None:
    site, page = machines(), Reader(PAGE)
    a, b = site.nodes
    for node in site.nodes:
        for name in ("check", "master", "backup", "fault", "stop"):
            line = "true" if name == "check" else f"echo {name} >>/run/roles"
            line += "; setsid -f sleep 600 >/dev/null 2>&1" * (name == "master")
            node.write(f"/etc/keepalived/scripts/redis_{name}.sh", f"#!/bin/sh\n{line}\n", 0o755)
    addresses = {"10.20.0.40": SHARED_ADDRESS, "10.20.0.41": "10.0.0.1", "10.20.0.42": "10.0.0.2"}
    run_keepalived(site, "redis-roles", addresses)
    page.run(site, IMPORT, PREPARE)
    site.wait_until_runs(redis="a")
    a.run("systemctl stop keepalived")
    b.insist("grep master /run/roles; : >/run/roles")
    a.run(": >/run/roles; systemctl start keepalived")

    with address_stays(site, "b"):
        assert "b is the active node" in refused(b, "retire")
        a.run("hamgr changeover retire")
        b.run("hamgr changeover finish")
        site.wait_until_runs(redis="b")
    assert b.read("/run/roles") == ""
    b.run("pidof sleep")  # the service that notify_master started
    assert not {"master", "fault"} & set(a.read("/run/roles").split())
    b.run("hamgr standby")
    site.wait_until_runs(redis="a")
    assert site.owners() == ["a"]
    assert (b.read("/run/roles").split()[0], a.read("/run/roles").split()[-1]) == ("backup", "master")


def test_routes_are_adopted_though_one_node_is_late_and_the_file_wrong(machines: Callable[..., Machines]) -> None:
    site, page = machines(), Reader(PAGE)
    a, b = site.nodes
    for node in site.nodes:
        node.run("ip route del default")
        # keepalived then has its process for LVS, also on a kernel without IPVS.
        node.write("/etc/default/keepalived", "DAEMON_ARGS=--all\n")
    addresses = {"203.0.113.25": SHARED_ADDRESS, "203.0.113.1": "10.0.0.254", "10.20.0.25": "10.0.1.100"}
    run_keepalived(site, "two-networks-routes", addresses)
    with address_stays(site, "a"):
        page.run(site, IMPORT, fill={"--cluster": "--mail-from root@example.org --cluster"})
        a.run(f"sed -i s,198.51.100.0/24,198.51.100.0/25, {FILE}; hamgr changeover prepare")
        assert "hamgrd on b is not online" in refused(a, "finish")
        b.run("scp -rp a:/etc/hamgr /etc/; hamgr changeover prepare")
        assert "VI_1 runs only in part on a" in refused(b, "retire")
        a.run(f"sed -i s,198.51.100.0/25,198.51.100.0/24, {FILE}")
        page.run(site, PREPARE, RETIRE, FINISH)
        site.wait_until_runs(VI_1="a")
    for node in site.nodes:
        node.run("systemctl is-enabled keepalived; grep -qa -e --check /proc/$(cat /run/checkers.pid)/cmdline")
    a.run("hamgr standby")
    site.wait_until_runs(VI_1="b")
    assert site.owners() == site.owners("10.0.1.100") == ["b"]
    assert [node.run("ip route").count("via 10.0.0.254") for node in site.nodes] == [0, 2]
