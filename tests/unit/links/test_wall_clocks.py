"""A clock that is hours off is named, and does not make a new certificate useless."""

from __future__ import annotations

import time
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

from hamgr.config.toml import parse
from hamgr.links.codec import Codec
from hamgr.links.convert import body_in
from hamgr.links.issuing import new_authority
from hamgr.links.refusals import Refusals
from hamgr.links.transport import Transport
from hamgr.links.wall_clocks import FORGOTTEN, WallClocks
from hamgr.v1 import cluster_pb2 as pb

FILE = Path(__file__).parents[3] / "docs" / "example-small.toml"
CONFIG = parse(FILE.read_bytes(), FILE)


@pytest.mark.parametrize(("hours", "told"), [(3, ["3 hours ahead of"]), (-2, ["2 hours behind"]), (0, [])])
def test_a_heartbeat_shows_the_difference(hours: int, told: list[str]) -> None:
    a, b = (Transport(CONFIG, name, Codec("t", name, {1: bytes(32)}, 1, 7), lambda *_: None, print) for name in "ab")
    b.wall_clocks = WallClocks("b", lambda: time.time() + hours * 3600)
    b._links["lan"] = SimpleNamespace(send=lambda _to, frame, _about: a.received("lan", frame, "10.0.0.2"))
    for _ in range(2):  # the second carries no time
        b.send("a", 7, body_in(pb.Packet(heartbeat=pb.Heartbeat())))
    assert [text.partition(".")[0] for text in a.warnings()] == [
        f"the clock of b is {one} the clock of a" for one in told
    ]
    assert not list(a.wall_clocks.warnings(time.monotonic() + FORGOTTEN))


def test_a_new_certificate_is_valid_for_a_clock_that_is_a_day_behind() -> None:
    assert new_authority("x")[0].not_valid_before_utc < datetime.now(UTC) - timedelta(days=1)


def test_a_certificate_from_the_future_is_blamed_on_the_clocks() -> None:
    refusals = Refusals(CONFIG, "a")
    refusals.refused("b", "Tls handshake failed: CERTIFICATE_VERIFY_FAILED: certificate is not yet valid")
    assert "compare the clocks" in refusals.warnings()[0]
