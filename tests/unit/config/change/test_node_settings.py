"""Votes and sites are changed in files of every style."""

from __future__ import annotations

import tomllib

import pytest

from hamgr.config.change.edit import NewNode, with_node, without_node
from hamgr.config.change.node_settings import with_site, with_votes

pytestmark = pytest.mark.parametrize(
    "text",
    [
        "[node.a] # kept\n[node.b]\n[cluster]\nname = 'x'\n",
        "node.a.address.lan = '1' # kept\nnode.b.address.lan = '2'\ncluster.name = 'x'\n",
        "node = { a = {}, b = { votes = 1 } } # kept\nsite = { default = { nodes = ['a', 'b'] } }",
        "site.default.nodes = ['a', 'b']\nnode.a.votes = 1 # kept\nnode.b.votes = 1\nnode.b.address.lan = '2'\n",
    ],
)


def test_only_the_votes_change(text: str) -> None:
    wanted = tomllib.loads(text)
    wanted["node"]["b"]["votes"] = 2
    assert tomllib.loads(with_votes(text, "B", 2)) == wanted
    with pytest.raises(ValueError, match="there are a, b"):
        with_votes(text, "c", 2)


def test_every_node_is_in_one_site_after_each_step(text: str) -> None:
    before = tomllib.loads(text)
    for node, site, sites in (
        ("a", "east", {"east": ["a"], "default": ["b"]}),
        ("b", "west", {"east": ["a"], "west": ["b"]}),
        ("b", "east", {"east": ["a", "b"]}),
        ("b", "east", {"east": ["a", "b"]}),
    ):
        text = with_site(text, node, site)
        assert tomllib.loads(text) == before | {"site": {name: {"nodes": nodes} for name, nodes in sites.items()}}
    assert "# kept" in text


def test_a_new_node_gets_a_site_and_leaves_it_when_it_is_removed(text: str) -> None:
    text = with_site(with_site(f"link.lan.kind = 'broadcast'\n{text}", "a", "east"), "b", "west")
    larger = with_node(text, NewNode("c"))
    assert tomllib.loads(larger)["site"]["default"] == {"nodes": ["c"]}
    assert tomllib.loads(without_node(larger, "c")) == tomllib.loads(text)
