"""A start that fails leaves no hamgrd behind, and a start that can't work stops no service."""

from __future__ import annotations

import signal
from pathlib import Path
from unittest.mock import Mock

import pytest

from hamgr.cli.setup import services, starting
from hamgr.cli.setup.dialogue import Dialogue
from hamgr.cli.setup.errors import Failed
from hamgr.cli.setup.progress import Progress


def test_a_second_ctrl_c_does_not_leave_hamgrd_running(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    class Interrupted:
        runs = False

        def start(self) -> None:
            self.runs = True
            signal.raise_signal(signal.SIGINT)

        def stop(self) -> None:
            signal.raise_signal(signal.SIGINT)
            self.runs = False

    daemon = Interrupted()
    monkeypatch.setattr(services, "daemon", lambda _: daemon)
    monkeypatch.setattr(starting, "check_machine", lambda *_: None)
    member = starting.NewMember(Mock(groups=(), state_dir=tmp_path), "a", Dialogue(True, {}), Progress(tmp_path))
    before = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
    try:
        with pytest.raises(KeyboardInterrupt):
            member.start(True, ["b"], 60)
        assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    finally:
        signal.signal(signal.SIGINT, before)
    assert not daemon.runs


def test_a_masked_unit_is_refused_before_its_start(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(services, "run", lambda *_: "masked\n")
    with pytest.raises(Failed, match="systemctl unmask hamgrd"):
        services.Unit("hamgrd")
