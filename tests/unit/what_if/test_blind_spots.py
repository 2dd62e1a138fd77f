"""Where the model could be too kind, it knows better or says so."""

from __future__ import annotations

from imagined import setting, tables, verdict

from hamgr.faults.outcome import Times
from hamgr.what_if.blind_spots import blind_spots
from hamgr.what_if.difference import ended

SCRIPT = {"kind": "lsb", "script": "/etc/init.d/one"}


def notes(resources: list[dict], **times: dict[str, float]) -> str:
    config = setting(tables("pair", {"group.web.resource": resources})).topology.config
    return "; ".join(blind_spots(config, Times(**times)))


def test_an_address_of_an_ocf_agent_is_named() -> None:
    address = {"kind": "ocf", "agent": "ocf:heartbeat:IPaddr2", "parameters": {"ip": "10.0.0.100"}}
    assert "a lost client network is not tried for web" in notes([address])
    assert notes([SCRIPT]) == ""


def test_a_time_that_only_all_services_together_have_is_named() -> None:
    two = [SCRIPT, SCRIPT | {"script": "/etc/init.d/two"}]
    assert "web needs 35s to stop, and one of its services has a stop_timeout of 20s" in notes(two, stop={"web": 35})
    assert notes(two, stop={"web": 15}) == ""


def test_a_node_without_any_cable_reaches_no_device_by_its_host_name() -> None:
    changes = {"link.ha": None, "arbiter": None} | {f"node.{node}.address.ha": None for node in "ab"}
    changes |= {f"fence.bmc-{node}.options.ip": f"bmc-{node}.example" for node in "ab"}
    found = setting(tables("pair", changes))
    assert [verdict(found, f"cut {node} lan").run.fenced for node in "ab"] == [{"a"}, {"b"}]


def test_a_group_that_a_change_disables_or_removes_is_named() -> None:
    changes = ({}, {"group.web.enabled": False, "group.db": None})
    assert ended(*(setting(tables("pair", some)).topology.config for some in changes)) == ["web", "db"]
