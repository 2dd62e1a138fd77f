"""What Heartbeat's scripts refuse. tests/manual/test_heartbeat_page.py runs them on a cluster."""

from __future__ import annotations

from importlib.metadata import distribution
from pathlib import Path

import pytest


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("hb_addnode", "required: NODE"),
        ("hb_delnode --help", "usage: hb_delnode"),
        ("hb_addnode c d", "add `node c d` to ha.cf"),
        ("hb_addnode c --config /none d --address lan=10.0.0.3", "Add one node at a time"),
        ("hb_delnode c", "hamgr import"),
        ("hb_delnode c --config /none", "/none"),
        ("hb_setweight a 200", "`votes = 2`"),
        ("hb_setweight a 3", "`votes = 3`"),
        ("hb_setweight a 50", "100 is one vote"),
        ("hb_setweight a heavy", "100 is one vote"),
        ("hb_setsite a \udcff", "not UTF-8"),
        ("ha_propagate", "ha.cf"),
        ("BasicSanityCheck", "hamgr check"),
        ("ResourceManager takegroup 10.0.0.100", "hamgr takeover"),
        ("TestHeartbeatComm break", "hamgr links"),
        ("mach_down b", "hamgr fence ack"),
        ("req_resource 10.0.0.100", "hamgr takeover"),
    ],
)
def test_it_fails_with_1_and_says_what_to_do(
    line: str, said: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("HAMGR_CONFIG", str(tmp_path))
    monkeypatch.setenv("HAMGR_SOCKET", str(tmp_path / "none"))
    monkeypatch.setattr("sys.argv", line.split())
    with pytest.raises(SystemExit, match=r"^1$"):
        raise SystemExit(distribution("hamgr").entry_points[line.split()[0]].load()())
    assert said in capsys.readouterr().err
