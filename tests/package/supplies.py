"""Fetches what the clean machines need, with this machine's settings of apt and pip. The machines have no internet."""

from __future__ import annotations

import platform
import shlex
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

from manual.image import SOURCE

RELEASED = "7fbba12"
PACKAGES = "systemd,dbus,iproute2,mount,python3-venv,make,git"
NEIGHBOURS = "heartbeat keepalived fence-agents cluster-glue resource-agents"


def run(*command: str | Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert done.returncode == 0, f"{command}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}"
    return done.stdout


def succeeds(*command: str | Path) -> bool:
    return bool(shutil.which(command[0])) and subprocess.run(command, capture_output=True).returncode == 0


def fetch(directory: Path) -> None:
    """Creates root/, neighbours/ and wheels/, unless an earlier run did."""
    if (directory / "complete").exists():
        return
    shutil.rmtree(directory / "root", ignore_errors=True)
    (directory / "neighbours").mkdir(parents=True, exist_ok=True)
    _bootstrap(directory)
    settings = tomllib.loads((SOURCE / "pyproject.toml").read_text())
    project, backend = settings["project"], settings["build-system"]["requires"]
    extras = project["optional-dependencies"]
    wanted = [*backend, *project["dependencies"], *extras["etcd"], *extras["web"]]
    pip = (sys.executable, "-m", "pip", "--python", "/usr/bin/python3")
    run(*pip, "wheel", "--wheel-dir", directory / "wheels", "-r", SOURCE / "packaging/requirements.txt", *wanted)
    (directory / "complete").touch()


def _bootstrap(directory: Path) -> None:
    patterns = ("sources.list", "sources.list.d/*.list", "sources.list.d/*.sources")
    sources = [file for pattern in patterns for file in Path("/etc/apt").glob(pattern)]
    (directory / "apt.conf").write_text(run("apt-config", "dump", "--no-empty", "Acquire::http", "Acquire::https"))
    download = f'APT_CONFIG="$MMDEBSTRAP_APT_CONFIG" apt-get download {NEIGHBOURS}'
    run(
        # In namespaces of its own, it leaves no mount or process behind when it is interrupted.
        *("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"),
        *("mmdebstrap", "--mode=root", "--variant=apt", f"--include={PACKAGES}"),
        *(f"--aptopt={directory}/apt.conf", '--aptopt=Acquire::Retries "3"', '--aptopt=APT::Sandbox::User "root"'),
        *("--dpkgopt=force-unsafe-io", "--dpkgopt=path-exclude=/usr/share/locale/*"),
        f"--customize-hook=cd {shlex.quote(str(directory))}/neighbours && {download}",
        *(platform.freedesktop_os_release()["VERSION_CODENAME"], directory / "root", *sources),
    )


def copy_sources(directory: Path) -> None:
    """Creates hamgr/, a repository with the working tree as it is now, and released/ if the history has it."""
    clone = directory / "hamgr"
    shutil.copytree(SOURCE, clone, symlinks=True, ignore=shutil.ignore_patterns(".*", "__pycache__", "dist", "tests"))
    git = ("git", "-C", clone, "-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false")
    for command in ("init", "add .", "commit --message=test"):
        run(*git, *command.split())
    if succeeds("git", "-C", SOURCE, "cat-file", "-e", RELEASED):
        run("git", "-C", SOURCE, "archive", "--prefix=released/", "--output", directory / "released.tar", RELEASED)
        run("tar", "-C", directory, "-xf", directory / "released.tar")
