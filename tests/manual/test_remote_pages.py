"""docs/remote.md and docs/python.md, on the client machine."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from manual.machines import Machines
from manual.office import WEB, configuration, start
from manual.reader import Reader

ADMIN = """
[admin]
listen = "0.0.0.0:5414"
ca = "/etc/hamgr/ca.pem"
certificate = "/etc/hamgr/node.pem"
key = "/etc/hamgr/node.key"
"""
ONLY_AN_ADDRESS = WEB.rpartition("[[")[0]


@pytest.fixture(scope="module")
def site() -> Iterator[Machines]:
    with Machines(powered=("a", "b", "client")) as site:
        client = site["client"]
        client.run("cd /root; hamgr tls ca .; hamgr tls issue . anna --role admin")
        for node in site.nodes:
            client.run(f"hamgr tls issue /root {node.name}")
            node.run("mkdir -p /etc/hamgr")
            for file in ("ca.pem", "node.pem", "node.key"):
                node.write(f"/etc/hamgr/{file}", client.read(f"/root/{file.replace('node', node.name)}"), 0o600)
        start(site, configuration(arbiter=False, groups=ONLY_AN_ADDRESS + ADMIN))
        for node in site.nodes:
            node.run("until ss -Hltn sport = 5414 | grep -q .; do sleep 0.1; done")
        yield site


@pytest.mark.manual("docs/remote.md", "Log in", "Run commands", "See all clusters", "Log out")
def test_anna_logs_in_works_and_logs_out(site: Machines, page: Reader) -> None:
    assert "as anna, role admin" in page.run(site, "Log in")
    assert "every node would take it" in page.run(site, "Run commands")
    assert "office  2/2 nodes    all is well" in page.run(site, "See all clusters", retry=["hamgr clusters"])
    page.run(site, "Log out")
    assert site["client"].run("find /root/.config/hamgr -type f") == ""


@pytest.mark.manual("docs/python.md")
def test_the_snippets_move_a_group_and_show_the_status(site: Machines, page: Reader) -> None:
    site["client"].run("hamgr login 10.0.0.2 /root/anna.pem; hamgr --cluster office takeover web --node a")
    assert "group-started" in page.run(site, "Watch events and move a group")
    site.wait_until_runs(web="b")
    assert page.run(site, "With asyncio").startswith("office: ")
