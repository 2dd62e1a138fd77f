"""The two commands of the README. The second one runs this test."""

from __future__ import annotations

import shlex
import subprocess
import sys

import pytest

from manual.machines import needs
from manual.pages import ROOT
from manual.reader import Reader


@pytest.mark.manual("README.md")
def test_the_demo_ends_as_the_readme_shows(page: Reader) -> None:
    needs("make", "ipmi_sim")
    demo, test = (shlex.split(line, comments=True) for line in page.take().text.splitlines())
    assert test == ["make", "test"]
    install_nothing = [f"VENV={sys.prefix}", "READY="]
    done = subprocess.run([*demo, *install_nothing], cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    promised = [line.strip() for line in (ROOT / "README.md").read_text().splitlines() if line.startswith("  ok ")]
    assert len(promised) == 2
    assert [line for line in promised if line not in done.stdout] == []
