"""The commands of docs/replay.md."""

from __future__ import annotations

import pytest

from manual.machines import Machines
from manual.reader import Reader


@pytest.mark.manual("docs/replay.md")
def test_a_node_replays_its_own_recording_and_a_saved_one(office: Machines, page: Reader) -> None:
    printed = page.run(office)
    assert "wrote a.replay.gz" in printed
    assert printed.count("-> start web") == printed.count("the same decisions in") == 2
