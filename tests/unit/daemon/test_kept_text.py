"""The text that a refused push left behind does not keep a later cluster from starting."""

from __future__ import annotations

from pathlib import Path

from hamgr.config.change.switch_config import kept_config
from hamgr.daemon.command_line import _switched_from_kept
from hamgr.state.store import initialise

TEXT = """
cluster = { name = "old", key_file = "@/key", state_dir = "@/state" }
link.lan.kind = "udp"
node = { a.address.lan = "127.0.0.1", b.address.lan = "127.0.0.2" }
"""


def test_the_old_cluster_neither_claims_nor_needs_the_state_directory(tmp_path: Path) -> None:
    file = tmp_path / "hamgr.toml"
    (tmp_path / "hamgr.toml.running").write_text(TEXT.replace("@", str(tmp_path)))
    assert kept_config(file) is not None
    assert _switched_from_kept(file, "a") == ""
    initialise(tmp_path / "state", "new", "a")
    assert _switched_from_kept(file, "a") == ""
