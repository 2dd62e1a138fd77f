"""docs/tutorial.md: setup on three fresh machines, with the page's answers and no other command; then the failovers."""

from __future__ import annotations

import re
import time
from collections.abc import Callable

import pytest

from manual.machines import BMC_PASSWORD, Machines, needs
from manual.office import FILE, merged, push
from manual.pages import Page
from manual.reader import Reader
from manual.setups import token_of, wait_for_words

PAGE = "docs/tutorial.md"


def set_up(site: Machines, page: Reader) -> None:
    (dialogue,) = [block.text for block in Page(PAGE).blocks("Set up") if block.language == "text"]
    first = page.start(site, "Set up")
    for prompt, _, typed in (line.partition(":") for line in dialogue.splitlines()):
        first.answer(re.escape(f"{prompt}: "), BMC_PASSWORD if prompt == "Password of the BMC of b" else typed.strip())
    line = page.take("Set up").text.replace("TOKEN", token_of(first))
    site.arbiter.run(line)
    first.expect("Wrote /etc/hamgr/arbiter.identity")
    assert site["a"].attempt("systemctl is-active hamgrd nginx").stdout.split() == ["inactive", "active"]
    second = site["b"].start_at_terminal(line)
    second.answer(r"Stop and disable nginx.*: ", "")
    for output in (second.finish(), first.finish()):
        assert "office: all is well" in output
        assert ": warning: " not in output
        assert BMC_PASSWORD not in output
    assert site.arbiter.run("ls -A /etc/hamgr") == ""
    assert site["b"].attempt("systemctl is-enabled hamgrd nginx").stdout.split() == ["enabled", "disabled"]


def serves(site: Machines, node: str) -> None:
    site.wait_until_runs(web=node)
    assert site.owners() == [node]
    assert "nginx" in site[node].run("curl -si http://10.0.0.100/")


def comes_back(site: Machines) -> None:
    assert not site["a"].is_on()
    site["a"].power_on()
    serves(site, "a")


@pytest.mark.manual(PAGE)
def test_setup_alone_leads_to_a_fenced_failover(machines: Callable[..., Machines], page: Reader) -> None:
    needs("nginx", "curl")
    site = machines()
    for node in site.nodes:
        node.run("systemctl enable --now nginx")  # as its package leaves it
    set_up(site, page)
    assert "office: all is well" in page.step(site, "Set up")

    crashed = time.monotonic()
    site["a"].power_off()
    serves(site, "b")
    kinds = [event.kind for event in site.events("b") if event.time > crashed]
    assert kinds.index("fence-confirmed") < kinds.index("group-started")
    assert "fence-confirmed" in page.run(site, "Crash a node")
    comes_back(site)

    for owner in "ba":
        page.step(site, "Move the service")
        serves(site, owner)

    site.bmc("a").hang()
    site["a"].power_off()
    wait_for_words(site["b"], "node a could not be fenced")
    assert site.owners() == []
    page.run(site, "Pull the plug", answers=[("confirm: ", "a")])
    serves(site, "b")
    comes_back(site)
    site.bmc("a").normal()

    # A lower limit saves four crashes.
    push(site, merged(site["a"].read(FILE), "cluster.fence_limit = 2"))
    page.run(site, "Fence a node")
    serves(site, "b")
    comes_back(site)
    site["a"].power_off()
    wait_for_words(site["b"], "node a is not fenced again by itself")
    assert site.owners() == []
    page.run(site, "The sixth rehearsal")
    serves(site, "b")
