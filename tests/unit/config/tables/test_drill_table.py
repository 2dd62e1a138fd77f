"""`[drill]`: what users may write, and when a window is open."""

from __future__ import annotations

import tomllib
from datetime import datetime
from pathlib import Path

import pytest

from hamgr.config import toml
from hamgr.config.model import DrillConfig, DrillWindow
from hamgr.config.problems import ConfigError
from hamgr.config.tables.drill import window
from hamgr.drill.window import next_opening, open_since

CLUSTER = """
cluster = { name = "office", key_file = "/k" }
link.lan.kind = "udp"
node.a.address.lan = "10.0.0.1"
node.b.address.lan = "10.0.0.2"
group.web.resource = [{ kind = "vip" }]
group.log = { together_with = ["web"], resource = [{ kind = "vip" }] }
"""


def read(text: str) -> DrillConfig:
    return toml.build(Path("f"), tomllib.loads(f"{CLUSTER}[drill]\n{text}"), None, "").drill


@pytest.mark.parametrize(
    ("text", "days", "begin", "end"),
    [
        ("sun 03:00-04:00", [6], 180, 240),
        ("Sundays 3:00 \u2013 4:00", [6], 180, 240),
        ("Fri - Mon, wed 22:30-02:00", [4, 5, 6, 0, 2], 1350, 120),
        ("05:00-06:00", range(7), 300, 360),
    ],
)
def test_a_window_is_read_as_people_write_it(text: str, days: list[int], begin: int, end: int) -> None:
    assert window(text) == DrillWindow(frozenset(days), begin, end)


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ('window = "sun"\ngroup.web.handover = true', "days and local times"),
        ('window = "sunny 03:00-04:00"\ngroup.web.handover = true', "days and local times"),
        ('window = "03:00-03:00"\ngroup.web.handover = true', "days and local times"),
        ('window = "sun 03:00-04:00"', "only with handover = true"),
        ("group.web.handover = true", "the time for the hand-over of web"),
        ('window = "03:00-04:00"\ngroup.log.handover = true', "this key for web, with which log moves"),
        ("group.Web = {}", 'did you mean "web"'),
        ('group.web.files = ["etc/nginx"]', "absolute paths"),
        ('group.web.files = ["/etc/*.conf"]', 'without "*"'),
        ('group.web.fresh = { "/stamp" = "soon" }', "a duration such as"),
        ('skip = ["fence"]', "fence_check_interval"),
        ('interval = "10ms"', "1 s or more"),
        ('link_time = "2h"', "up to 1h"),
    ],
)
def test_a_mistake_is_named_with_what_is_allowed(text: str, said: str) -> None:
    with pytest.raises(ConfigError) as caught:
        read(text)
    (problem,) = caught.value.problems
    assert said in problem.allowed


def test_a_window_over_midnight_is_one_window_of_the_day_on_which_it_opens() -> None:
    saturday_night = window("sat 23:00-01:00")
    moments = ("2026-12-26 00:30", "2026-12-26 23:00", "2026-12-27 00:59", "2026-12-27 01:00", "2026-12-27 23:30")
    found = [open_since(saturday_night, datetime.fromisoformat(moment)) for moment in moments]
    assert found == ["", "2026-12-26", "2026-12-26", "", ""]


def test_the_next_opening_is_that_of_a_window_that_has_not_had_its_turn() -> None:
    sunday, now = window("sun 03:00-04:00"), datetime(2026, 12, 27, 3, 30)
    assert next_opening(sunday, now, ()) == datetime(2026, 12, 27, 3).timestamp()
    assert next_opening(sunday, now, ["2026-12-27", "2031-01-05"]) == datetime(2027, 1, 3, 3).timestamp()
