"""Installs the disk of a fresh machine: this machine's packages, without its services, its data and its hamgr.

This runs in the mount namespace of the lab's world. /usr, /etc and /var are overlays, and all changes stay in memory.
"""

from __future__ import annotations

import os
import re
import shutil
import stat
import sys
import sysconfig
import tomllib
import uuid
from pathlib import Path

from hamgr.lab.namespaces import run_tool

SOURCE = Path(__file__).parents[2]
VENV = "/usr/lib/hamgr-test"
"""The tests' own Python may lie in /root or /tmp, where a hardened service cannot see it."""
PYTHON = f"{VENV}/bin/python"
CLONE = "/root/hamgr"

_UNITS = "usr/lib/systemd/system"
_EMPTY = (
    *("etc/systemd", "etc/ssh", "etc/cron.d", "etc/postgresql", "usr/local", "var/lib/apt/lists", "var/lib/systemd"),
    *("var/lib/dbus", "var/log/journal", "var/spool/cron"),
)
_ABSENT = (
    *("etc/hamgr", "var/lib/hamgr*", "var/lib/private", "usr/lib/hamgr", "usr/*bin/*hamgr*", f"{_UNITS}/hamgr*"),
    *("etc/fstab", "etc/crypttab", "etc/crontab", "etc/resolv.conf", "etc/hosts", "etc/hostname", "etc/machine-id"),
    *("usr/sbin/policy-rc.d", "var/lib/mysql", "var/lib/postgresql", "var/lib/redis", "var/lib/etcd"),
    *(f"{_UNITS}/*.target.wants", f"{_UNITS}/*.target.requires", f"{_UNITS}-generators"),
)
_AT_BOOT = {
    "sysinit": ("systemd-journald.service", "systemd-journal-flush.service", "systemd-tmpfiles-setup.service"),
    "sockets": ("dbus.socket", "systemd-journald.socket", "systemd-journald-dev-log.socket", "login.socket"),
    "multi-user": ("dbus.service", "systemd-user-sessions.service"),
}
_MASKED = ("systemd-journald-audit.socket", "systemd-remount-fs.service", "systemd-sysctl.service")
_FILES = {
    "etc/fstab": "",
    "etc/resolv.conf": "",
    "etc/systemd/journald.conf": "[Journal]\nReadKMsg=no\nAudit=\nSystemMaxUse=32M\n",
    "etc/ssh/sshd_config": "HostKey /root/.ssh/id_ed25519\nSubsystem sftp internal-sftp\n",
    "etc/ssh/ssh_config": "KexAlgorithms curve25519-sha256\n",
    "etc/tmpfiles.d/login.conf": "d /run/sshd\n",
    f"{_UNITS}/login.socket": "[Socket]\nListenStream=22\nAccept=yes\n",
    f"{_UNITS}/login@.service": "[Service]\nExecStart=-/usr/sbin/sshd -i\nStandardInput=socket\nKillMode=process\n",
}


