"""How long a rehearsal watches."""

from __future__ import annotations

from rehearsed import CLUSTERS

from hamgr.cli.what_if.files import from_path
from hamgr.faults.catalogue import parse
from hamgr.faults.damage import damage_of
from hamgr.faults.outcome import GroupOutcome, Outcome
from hamgr.faults.topology import topology_of
from hamgr.rehearsal.rest import Patience, patience_for


def patience(file: str, text: str, outage: float | None = None) -> Patience:
    topology = topology_of(from_path(CLUSTERS / file).config)
    faults = parse(topology, text)
    return patience_for(topology, damage_of(topology, faults), Outcome(faults, (GroupOutcome("web", "a", "", outage),)))


def test_a_fault_that_silences_nobody_needs_no_deadtime() -> None:
    assert patience("classic.toml", "fence-fails bmc-a").least < 1 < patience("classic.toml", "power-off a").least


def test_a_lost_carrier_is_watched_until_ping_and_health_have_had_their_time() -> None:
    assert patience("everything.toml", "cut two lan").least > 2 + 1


def test_a_group_is_not_given_up_before_the_time_that_what_if_has_foretold() -> None:
    assert patience("classic.toml", "service-dies web").if_down < 5
    found = patience("classic.toml", "service-dies web", 600.0)
    assert 600 < found.if_down < found.most


def test_a_watchdog_is_waited_for_even_if_what_if_has_given_up() -> None:
    lease, stops, watchdog, margin = 3, 8, 1, 1
    assert patience("sites.toml", "site-lost south").for_watchdog > 2 * lease + stops + watchdog + margin
