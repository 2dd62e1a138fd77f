"""Which groups hamgr started since the boot, as the next hamgrd on the machine knows it."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from hamgr.config.model import GroupConfig, ResourceConfig
from hamgr.core.cluster import GroupState
from hamgr.resources.group import GroupRunner
from hamgr.resources.resource import Surroundings
from hamgr.resources.started_groups import NOTED, StartRecord, started_groups
from hamgr.state.store import StateStore


@pytest.fixture
def store(tmp_path: Path) -> Iterator[StateStore]:
    found = StateStore(tmp_path / "state", "office", "a")
    yield found
    found.close()


def next_daemon(store: StateStore) -> frozenset[str]:
    store.next_incarnation()
    return started_groups(store, ["web", "db"])


async def test_a_start_is_known_until_a_stop_or_a_boot(store: StateStore, monkeypatch: pytest.MonkeyPatch) -> None:
    assert next_daemon(store) == set()
    for name in ("web", "db"):
        await StartRecord(store.path, name).begins()
    assert next_daemon(store) == {"web", "db"}
    await StartRecord(store.path, "web").ended()
    assert next_daemon(store) == {"db"}
    monkeypatch.setattr("hamgr.resources.start_marks.machine_life", lambda: "another")
    assert next_daemon(store) == set()


async def test_a_daemon_that_noted_nothing_may_have_started_anything(store: StateStore) -> None:
    """An older version ran here last."""
    next_daemon(store)
    store.next_incarnation()
    assert next_daemon(store) == {"web", "db"}
    assert next_daemon(store) == {"web", "db"}, "until it is stopped, or the machine boots"
    await StartRecord(store.path, "web").ended()
    assert next_daemon(store) == {"db"}
    store.note(NOTED, "0")
    assert next_daemon(store) == {"web", "db"}


async def test_nothing_is_started_that_can_not_be_written_down(tmp_path: Path) -> None:
    script = tmp_path / "script"
    script.write_text(f"#!/bin/sh\ntouch {tmp_path}/ran")
    script.chmod(0o755)
    (tmp_path / "marks").write_text("no directory")
    resource = ResourceConfig("one", "lsb", {"script": str(script), "args": []})
    told: list[tuple[str, GroupState, str]] = []
    record = StartRecord(tmp_path, "web")
    around = Surroundings(group="web", state_dir=tmp_path / "elsewhere")
    runner = GroupRunner(GroupConfig("web", (resource,)), lambda *report: told.append(report), around, record=record)
    runner.start()
    assert runner._task is not None
    await runner._task
    await runner.close()
    assert [(name, state) for name, state, _why in told] == [("web", GroupState.FAILED)]
    assert "can't be written" in told[0][2]
    assert not (tmp_path / "ran").exists()
