"""`[admin]`."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.admin.description import endpoints
from hamgr.config.change.edit import NewNode, with_node, without_node
from hamgr.config.model import Config, TlsConfig
from hamgr.config.problems import ConfigError
from hamgr.config.toml import parse

PLAIN = """
cluster = { name = "office", key_file = "/k" }
link.lan = { kind = "grpc", port = 5411 }
node.a.address.lan = "10.0.0.1"
node.b.address.lan = "10.0.0.2"
"""
TABLE = PLAIN + 'tls = { ca = "/ca", certificate = "/pem", key = "/key" }\n[admin]\n'
OPEN = TABLE + 'listen = "0.0.0.0"\n'


def read(text: str) -> Config:
    return parse(text.encode(), Path("f"))


def test_it_is_off_by_default_and_takes_missing_files_from_tls() -> None:
    assert read(PLAIN).admin is None
    assert read(OPEN + 'ca = "/company"').admin.tls == TlsConfig(Path("/company"), Path("/pem"), Path("/key"))
    assert endpoints(read(OPEN), "b") == ["10.0.0.2:5414"]


def test_nodes_come_and_go_with_an_address_for_each() -> None:
    text = with_node(TABLE + 'listen = { a = "10.0.9.1", b = "[fd00::2]:7" }\n', NewNode("c", {"lan": "10.0.0.3"}))
    assert [endpoints(read(text), node) for node in "abc"] == [["10.0.9.1:5414"], ["[fd00::2]:7"], []]
    assert list(read(without_node(text, "a")).admin.listen) == ["b"]


MISTAKES = {
    "admin.listen: found nothing": TABLE,
    "here or in": PLAIN + 'admin.listen = "[::]:5414"',
    "an IP address with a port": TABLE + "listen = 5414",
    "an address for each node": TABLE + 'listen = "10.0.0.1:5414"',
    "admin.listen.x": TABLE + 'listen.x = "10.0.0.1"',
    "which link lan has": TABLE + 'listen = "0.0.0.0:5411"',
    "which is a node": OPEN + 'admins = ["A"]',
    "one role for a name": OPEN + 'admins = ["bob"]\nviewers = ["Bob"]',
    'found "serial:3F"': OPEN + 'revoked = ["serial:3F"]',
    "serial=3FA9": OPEN + 'revoked = ["3FA93FA93FA93FA9"]',
}


@pytest.mark.parametrize("told", MISTAKES)
def test_a_mistake_is_told(told: str) -> None:
    with pytest.raises(ConfigError, match=told):
        read(MISTAKES[told])
