"""The names of a unit: with its type, and its aliases."""

from __future__ import annotations

import contextlib
from collections.abc import Iterable
from pathlib import Path

TYPES = ("service", "socket", "mount", "automount", "swap", "target", "timer", "path")
"""Of units that have a start and a stop of their own (systemd.unit(5)); the first is what a name without a type means.
"""


def full_name(unit: str) -> str:
    """With its type: "nginx" is "nginx.service"."""
    stem, _, kind = unit.rpartition(".")
    return unit if stem and kind in TYPES else f"{unit}.{TYPES[0]}"


def installed_as(alias: str, directories: Iterable[Path]) -> list[str]:
    """Whose unit files, in these directories, say `Alias=` with this name. Reads the disk."""
    found = set()
    for directory in directories:
        for file in directory.glob(f"*.{alias.rpartition('.')[2]}"):
            with contextlib.suppress(OSError):
                lines = [line for line in file.read_text(errors="replace").splitlines() if line.startswith("Alias")]
                if any(alias in line.partition("=")[2].split() for line in lines):
                    found.add(file.name)
    return sorted(found - {alias})
