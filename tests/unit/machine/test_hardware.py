"""What tells a machine from a copy of its disk, and what must not keep a healthy one out."""

from __future__ import annotations

import pytest

from hamgr.machine.hardware import Hardware, Likeness, board_number, look

BOARD, OTHER_BOARD = "4c4c4544-0042-3510-8056-b7c04f4d3532", "564d8c3e-57c3-9a21-5b2f-9c1e0a7d44f1"
ONE, TWO, THREE = "52:54:00:00:00:01", "52:54:00:00:00:02", "52:54:00:00:00:03"


def machine(board: str, *cards: str) -> Hardware:
    return Hardware(board, frozenset(cards))


@pytest.mark.parametrize(
    ("before", "now", "found"),
    [
        pytest.param(machine(BOARD, ONE, TWO), machine(BOARD, ONE, TWO), Likeness.SAME, id="a reboot"),
        pytest.param(machine(BOARD, ONE), machine(BOARD, ONE, TWO, THREE), Likeness.SAME, id="a card was added"),
        pytest.param(machine(BOARD, ONE, TWO), machine(BOARD, TWO), Likeness.SAME, id="a card broke"),
        pytest.param(machine(BOARD, ONE), machine(BOARD), Likeness.SAME, id="the cards are not there yet"),
        pytest.param(machine(BOARD, ONE), machine("", ONE), Likeness.SAME, id="the kernel tells no board any more"),
        pytest.param(machine(BOARD, ONE), machine(""), Likeness.SAME, id="nothing can be read"),
        pytest.param(machine(BOARD, ONE), machine(BOARD, TWO), Likeness.DOUBTFUL, id="the only card was replaced"),
        pytest.param(machine(BOARD, ONE), machine(OTHER_BOARD, ONE), Likeness.DOUBTFUL, id="a new mainboard"),
        pytest.param(machine(BOARD, ONE), machine(OTHER_BOARD, TWO), Likeness.ANOTHER, id="a copied machine"),
        pytest.param(machine("", ONE, TWO), machine("", THREE), Likeness.ANOTHER, id="a copied container"),
    ],
)
def test_one_part_may_change_and_not_all(before: Hardware, now: Hardware, found: Likeness) -> None:
    assert before.compare(now) is found


@pytest.mark.parametrize(
    "said",
    [
        "FFFFFFFF-FFFF-FFFF-FFFF-FFFFFFFFFFFF",
        "00000000-0000-0000-0000-000000000000",
        "03000200-0400-0500-0006-000700080009\n",
        "Not Settable",
        "",
    ],
)
def test_a_number_that_many_mainboards_have_is_none(said: str) -> None:
    assert board_number(said) == ""


def test_a_board_has_one_number_whatever_order_the_bios_writes_its_bytes_in() -> None:
    assert board_number("4C4C4544-0042-3510-8056-B7C04F4D3532\n") == board_number(
        "44454c4c-4200-1035-8056-b7c04f4d3532"
    )


def test_this_machine_looks_like_itself_the_next_time() -> None:
    assert look() == look()


def test_the_number_for_other_nodes_is_that_of_the_parts_in_any_order() -> None:
    assert machine(BOARD, ONE, TWO).fingerprint == machine(BOARD, TWO, ONE).fingerprint
    assert machine(BOARD, ONE).fingerprint != machine(BOARD, TWO).fingerprint
    assert 0 < machine(BOARD, ONE).fingerprint < 2**64
