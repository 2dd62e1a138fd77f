"""docs/web.md and docs/metrics.md: hamgr-web under its unit, and Debian's Prometheus that scrapes it."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator

import pytest

from manual import office
from manual.image import CLONE, SOURCE
from manual.machines import Machines, needs
from manual.reader import Reader
from manual.terminal import PATIENCE

pytestmark = [pytest.mark.root, pytest.mark.lab]

ADMIN = """
[cluster]
fence_check_interval = "6s"

[admin]
listen = "0.0.0.0:5414"
ca = "/etc/hamgr/ca.pem"
certificate = "/etc/hamgr/node.pem"
key = "/etc/hamgr/node.key"
"""
PASSWORD = "alice's password"
REMOTE = ("Run it on another machine", "Open it to the network")


@pytest.fixture(scope="module")
def site() -> Iterator[Machines]:
    """The office with its admin port. The client has a viewer's certificate."""
    needs("nginx", "curl", "openssl", "prometheus")
    with Machines() as machines:
        client = machines.client
        client.run("hamgr tls ca tls; hamgr tls issue tls viewer --role viewer; cp tls/viewer.* tls/ca.pem .")
        for node in machines.nodes:
            client.run(f"hamgr tls issue tls {node.name}")
            for name in ("ca.pem", "node.pem", "node.key"):
                node.write(f"/etc/hamgr/{name}", client.read(f"tls/{name.replace('node', node.name)}"), 0o600)
        office.start(machines, office.merged(office.configuration(), ADMIN))
        machines["a"].insist("hamgr status --check")
        yield machines


def open_to_the_network(site: Machines, page: Reader) -> None:
    page.run(site, REMOTE[0], retry=["XDG_CONFIG_HOME"])
    site.client.insist("curl -fsS http://localhost:5416/metrics | grep '^hamgr_up.* 1'")
    page.run(site, REMOTE[1], answers=[("New password for alice: ", PASSWORD), ("Again: ", PASSWORD)])


@pytest.mark.manual("docs/web.md")
def test_the_unit_serves_a_node_and_the_network(site: Machines, page: Reader) -> None:
    a = site["a"]
    assert 'hamgr_up{cluster="office"} 1' in page.run(site, "Start it", retry=["curl"])
    site.client.run("curl -s http://10.0.0.1:5416/", code=7)
    pid = a.run("systemctl show --value --property=MainPID hamgr-web").strip()
    a.run(f"test -d /proc/{pid}/root/etc; test ! -e /proc/{pid}/root{office.KEY}")

    open_to_the_network(site, page)
    a.write("/root/web.pem", site.client.read("/etc/hamgr-web/web.pem"))
    curl = "curl -fsS --cacert web.pem https://10.0.0.50:5416/"
    assert "<title>hamgr" in a.insist(f'{curl} --user "alice:{PASSWORD}"')
    assert "401" in a.run(f"{curl}metrics", code=22)


@pytest.mark.manual("docs/metrics.md")
def test_prometheus_scrapes_what_the_dashboard_and_the_rules_ask_for(site: Machines, page: Reader) -> None:
    def wait_for(query: str) -> None:
        curl = f"curl -fsS http://localhost:9090/api/v1/query --data-urlencode query={shlex.quote(query)}"
        site.wait(lambda: bool(json.loads(site.client.insist(curl))["data"]["result"]), PATIENCE, query)

    if site.client.attempt("test -e /etc/hamgr-web").returncode:  # this test runs alone
        open_to_the_network(site, Reader("docs/web.md", *REMOTE))
    faster = {"15s": "1s", "rule_files:": "global: {evaluation_interval: 1s}\nrule_files:"}
    page.run(site, cwd=CLONE, fill=faster)

    dashboard = json.loads((SOURCE / "contrib/grafana/hamgr-dashboard.json").read_text())
    metric, label = re.findall(r"\w+", dashboard["templating"]["list"][1]["query"])[1:]
    wait_for(f'{metric}{{{label}="office"}} == 1')
    for target in (target for panel in dashboard["panels"] for target in panel["targets"]):
        wait_for(target["expr"].replace("$cluster", "office").replace("$__rate_interval", "1m"))
    wait_for('hamgr_group_address_info{group="web",address=~"10.0.0.100.*"}')

    for node in site.nodes:
        node.power_off()
    wait_for('ALERTS{alertname="HamgrDown",cluster="office"} and on (instance) up == 1')
