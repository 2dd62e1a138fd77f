"""The pages about links, and about the keys that protect them."""

from __future__ import annotations

import json
import re
from collections.abc import Callable

import pytest

from manual.machines import Machines, needs
from manual.office import KEY, install, merged, settle, start
from manual.reader import Reader
from manual.voters import WITHOUT_ARBITER, edit, wait_for_its_vote


@pytest.mark.manual("docs/links.md")
def test_a_disk_is_added_as_a_link(machines: Callable[..., Machines], page: Reader) -> None:
    site = machines(shared_disk="5M", disk_names=["/dev/disk/by-id/scsi-office-part1"])
    start(site, merged(WITHOUT_ARBITER, page.toml("Choose the links")))
    page.step(site)
    edit(site, page.toml("Add a shared disk"))
    assert "cluster office" in page.step(site)
    site["a"].insist("[ $(hamgr links | grep -cE '^b +(lan|cable|san) +up') = 3 ]")
    assert re.search(r"b +san +up", page.step(site))


@pytest.mark.manual("docs/keys.md")
def test_key_and_certificates_change_while_the_cluster_runs(machines: Callable[..., Machines], page: Reader) -> None:
    needs("openssl")
    site = machines()
    _start_with_a_key_file(site)
    page.step(site)
    page.step(site)
    for node in site.nodes:
        node.insist("hamgr key list | grep -E '^ +2 .*; known to [ab], arbiter'")
    page.run(site, "Change the key", retry=["hamgr key retire 1"])
    assert site["a"].read(KEY) == site["b"].read(KEY) == site.arbiter.read("/etc/hamgr/office.key")
    (key,) = json.loads(site["a"].run("hamgr key list --json"))["keys"]
    assert (key["number"], key["sealed_by"]) == (2, ["b", "arbiter"])

    page.step(site, containing="hamgr tls ca")
    copy = page.take(containing="scp")
    page.follow(site, copy)
    edit(site, page.toml("Certificates for gRPC links"))
    page.step(site, containing="config push")
    settle(site)
    site["a"].insist("hamgr links >links; grep -E '^b +lan +up' links; grep 'lan .*certificate' links")

    site.arbiter.run("rm -r office")
    page.run(site, "Use openssl instead")
    page.follow(site, copy)
    site["a"].run("hamgr check /etc/hamgr/hamgr.toml --node a")


def _start_with_a_key_file(site: Machines) -> None:
    steps = Reader("docs/arbiter.md", "Use a key file instead of enrolment")
    text = merged(WITHOUT_ARBITER, steps.toml("Use a key file instead of enrolment", 1))
    install(site, text)
    for part in ("scp", "key_file", "enable"):
        steps.step(site, containing=part, on="arbiter")
    refusal = site.arbiter.run("chown nobody /etc/hamgr/office.key; hamgr-arbiter check", code=2)
    assert "office.key: owner" in refusal
    start(site, text)
    wait_for_its_vote(site)
