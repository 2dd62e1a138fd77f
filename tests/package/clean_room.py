"""The manual's room, where the machines have a clean Debian without hamgr. All of them share the directory /srv."""

from __future__ import annotations

import os
from pathlib import Path

from manual.image import CLONE, Images
from manual.room import Room

from hamgr.lab.namespaces import run_tool
from hamgr.lab.world import main

SUPPLIES, SHARED = Path(os.environ["HAMGR_SUPPLIES"]), Path(os.environ["HAMGR_SHARED"])
PIP = """\
[global]
no-index = true
find-links = /media/wheels
disable-pip-version-check = true
[install]
compile = false
"""


class CleanImages(Images):
    system = SUPPLIES / "root"

    def _install_hamgr(self, root: Path) -> None:
        self._overlay(SHARED / "hamgr", root / CLONE[1:])
        for name in ("wheels", "neighbours"):
            self._overlay(SUPPLIES / name, root / "media" / name)
        run_tool(["mount", "--bind", str(SHARED), str(root / "srv")])
        (root / "etc/pip.conf").write_text(PIP)


class CleanRoom(Room):
    _IMAGES = CleanImages


if __name__ == "__main__":
    main(CleanRoom)
