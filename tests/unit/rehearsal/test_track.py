"""What a client's questions say of an outage."""

from __future__ import annotations

import pytest

from hamgr.rehearsal.track import Track


def serving(*addresses: str) -> Track:
    track = Track(addresses)
    track.ask(0, 0.0, {"a"})
    for address in addresses:
        track.answer(0, 0.0, address, "a")
    assert track.node(0.0) == "a"
    return track


def test_an_answer_that_is_only_late_is_no_outage() -> None:
    track = serving("x")
    track.ask(1, 1.0, {"a"})
    assert track.node(1.5) == ""
    track.answer(1, 1.6, "x", "a")
    assert (track.node(1.6), track.outage) == ("a", 0.0)


def test_an_outage_lasts_from_the_first_lost_question_to_the_next_answer() -> None:
    track = serving("x")
    track.ask(1, 1.0, {"a"})
    track.ask(2, 1.2, {"b"})
    track.answer(2, 1.7, "x", "b")  # the kernel has held the question back
    assert (track.node(1.7), track.outage) == ("b", pytest.approx(0.7))


def test_an_address_without_its_services_does_not_serve() -> None:
    track = serving("x")
    track.ask(1, 1.0, set())
    track.answer(1, 1.0, "x", "a")
    assert track.node(1.0) == ""


def test_all_addresses_must_answer_from_the_node_with_the_services() -> None:
    track = serving("x", "y")
    track.ask(1, 1.0, {"a"})
    track.answer(1, 1.0, "x", "a")
    track.answer(1, 1.0, "y", "b")
    assert track.node(1.0) == ""


def test_the_outages_of_a_group_without_an_address_add_up() -> None:
    track = serving()
    for number, (now, nodes) in enumerate([(1, ""), (3, "a"), (4, ""), (5, "b")], 1):
        track.ask(number, now, set(nodes))
    assert (track.node(5), track.outage) == ("b", 3)
