"""The clusters of `tests/clusters`, and `hamgr rehearse` on them."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

CLUSTERS = Path(__file__).with_name("clusters")
REHEARSE = (str(Path(sys.executable).with_name("hamgr")), "rehearse", "--offline")


def heartbeats_files(directory: Path) -> Path:
    """A copy: git does not keep the mode of authkeys."""
    copy = Path(shutil.copytree(CLUSTERS / "heartbeat", directory / "ha.d"))
    (copy / "authkeys").chmod(0o600)
    return copy


def rehearse(file: Path, *words: object, prefix: tuple[str, ...] = ()) -> tuple[int, dict[str, Any]]:
    """The exit code and the report."""
    command = [*prefix, *REHEARSE, "--json", "--file", str(file), *map(str, words)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.stdout, done.stderr
    report = json.loads(done.stdout)
    assert not report["ended_early"], done.stderr + report["ended_early"]
    return done.returncode, report


def ends(outcome: dict[str, Any]) -> dict[str, tuple[str, str]]:
    """By group, where it served before and after."""
    return {one["group"]: (one["before"], one["after"]) for one in outcome["groups"]}
