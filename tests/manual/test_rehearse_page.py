"""The blocks of docs/rehearse.md run on this machine: a rehearsal brings its own."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest
from rehearsed import CLUSTERS

from hamgr.lab.namespaces import is_rootless
from manual.machines import needs
from manual.reader import Reader

pytestmark = [pytest.mark.lab, pytest.mark.root, pytest.mark.timeout(300)]


@pytest.mark.manual("docs/rehearse.md")
def test_the_classic_pair_is_rehearsed_with_stand_ins_and_for_real(page: Reader, tmp_path: Path) -> None:
    if is_rootless():
        pytest.skip("needs root")
    for program in ("ipmi_sim", "nginx", "mariadb-install-db"):
        needs(program)
    text = (CLUSTERS / "classic.toml").read_text()
    (tmp_path / "hamgr.toml").write_text(text.replace('deadtime = "1s"', 'deadtime = "2s"'))
    environment = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    for moved in ("web: a -> b", "db: b -> a"):
        said = subprocess.check_output(["sh", "-ec", page.take().text], cwd=tmp_path, env=environment, text=True)
        assert moved in said
        assert "does not touch this machine's network, disks or BMCs" in said
    assert "db/mariadb (systemd): REAL" in said
    assert (tmp_path / "rehearsal/junit.xml").exists()
