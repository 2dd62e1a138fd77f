"""docs/by-hand.md builds a cluster, and docs/nodes.md changes its nodes."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from manual.machines import BMC_PASSWORD, Machines, needs
from manual.reader import Reader
from manual.setups import begin, token_of, wait_for_state
from manual.terminal import CTRL_C

BY_HAND = "docs/by-hand.md"


@pytest.fixture(scope="module")
def built() -> Iterator[tuple[Machines, Reader]]:
    needs("nginx", "sshd")
    with Machines(nodes=3, powered=("a", "b")) as site:
        for node in site.nodes:
            node.run("systemctl enable --now nginx")  # as its package leaves it
        reader = Reader(BY_HAND)
        fill = {"PASSWORD": BMC_PASSWORD, "TOKEN": re.compile(r"hamgr-join-[\w-]{20,}")}
        reader.run(site, fill=fill, retry=["hamgr status"])
        yield site, reader


@pytest.fixture
def page(page: Reader, request: pytest.FixtureRequest, built: tuple[Machines, Reader]) -> Reader:
    return built[1] if request.node.get_closest_marker("manual").args == (BY_HAND,) else page


@pytest.mark.manual(BY_HAND)
def test_the_eight_steps_give_a_cluster(built: tuple[Machines, Reader], page: Reader) -> None:
    assert "office: all is well" in page.output
    assert built[0].owners() == ["a"]


def joins(site: Machines, page: Reader, section: str, *answers: tuple[str, str]) -> None:
    inviting = page.start(site, section, answers=answers)
    assert "office: all is well" in page.step(site, section, fill={"TOKEN": token_of(inviting)})
    assert "c works from a" in inviting.finish()
    assert "has learned epoch" in site["c"].log()
    assert site.status("c")["arbiter"]["connected"]
    assert site["c"].run("stat -c %a /etc/hamgr/bmc.password") == "600\n"


@pytest.mark.manual("docs/nodes.md")
def test_a_node_is_added_replaced_moved_and_removed(built: tuple[Machines, Reader], page: Reader) -> None:
    site = built[0]
    a, c = site["a"], site["c"]
    nginx = a.run("systemctl show -p MainPID nginx")
    c.power_on()
    answers = (r"lan \[10.0.0.3\]: ", ""), ("cable: ", "10.0.1.3"), (r"\[ipmi\]: ", ""), ("BMC of c: ", "10.0.9.23")
    joins(site, page, "Add a node", *answers)
    assert "c still runs" in a.run("hamgr setup --replace c", 1)

    site.bmc("c").hang()
    c.power_off()
    wait_for_state(site, "a", "c", "dead")
    assert "hamgr fence ack c" in a.run("hamgr setup --replace c", 1)
    page.step(site, "Replace a dead machine", answers=[("confirm: ", "c")])
    # An attempt that is under way would switch the new machine off.
    site.wait(lambda: not any(site.status(node)["fences"] for node in "ab"), 120, "the last attempt to fence c to end")
    c.replace()
    site.bmc("c").normal()
    joins(site, page, "Replace a dead machine")

    c.run("systemctl stop hamgrd")
    c.move_disk()
    c.insist("systemctl is-failed hamgrd")
    page.run(site, "Move a disk, or restore a backup", answers=[("confirm: ", "c")])
    c.insist("sleep 1; hamgr status --check")

    page.run(site, "Remove a node")
    assert [node["name"] for node in site.status("b")["nodes"]] == ["a", "b"]
    page.run(site, "Add a node by hand")
    wait_for_state(site, "b", "c", "left")
    assert a.run("systemctl show -p MainPID nginx") == nginx


def test_the_arbiter_refuses_a_second_cluster_of_the_same_name(built: tuple[Machines, Reader]) -> None:
    site = built[0]
    site["c"].replace()
    nodes = "--node c=10.0.0.3 --node d=10.0.0.4"
    first, line = begin(site["c"], f"--yes --cluster office {nodes} --address none --fence manual --arbiter 10.0.9.10")
    assert "serves a cluster named office already" in site.arbiter.run(line, 1)
    first.answer("Setup stopped on the arbiter's host", CTRL_C)
    first.finish(130)
