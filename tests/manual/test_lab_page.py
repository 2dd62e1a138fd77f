"""The blocks of docs/lab.md run on this machine: the lab brings its own."""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from hamgr.lab.lab import Lab, LabError
from hamgr.lab.namespaces import is_rootless
from manual.machines import needs
from manual.reader import Reader

pytestmark = [pytest.mark.lab, pytest.mark.root]

PATIENCE = 90


@pytest.fixture
def directory() -> Iterator[Path]:
    """The lab's default directory. It is short, for its sockets."""
    if is_rootless():
        pytest.skip("needs root")
    needs("ipmi_sim")
    with tempfile.TemporaryDirectory() as runtime:
        yield Path(runtime) / "hamgr-lab"
        with suppress(LabError):
            Lab.remove(Path(runtime) / "hamgr-lab")


def run(directory: Path, script: str) -> str:
    path = f"{Path(sys.executable).parent}:{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "XDG_RUNTIME_DIR": str(directory.parent)}
    return subprocess.check_output(["sh", "-ec", script], cwd=directory.parent, env=environment, text=True, timeout=300)


@pytest.mark.manual("docs/lab.md", "A first walk")
def test_the_first_walk(directory: Path, page: Reader) -> None:
    for owner in "aba":
        run(directory, page.take().text)
        Lab.attach(directory).wait_for_owner(owner, timeout=PATIENCE)
    assert "10.77.2.2" in run(directory, page.take().text)
    assert not directory.exists()


@pytest.mark.manual("docs/lab.md", "Run your own services")
@pytest.mark.skipif(not Path("/dev/loop-control").exists(), reason="no shared disk here: no /dev/loop-control")
def test_own_services_run_and_a_relative_path_ends_them(directory: Path, page: Reader) -> None:
    run(directory, page.take().text)
    lab = Lab.attach(directory)
    lab.wait(lambda: lab.status("a")["groups"][0]["state"] == "started", PATIENCE, "the group")
    assert "/data ext4" in run(directory, "hamgr lab exec a --dir hamgr-lab -- cat /proc/mounts")
    run(directory, "hamgr lab down --keep --dir hamgr-lab")
    with pytest.raises(LabError, match="no lab is up"):
        lab.machines()


@pytest.mark.manual("docs/lab.md", "Use the lab from Python")
def test_the_python_example_measures_an_outage(directory: Path, page: Reader) -> None:
    assert run(directory, shlex.join([sys.executable, "-c", page.take().text])).strip("[]\n")