class Images:
    """Creates disks in a directory. hosts: the text of /etc/hosts. with_hamgr: its commands and units are installed."""

    system = Path("/")
    """The disks get their packages from this root directory."""

    def __init__(self, directory: Path, hosts: str, with_hamgr: bool) -> None:
        self._directory, self._hosts, self._with_hamgr = directory, hosts, with_hamgr
        directory.mkdir()
        run_tool(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", str(directory)])
        run_tool(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(directory / "id_ed25519")])
        self._venv = self._create_venv()

    def install(self, name: str) -> Path:
        """The root directory of a new machine with this host name."""
        identity = uuid.uuid4().hex
        root, changes = self._directory / identity, self._directory / f"{identity}-changes"
        _hide(self.system, changes)
        for top in ("usr", "etc", "var"):
            self._overlay(self.system / top, root / top, changes / top)
        for link in self.system.iterdir():
            if link.is_symlink() and link.name.startswith(("bin", "sbin", "lib")):
                (root / link.name).symlink_to(link.readlink())
        for empty in ("dev", "proc", "sys", "run", "tmp", "srv", "opt", "mnt", "home", "root", VENV[1:]):
            (root / empty).mkdir()
        for empty in ("usr/local/bin", "usr/local/sbin", "usr/local/lib", "etc/systemd/system"):
            (root / empty).mkdir()
        (root / "tmp").chmod(0o1777)
        own = {"etc/hostname": f"{name}\n", "etc/machine-id": f"{identity}\n", "etc/hosts": self._hosts}
        for path, text in {**_FILES, **own}.items():
            _write(root / path, text)
        _choose_units(root)
        self._allow_ssh(root)
        self._install_hamgr(root)
        return root

    def _overlay(self, lower: Path, target: Path, upper: Path | None = None) -> None:
        work = self._directory / uuid.uuid4().hex
        upper = upper or work.with_suffix(".upper")
        for directory in (work, upper, target):
            directory.mkdir(parents=True, exist_ok=True)
        layers = f"lowerdir={lower},upperdir={upper},workdir={work}"
        run_tool(["mount", "-t", "overlay", "-o", layers, "overlay", str(target)])

    def _create_venv(self) -> Path:
        venv, python = self._directory / "venv", f"python{sysconfig.get_python_version()}"
        parts = {"python": sys.base_prefix, "packages": sysconfig.get_path("purelib"), "source": SOURCE}
        for name, path in parts.items():
            self._overlay(Path(path), venv / name)
        _write(venv / "pyvenv.cfg", f"home = {VENV}/python/bin\ninclude-system-site-packages = false\n")
        _write(venv / f"lib/{python}/site-packages/hamgr.pth", f"{VENV}/source\n{VENV}/packages\n")
        for command, entry in _commands().items():
            module, function = entry.split(":")
            script = f"#!{PYTHON}\nimport sys\nfrom {module} import {function}\nsys.exit({function}())\n"
            _write(venv / "bin" / command, script).chmod(0o755)
        (venv / "bin/python").symlink_to(f"{VENV}/python/bin/{python}")
        return venv

    def _allow_ssh(self, root: Path) -> None:
        """Root reaches each machine from each other one, with a key of this lab."""
        public = (self._directory / "id_ed25519.pub").read_text()
        _write(root / "root/.ssh/authorized_keys", public)
        _write(root / "root/.ssh/known_hosts", f"* {public}")
        shutil.copy(self._directory / "id_ed25519", root / "root/.ssh")
        users = re.findall(r"(?m)^[^:\n]+", (root / "etc/passwd").read_text())
        _write(root / "etc/shadow", "".join(f"{user}:*:20000::::::\n" for user in users)).chmod(0o640)

    def _install_hamgr(self, root: Path) -> None:
        run_tool(["mount", "--rbind", str(self._venv), f"{root}{VENV}"])
        self._overlay(SOURCE, root / CLONE[1:])
        for library in Path(sys.base_prefix, "lib").glob("libpython3.*.so.*"):
            # Python looks for it at its old place first, and must not get the system's in its stead.
            link = root / "usr/lib" / sysconfig.get_config_var("MULTIARCH") / library.name
            link.unlink(missing_ok=True)
            link.symlink_to(f"{VENV}/python/lib/{library.name}")
        if self._with_hamgr:
            for command in _commands():
                (root / "usr/local/sbin" / command).symlink_to(f"{VENV}/bin/{command}")
            for unit in (SOURCE / "contrib").glob("*.service"):
                shutil.copy(unit, root / _UNITS)


def _commands() -> dict[str, str]:
    return tomllib.loads((SOURCE / "pyproject.toml").read_text())["project"]["scripts"]


def _hide(system: Path, changes: Path) -> None:
    """With opaque directories and whiteouts (the kernel's Documentation/filesystems/overlayfs.rst)."""
    for path in _EMPTY:
        (changes / path).mkdir(parents=True)
        os.setxattr(changes / path, "trusted.overlay.opaque", b"y")
    for pattern in _ABSENT:
        for found in system.glob(pattern):
            whiteout = changes / found.relative_to(system)
            whiteout.parent.mkdir(parents=True, exist_ok=True)
            os.mknod(whiteout, stat.S_IFCHR, 0)


def _choose_units(root: Path) -> None:
    for target, units in _AT_BOOT.items():
        wants = root / _UNITS / f"{target}.target.wants"
        wants.mkdir()
        for unit in units:
            (wants / unit).symlink_to(f"../{unit}")
    for unit in _MASKED:
        (root / "etc/systemd/system" / unit).symlink_to("/dev/null")
    generators = root / f"{_UNITS}-generators"
    generators.mkdir()
    for generator in Path(f"/{_UNITS}-generators").glob("postgresql-*"):
        shutil.copy(generator, generators)


def _write(path: Path, text: str) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    # An absolute link would lead out of the new machine.
    path.unlink(missing_ok=True)
    path.write_text(text)
    return path
