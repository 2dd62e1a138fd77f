"""The pages about the third vote: an arbiter on a host, over etcd, on a disk, or lost."""

from __future__ import annotations

import json
from collections.abc import Callable

import pytest

from manual.machines import Machines, needs
from manual.office import FILE, configuration, merged, start
from manual.reader import Reader
from manual.terminal import PATIENCE
from manual.voters import ADDRESS_ONLY, TOKEN, WITHOUT_ARBITER, edit, wait_for_arbiter, wait_for_its_vote

DISK = "/dev/disk/by-id/scsi-office-part1"
ARBITERS = {"arbiter": "10.0.9.10", "arbiter2": "10.0.9.11", "arbiter3": "10.0.9.12"}


@pytest.mark.manual("docs/arbiter.md")
def test_an_arbiter_is_added_restored_replaced_and_removed(machines: Callable[..., Machines], page: Reader) -> None:
    site = machines()
    start(site, WITHOUT_ARBITER)
    enrol, join = page.take("Quick start"), page.take("Quick start")
    page.follow(site, enrol)
    printed = page.follow(site, join, fill=TOKEN)
    assert all(line in printed for line in page.toml("Quick start").splitlines()[:3])
    edit(site, page.toml("Quick start"))
    page.step(site, "Quick start")
    wait_for_its_vote(site)
    assert "connected: a, b" in page.step(site, "Quick start")
    assert "learned" in page.run(site, "Find out why the arbiter voted")

    assert "a of cluster office" in page.run(site, "Renew a certificate")
    page.run(site, "Change the certificate authority")
    (authority,) = json.loads(site.arbiter.run("hamgr-arbiter ca list --json"))["authorities"]
    assert (authority["number"], authority["signed"]) == (2, ["a of office", "b of office"])

    lost = site.status("a")["arbiter"]["store"]
    _restore_while_b_is_away(site, page)
    assert site.status("a")["arbiter"]["store"] == lost

    _reinstall_the_arbiter(site)
    page.follow(site, enrol)
    page.follow(site, join, fill=TOKEN)
    for node in "ab":
        site.wait(lambda at=node: site.status(at)["arbiter"]["store"] not in ("", lost), PATIENCE, "the new store")
    page.run(site, "Replace an arbiter without a backup", answers=[("name to confirm", "office")])
    wait_for_its_vote(site)

    page.run(site, "Lock out a node or a cluster")
    wait_for_arbiter(site, connected=False)
    page.run(site, "Remove a cluster")

    site["a"].write(FILE, merged(WITHOUT_ARBITER, page.toml("Use a key file instead of enrolment", 1)))
    page.run(site, "Use a key file instead of enrolment", on="arbiter")
    wait_for_its_vote(site)
    assert site.owners() == ["a"]


def _reinstall_the_arbiter(site: Machines) -> None:
    """It keeps its network card, so the nodes need not wait for their ARP entries to expire."""
    site.arbiter.power_off()
    site.request("new-disk", machine="arbiter")
    site.arbiter.power_on()


def _restore_while_b_is_away(site: Machines, page: Reader) -> None:
    page.step(site, "Backup")
    backup = site.arbiter.read("/var/backups/arbiter.json")
    site.unplug("b", "mgmt")
    _reinstall_the_arbiter(site)
    site.arbiter.write("/var/backups/arbiter.json", backup, 0o600)
    page.run(site, "Restore a backup")
    wait_for_arbiter(site, "a", connected=True, voter=False)
    page.run(site, "Let the arbiter vote while nodes are down")
    wait_for_arbiter(site, "a", connected=True, voter=True)
    site.plug("b", "mgmt")


@pytest.mark.manual("docs/etcd.md")
def test_three_arbiters_share_one_vote(machines: Callable[..., Machines], page: Reader) -> None:
    needs("etcdctl")
    site = machines(arbiters=3)
    _start_etcd(site)
    start(site, WITHOUT_ARBITER)
    site.arbiter.insist("etcdctl endpoint health --cluster")
    page.step(site, containing="mkdir")
    file = page.take(containing="[etcd]")
    for name, address in ARBITERS.items():
        page.follow(site, file, on=name, fill={"10.0.9.10:5410": f"{address}:5410"})
        site[name].run("echo 'timeout = \"10s\"' >>/etc/hamgr/arbiter.toml")  # for a busy machine
    page.step(site, containing="enroll office")
    page.step(site, fill=TOKEN)
    edit(site, page.toml("Set it up", 1))
    page.run(site, "Set it up")
    wait_for_its_vote(site)

    # Only the last host gets the password, so the nodes must change to it.
    site.arbiter.run("echo for-root >root.password; echo for-hamgr >hamgr.password")
    page.run(site, "Users")
    wait_for_arbiter(site, connected=False)
    site["arbiter3"].run(
        "systemctl stop hamgr-arbiter; id hamgr-arbiter || useradd --system hamgr-arbiter\n"
        "echo for-hamgr | install -m 600 -o hamgr-arbiter /dev/stdin /etc/hamgr/etcd.password\n"
        "cat >>/etc/hamgr/arbiter.toml; systemctl start hamgr-arbiter",
        stdin='user = "hamgr"\npassword_file = "/etc/hamgr/etcd.password"\n',
    )
    wait_for_arbiter(site, connected=True, voter=True, address="10.0.9.12:5412")


def _start_etcd(site: Machines) -> None:
    members = ",".join(f"{name}=http://{address}:2380" for name, address in ARBITERS.items())
    for name, address in ARBITERS.items():
        site[name].run(
            f"systemd-run etcd --name {name} --data-dir /srv/etcd --pre-vote --initial-cluster {members}"
            " --election-timeout 5000 --bcrypt-cost 4"
            f" --listen-peer-urls http://{address}:2380 --initial-advertise-peer-urls http://{address}:2380"
            f" --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://{address}:2379"
        )


@pytest.mark.manual("docs/disk-arbiter.md")
def test_a_disk_becomes_the_arbiter(machines: Callable[..., Machines], page: Reader) -> None:
    site = machines(shared_disk="5M", disk_names=[DISK])
    start(site, WITHOUT_ARBITER)
    page.step(site)
    edit(site, page.toml("Set it up"))
    page.step(site)
    wait_for_its_vote(site)
    assert "arbiter: " in page.run(site, "See how the disk voted")
    before = site["a"].insist("hamgr arbiter explain | grep -c learned").strip()
    page.run(site, "Stored votes are damaged")
    site["a"].insist(f"[ $(hamgr arbiter explain | grep -c learned) -gt {before} ]")
    wait_for_its_vote(site)


@pytest.mark.manual("docs/quorum.md")
def test_the_last_node_continues_by_an_override(machines: Callable[..., Machines], page: Reader) -> None:
    site = machines()
    start(site, configuration(groups=ADDRESS_ONLY, deadtime="4s"))
    wait_for_its_vote(site)
    assert "Expected votes:  3" in page.run(site, "See the votes")
    site.arbiter.power_off()
    site["b"].power_off()
    site.wait(lambda: not site.status("a")["quorate"] and not site.owners(), PATIENCE, "a to give up")
    page.run(site, "Continue without a quorum", answers=[("name to confirm", "a")])
    site.wait(lambda: site.owners() == ["a"], PATIENCE, "a to continue")
    assert "OVERRIDE" in site["a"].attempt("hamgr status").stdout.splitlines()[0]
