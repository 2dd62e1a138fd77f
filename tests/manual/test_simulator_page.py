"""The commands of docs/simulator.md."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from manual.pages import ROOT
from manual.reader import Reader


@pytest.mark.manual("docs/simulator.md")
def test_the_simulator_runs_as_its_page_says(page: Reader) -> None:
    environment = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    printed = subprocess.check_output(["sh", "-ec", page.take().text], cwd=ROOT, env=environment, text=True)
    assert "fence-by-an-operator: as expected" in printed
