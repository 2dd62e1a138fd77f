"""A standby node answers the last step of a change-over."""

from __future__ import annotations

import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest

from hamgr.admin.changeover import COMMIT, FIRST_NUMBER, ChangeoverHandler
from hamgr.core.messages import Inquiry, Packet
from hamgr.state.changeover import Step, read_step, write_step


@pytest.mark.parametrize(("only_watches", "after"), [(True, Step.RETIRED), (False, Step.NONE)])
async def test_a_node_is_retired_only_after_its_restart(tmp_path: Path, only_watches: bool, after: Step) -> None:
    write_step(tmp_path, Step.RETIRED)
    answered = asyncio.Event()
    links = Mock(send=lambda *_: answered.set())
    handler = ChangeoverHandler(tmp_path, lambda: Mock(node="b", groups=()), links, Mock(), lambda: True, only_watches)
    assert handler.takes(Packet("a", 1, "b", 1, Inquiry(FIRST_NUMBER, COMMIT, ())))
    await asyncio.wait_for(answered.wait(), 60)
    await handler.close()
    assert read_step(tmp_path) is after
    assert bool(await handler.why_maintenance_stays()) is only_watches
