"""A resource's `interface` as a table."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.config.change.difference import change
from hamgr.config.change.edit import without_node
from hamgr.config.local import examine_warnings
from hamgr.config.model import Config
from hamgr.config.problems import ConfigError
from hamgr.config.toml import parse
from hamgr.resources.kinds import RESOURCE_KINDS


def text(interface: str, nodes: str = "ab") -> str:
    return f"""
cluster = {{ name = "office", key_file = "/k" }}
link.lan = {{ kind = "broadcast", interface = "eth0" }}
[node.a]
[node.b]
[node.c]
[group.web]
nodes = {list(nodes)}
[[group.web.resource]]
kind = "vip"
address = "10.0.0.100/24"
interface = {interface}
"""


def read(content: str) -> Config:
    return parse(content.encode(), Path("f"), RESOURCE_KINDS)


@pytest.mark.parametrize(
    ("table", "key"),
    [('{a="x"}', "b"), ('{a="x", b=1}', "b"), ('{a="x", b="no such/name"}', "b"), ('{a="x", b="x", d="x"}', "d")],
)
def test_a_mistake_names_its_node(table: str, key: str) -> None:
    with pytest.raises(ConfigError, match=rf"interface\.{key}"):
        read(text(table))


def test_a_node_checks_only_its_own_interface() -> None:
    config = read(text('{a="lo", b="absent0"}'))
    assert examine_warnings(config, "a", RESOURCE_KINDS) == []
    assert "absent0 is not here" in str(examine_warnings(config, "b", RESOURCE_KINDS)[0])


def test_nodes_come_and_go_while_the_group_runs() -> None:
    two, three = text('"x"'), text('{a="x", b="x", c="y"}', "abc")
    assert change(read(two), read(three)).idle == ()
    assert change(read(three), read(without_node(three, "c"))).idle == ()
    assert change(read(two), read(text('{a="x", b="y"}'))).idle == ("web",)
