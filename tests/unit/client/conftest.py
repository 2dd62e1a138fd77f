from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest
from scripted_nodes import Node, three_nodes

from hamgr.cli.main import main


@pytest.fixture
def nodes(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[dict[str, Node]]:
    """anna is logged in to them as `office`."""
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setenv("HAMGR_SOCKET", str(tmp_path / "none.sock"))
    monkeypatch.setattr("hamgr.client.watching.RETRY", 0.01)
    for grace in ("GRACE", "FIRST_GRACE"):  # on a busy machine, the coordinator must still win
        monkeypatch.setattr(f"hamgr.client.routes.{grace}", 30)
    with three_nodes(tmp_path) as found:
        assert main(["login", found["a"].address, str(tmp_path / "anna.pem")]) == 0
        yield found
