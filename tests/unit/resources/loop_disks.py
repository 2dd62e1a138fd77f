"""An ext4 on a loop device, a directory to mount it on, and the resource that does it."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from hamgr.config.model import ResourceConfig
from hamgr.core.effects import Kind
from hamgr.machine.mounts import mounted, top
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.resources.resource import Resource, Surroundings


def run(*words: object) -> str:
    return subprocess.run([str(word) for word in words], check=True, capture_output=True, text=True).stdout.strip()


def why_no_disk() -> str:
    if os.geteuid() != 0:
        return "block devices and mounts need root"
    for tool, package in (("losetup", "mount"), ("mkfs.ext4", "e2fsprogs")):
        if shutil.which(tool) is None:
            return f"needs {tool}: apt-get install {package}"
    return "" if os.path.exists("/dev/loop-control") else "needs loop devices"


needs_disk = pytest.mark.skipif(why_no_disk() != "", reason=why_no_disk())


class Disk:
    """A block device with ext4 on it, and a directory to mount it on."""

    def __init__(self, here: Path) -> None:
        self.directory = here / "data here"  # names have blanks in them
        self.directory.mkdir()
        self.image = here / "image"
        with self.image.open("wb") as file:
            file.truncate(8 << 20)
        run("mkfs.ext4", "-q", "-L", "hamgr-test", self.image)
        self.device = run("losetup", "--find", "--show", self.image)
        self.told: list[str] = []
        self._surroundings = Surroundings(group="g", state_dir=here / "state", tell=self._tell)
        self._here = here
        self._started: list[subprocess.Popen[bytes]] = []

    def resource(self, stop_timeout: float = 20.0, **options: object) -> Resource:
        given = {"device": self.device, "directory": str(self.directory), "fstype": "ext4", **options}
        config = ResourceConfig("fs", "filesystem", given, stop_timeout=stop_timeout)  # type: ignore[arg-type]
        return RESOURCE_KINDS["filesystem"].build(config, self._surroundings)

    def _tell(self, kind: Kind, text: str) -> None:
        # Whatever makes a namespace on this machine meanwhile, as a lab, gets a copy of our mount, and loses it.
        if " in the mount namespace of " not in text or "as well: unmounted" not in text:
            self.told.append(text)

    def user(self, code: str) -> subprocess.Popen[bytes]:
        """A Python program that has done this, and goes on."""
        text = f"{code}\nprint('ready', flush=True)\nimport time\ntime.sleep(1000)"
        process = subprocess.Popen([sys.executable, "-c", text, str(self.directory)], stdout=subprocess.PIPE, cwd="/")
        self._started.append(process)
        assert process.stdout is not None
        assert process.stdout.readline() == b"ready\n"
        return process

    def close(self) -> None:
        for process in self._started:
            process.kill()
            process.wait()
            assert process.stdout is not None
            process.stdout.close()
        self.unmount()
        run("blockdev", "--setrw", self.device)  # the number will be another's
        run("losetup", "--detach", self.device)

    def unmount(self) -> None:
        for mount in reversed(mounted()):
            if mount.directory.startswith(f"{self._here}/"):
                subprocess.run(["umount", mount.directory], check=False)


def is_mounted(directory: Path) -> bool:
    return top(mounted(), str(directory)) is not None
