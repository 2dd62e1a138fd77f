"""Why a node that speaks is not heard stands in the status of the side that hears it, and of the side that speaks."""

from __future__ import annotations

from pathlib import Path

import pytest

from hamgr.config.toml import parse
from hamgr.core.messages import Farewell, Packet
from hamgr.links.codec import Codec
from hamgr.links.refusals import OVER, Refusals
from hamgr.links.transport import Transport

TEXT = """
[cluster]
name = "t"
key_file = "/k"
[link.ha]
kind = "udp"
[node.a]
address = { ha = "10.0.0.1" }
[node.b]
address = { ha = "10.0.0.2" }
"""
CONFIG = parse(TEXT.encode(), Path("/hamgr.toml"))
KEY, OTHER = bytes(32), bytes(31) + b"\1"


def frame(sender: str, key: bytes = KEY, cluster: str = "t") -> bytes:
    return Codec(cluster, sender, {1: key}, 1, 5).seal("ha", Packet(sender, 5, "a", 0, Farewell()))


@pytest.mark.parametrize(
    ("sent", "told"),
    [
        (frame("b", OTHER), "b and a have different keys: copy the right /k"),
        (frame("b", cluster="u"), "b belongs to another cluster, but uses this cluster's key"),
    ],
    ids=["one digit", "another cluster"],
)
def test_a_peer_that_is_not_heard_is_told_with_the_cause(sent: bytes, told: str) -> None:
    links = Transport(CONFIG, "a", Codec("t", "a", {1: KEY}, 1, 7), lambda *_: None, lambda *_: None)
    links.received("ha", sent, "10.0.0.2")
    (warning,) = links.refusals.warnings()
    assert warning.startswith(told)


def test_on_a_broadcast_another_key_is_blamed_only_while_the_peer_is_silent() -> None:
    text = 'cluster = { name = "t", key_file = "/k" }\nlink.ha = { kind = "broadcast", interface = "lo" }\n'
    config = parse(f"{text}[node.a]\n[node.b]\n".encode(), Path("/hamgr.toml"))
    links = Transport(config, "a", Codec("t", "a", {1: KEY}, 1, 7), lambda *_: None, lambda *_: None)
    links.received("ha", frame("b", OTHER), "10.0.0.2")
    (warning,) = links.warnings()
    assert warning.startswith("b and a may have different keys")
    links.received("ha", Codec("t", "b", {1: KEY}, 1, 5).seal("ha", Packet("b", 5, "a", 7, Farewell())), "10.0.0.2")
    assert links.warnings() == ()


def test_a_stranger_without_the_key_is_no_news() -> None:
    links = Transport(CONFIG, "a", Codec("t", "a", {1: KEY}, 1, 7), lambda *_: None, lambda *_: None)
    links.received("ha", frame("b", OTHER), "10.0.0.99")
    assert links.refusals.warnings() == ()


def test_a_cause_that_is_not_seen_again_is_forgotten() -> None:
    now = [0.0]
    refusals = Refusals(CONFIG, "b", lambda: now[0])
    refusals.refused("a", "unknown-node")
    assert refusals.warnings() == ("a has no node b: it was removed, or not added there yet",)
    now[0] = OVER
    assert refusals.warnings() == ()
