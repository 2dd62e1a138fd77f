"""The pages on fencing, DRBD and alerts, on one cluster. Each test leaves both nodes online, with web on a."""

from __future__ import annotations

import re
import time
from pathlib import Path

import pytest

from manual.image import PYTHON
from manual.machines import Machines, needs
from manual.office import FILE, merged, push, settle
from manual.pages import Page
from manual.reader import Reader
from manual.terminal import PATIENCE

CONFIRM = "to confirm: "
CERTIFY = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout server.key -out server.pem"
    " -subj /CN=servers -addext subjectAltName=DNS:mail.example.org,DNS:chat.example.org"
)


def shown(name: str, section: str) -> list[str]:
    """The lines of the output that this section shows."""
    (block,) = [block for block in Page(name).blocks(section) if block.language == "text"]
    return block.text.splitlines()


def is_fencing(office: Machines, node: str) -> bool:
    kinds = [event.kind for event in office.events(node)]
    return kinds.count("fence-asked") > kinds.count("fence-confirmed") + kinds.count("fence-failed")


def bring_back(office: Machines, node: str) -> None:
    office[node].power_on()
    settle(office)
    office.wait_until_runs(web="a")


@pytest.mark.manual("docs/fence-devices.md")
def test_an_agent_lists_the_options_that_the_page_names(office: Machines, page: Reader) -> None:
    listed = set(re.findall(r'<parameter name="(\w+)"', page.run(office)))
    section = Page("docs/fence-devices.md").path.read_text().partition("\n## IPMI\n")[2].partition("\n## ")[0]
    named = set(re.findall(r"(?m)^\| `(\w+)`", section))
    assert named
    assert named <= listed


@pytest.mark.manual("docs/drbd.md", "Set up the handler")
def test_drbd_accepts_the_resource_with_the_handler(office: Machines, page: Reader) -> None:
    needs("drbdadm")
    dump = page.take(containing="drbdadm dump")
    for version in ("8.4.11", "9.2.3"):
        page.step(office)
        # drbdadm chooses its syntax by the kernel's module, which these machines lack.
        dumped = page.follow(office, dump, fill={"drbdadm": f"DRBD_DRIVER_VERSION_OVERRIDE={version} drbdadm"})
        assert len(re.findall(r"fence-peer +/usr/sbin/hamgr-drbd-fence;", dumped)) == 2, dumped
        assert len(re.findall(r"fencing +resource-and-stonith;", dumped)) == 2, dumped


@pytest.mark.manual("docs/fence-test.md", "Test without switching", "Call an agent directly", "Find swapped cables")
def test_devices_are_tested_without_fencing_a_node(office: Machines, page: Reader) -> None:
    began = time.monotonic()
    table = page.run(office, "Test without switching")
    assert table.splitlines()[0].split() == shown("docs/fence-test.md", "Test without switching")[0].split()
    assert "all 3 trials are good" in table
    assert "Status: ON" in page.run(office, "Call an agent directly")

    terminal = page.start(office, "Find swapped cables", answers=[(CONFIRM, "b")])
    office["b"].attempt(terminal.expect("Now switch b off: run `(.*)` on it")[1])
    assert "bmc-b switches b" in terminal.finish()
    page.run(office, "Find swapped cables")
    bring_back(office, "b")
    assert not [event for event in office.events("a") if event.kind == "fence-asked" and event.time >= began]


@pytest.mark.manual("docs/fencing.md")
def test_a_pulled_plug_waits_for_the_administrator_and_the_history_shows_it(office: Machines, page: Reader) -> None:
    page.run(office, "Fence a node yourself")
    assert not office["b"].is_on()
    bring_back(office, "b")

    office["a"].run("hamgr takeover web --node b")
    pulled = time.monotonic()
    office.bmc("b").hang()
    office["b"].power_off()
    office.wait_for_event("a", "fence-failed", pulled)
    assert office.owners() == []
    assert "hamgr fence ack b" in office["a"].attempt("hamgr status").stdout
    page.run(office, "Confirm that a node is off", answers=[(CONFIRM, "b")])
    office.wait_until_runs(web="a")

    history = page.run(office, "See who was fenced")
    assert "bmc-b: off, read back" in history
    assert "acknowledged" in history
    office["a"].run("hamgr release web")
    office.wait(lambda: not is_fencing(office, "a"), PATIENCE, "the end of a retry, which would switch b off again")
    office.bmc("b").normal()
    bring_back(office, "b")


@pytest.mark.manual("docs/fence-test.md", "Fence a node for real")
def test_the_cluster_recovers_from_a_real_fencing(office: Machines, page: Reader) -> None:
    printed = page.run(office, answers=[(CONFIRM, "a")])
    for line in shown("docs/fence-test.md", "Fence a node for real"):
        if not line.startswith(" "):
            assert re.sub(r"\d+", "N", line) in re.sub(r"\d+", "N", printed)
    assert not office["a"].is_on()
    assert office.owners() == ["b"]
    bring_back(office, "a")


@pytest.mark.manual("docs/alerts.md")
def test_each_alert_arrives_from_each_node(office: Machines, page: Reader) -> None:
    needs("openssl")
    servers = office.client
    servers.run(CERTIFY)
    for host in (servers, *office.nodes):
        host.run("echo 10.0.0.50 mail.example.org chat.example.org >>/etc/hosts")
    servers.write("/root/receivers.py", Path(__file__).with_name("alert_receivers.py").read_text())
    servers.run(f"{PYTHON} receivers.py server.pem server.key s3cret >received 2>errors &")
    for node in office.nodes:
        node.write("/etc/ssl/certs/servers.pem", servers.read("server.pem"))
        node.run("cd /etc/ssl/certs; ln -sf servers.pem $(openssl x509 -noout -hash -in servers.pem).0")
        node.write("/etc/hamgr/mail.password", "s3cret\n", 0o600)
        node.write("/etc/hamgr/chat.token", "s3cret\n", 0o600)
        pager = '#!/bin/sh\necho "$HAMGR_EVENT $CRM_alert_recipient $email_sender" >>/run/paged\n'
        node.write("/etc/hamgr/page", pager, 0o755)
    servers.insist("cat errors; grep ready received")
    push(office, merged(office["a"].read(FILE), *map(page.toml, ("Mail", "Webhooks", "Programs"))))

    page.run(office)

    received = servers.read("received").splitlines()
    for name, address in (("a", "10.0.0.1"), ("b", "10.0.0.2")):
        assert f"mail from {address} to ops@example.org" in received
        assert f"chat from {name} to /hooks/7" in received
        assert "test +49123456 hamgr@example.org" in office[name].read("/run/paged")
