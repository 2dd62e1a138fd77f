"""docs/setup.md: setup in a script, and setup when things go wrong."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from manual.machines import BMC_PASSWORD, Machines, needs
from manual.office import FILE
from manual.reader import Reader
from manual.setups import OPTIONS, begin, wait_for_state, wait_for_words
from manual.terminal import CTRL_C

FIREWALL = "nft 'add table inet f; add chain inet f i { type filter hook input priority 0; udp dport 694 drop; }'"
FILES = "sha256sum /etc/hamgr/*; ls -A /etc/hamgr"


@pytest.mark.manual("docs/setup.md")
def test_a_pair_without_an_arbiter_is_scripted_and_repaired(machines: Callable[..., Machines], page: Reader) -> None:
    needs("nginx")
    site = machines()
    a, b = site.nodes
    a.write("/root/bmc.password", BMC_PASSWORD, 0o600)
    b.run("rm -f /usr/lib/systemd/system/hamgr* /etc/systemd/system/hamgr*; systemctl daemon-reload")
    output = page.run(site)
    assert output.count("office: all is well") == 2
    assert "Without an arbiter" in output
    assert "hamgr-setup-" not in output

    files = a.run(FILES)
    b.run("systemctl stop hamgrd")
    inviting, line = begin(a, "--replace b")
    for command in (line, f"hamgr setup {OPTIONS}"):
        assert "belongs to a cluster already" in b.run(command, 1)
    assert b.run(FILES) == files

    b.replace()
    assert "office: all is well" in b.run(line)
    inviting.finish()
    assert "has learned epoch" in b.log()
    assert b.run(FILES) == files

    b.run("rm /etc/hamgr/bmc.password; systemctl restart hamgrd")
    wait_for_words(a, "node b is not ready to take over")
    assert "/etc/hamgr/bmc.password" in a.run("hamgr status")


def test_three_nodes_start_after_many_mishaps_and_none_is_fenced(machines: Callable[..., Machines]) -> None:
    site = machines(nodes=3)
    a, b, c = site.nodes
    options = f"{OPTIONS} --node c=10.0.0.3,10.0.1.3 --fence-address c=10.0.9.23"
    a.write("/root/bmc.password", "not-the-one", 0o600)
    asking = a.start_at_terminal(
        f"hamgr setup {options.removeprefix('--yes')} --service none --group web --arbiter none"
    )
    asking.answer(r"\[ipmi\]: ", "")
    asking.answer("(?s)bmc-b does not work from a.*Options for the BMC of b.*: ", CTRL_C)
    assert "not-the-one" not in asking.finish(130)

    first, old_line = begin(a, f"{options} --valid 1s")
    assert "expired before b, c joined" in first.finish(1)
    a.run(f"sed -i 's/^initdead.*/initdead = \"24s\"/' {FILE}")
    assert "does not overwrite" in a.run(f"hamgr setup {options}", 1)

    c.run(FIREWALL)
    first, line = begin(a, "--yes")
    assert "does not match the token" in b.run(old_line, 1)
    second = b.start_at_terminal(line)
    second.expect("Waiting for c")
    for node in (a, b):
        node.run("test ! -e /var/lib/hamgr/state.db")
    for terminal in (c.start_at_terminal(line), first, second):
        assert "UDP port 694" in terminal.finish(1)
    for node in (a, b, c):
        assert node.attempt("systemctl is-enabled hamgrd || systemctl is-active hamgrd").returncode != 0

    c.run("nft delete table inet f")
    a.run(f"sed -i 's/^initdead.*/initdead = \"2min\"/' {FILE}")
    first, line = begin(a, "--yes")
    without_systemd = c.start_at_terminal(f"unshare --mount sh -c 'mount -t tmpfs none /run/systemd; {line}'")
    assert "office: all is well" in b.run(line)
    assert "add it to your boot scripts" in without_systemd.finish()
    first.finish()
    wait_for_state(site, "a", "c", "online")
    assert not any("fence-asked" in node.log() for node in (a, b))
