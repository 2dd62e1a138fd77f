"""Shuts a rehearsal off from the machine that it runs on, beyond what namespaces do.

The world gets a new root directory in memory. It shows the machine's programs read-only, and nothing else: no /run with
the sockets of systemd and hamgrd, no disks, no watchdog. It holds no other mount either, because a copy of the mount of
a real group would keep the real hamgrd from freeing that disk.
"""

from __future__ import annotations

import ctypes
import errno
import os
import resource
import sys
from collections.abc import Collection, Iterable
from pathlib import Path

import hamgr
from hamgr.lab.namespaces import LabError, run_tool
from hamgr.rehearsal import places

# mount(2), umount(2), prctl(2)
_READ_ONLY, _REMOUNT, _BIND, _RECURSIVE = 1, 32, 4096, 16384
_LOCKED = os.ST_NOSUID | os.ST_NODEV | os.ST_NOEXEC
"""A user namespace may not lift these. statvfs(3) and mount(2) give them the same bits."""
_DETACH = 2
_DROP_CAPABILITY = 24

_KEPT_CAPABILITIES = frozenset({0, 1, 2, 3, 4, 5, 6, 7, 8, 10, 11, 12, 13, 15, 18, 19, 21, 29})
"""Of capabilities(7): for files, users, signals, the network and mounts. Gone are those for real-time priority, locked
memory, kernel modules, device files, raw I/O, the clock, rebooting, and all that a later kernel adds."""
_MOST_CAPABILITIES = 64

_PROGRAMS = ("/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/etc")
_DATA = ("/usr/local", "/opt", "/srv", "/var", "/var/lib", "/var/log", "/var/www")
"""What real services see beside the programs."""
_DEVICES = ("null", "zero", "full", "random", "urandom")
_BUILDING_SITE = Path("/sys")
"""Where a new root is mounted at first: every machine has this directory, and nothing is taken from it."""

_libc = ctypes.CDLL(None, use_errno=True)


def seal(with_data: bool, moving: Collection[str], devices: Iterable[str]) -> list[str]:
    """For the first process of a new world. Returns the directories of the machine that it shows.

    moving: directories that are hidden if something is mounted there. devices: the rehearsal's own loop devices.
    """
    if os.getpid() != 1:
        raise LabError("only the first process of a new world may change its root directory")
    _step_back()
    hidden = [one for one in _DATA if with_data and one in moving and os.path.ismount(one)]
    data = [one for one in _DATA if with_data and not any(map(Path(one).is_relative_to, hidden))]
    shown = _outermost([*_PROGRAMS, *data, *_python()])
    root = _new_root()
    for directory in shown:
        _show(directory, root)
    _make_devices(root, devices)
    _inside(root, places.TOP).mkdir()
    _move_into(root)
    for capability in set(range(_MOST_CAPABILITIES)) - _KEPT_CAPABILITIES:
        if _libc.prctl(_DROP_CAPABILITY, capability, 0, 0, 0) and ctypes.get_errno() != errno.EINVAL:
            raise _refused("give up its privileges")
    return shown


def enter_machine(home: Path, layered: Collection[str]) -> None:
    """For the first process of a machine. layered: directories that it may change, in a layer of its own."""
    if layered:
        _own_root(home, layered)
    _mount(home, places.HERE, flags=_BIND | _RECURSIVE)
    for directory in ("/run", "/dev/shm", places.DISKS):
        memory(Path(directory))
    Path("/run/lock").mkdir()
    # These files act on the real kernel. The settings of the network belong to the machine.
    if os.path.exists("/proc/sysrq-trigger"):
        _mount("/dev/null", "/proc/sysrq-trigger", flags=_BIND)
    _mount("/proc/sys/net", "/proc/sys/net", flags=_BIND)
    _mount("/proc/sys", "/proc/sys", flags=_BIND | _RECURSIVE)
    _protect(Path("/proc/sys"))


def memory(directory: Path, size: str = "25%") -> None:
    """Mount an empty file system there."""
    directory.mkdir(parents=True, exist_ok=True)
    _mount("tmpfs", directory, "tmpfs", data=f"size={size},mode=755")


def _step_back() -> None:
    """A real hamgrd on this machine goes first: for the processor, and when memory is short."""
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    os.setpriority(os.PRIO_PROCESS, 0, max(0, os.getpriority(os.PRIO_PROCESS, 0)))
    for limit in (resource.RLIMIT_RTPRIO, resource.RLIMIT_NICE, resource.RLIMIT_CORE):
        resource.setrlimit(limit, (0, 0))
    Path("/proc/self/oom_score_adj").write_text("1000")


def _python() -> list[str]:
    """Where this Python and its packages lie, under each name that leads there."""
    found = [sys.prefix, sys.base_prefix, str(Path(hamgr.__file__).parent.parent), *sys.path]
    program = Path(sys.executable)
    while program.is_symlink():
        program = program.parent / program.readlink()
        found.append(str(program.parent.parent))
    return [name for one in found if os.path.isabs(one) for name in (os.path.normpath(one), os.path.realpath(one))]


def _outermost(directories: Iterable[str]) -> list[str]:
    """Without those that another one shows already."""
    found: list[Path] = []
    for one in sorted({Path(name) for name in directories if name != "/" and os.path.isdir(name)}):
        around = [other for other in found if one.is_relative_to(other)]
        if not around or (one == one.resolve() and one.stat().st_dev != around[-1].stat().st_dev):
            found.append(one)
    return list(map(str, found))


def _new_root() -> Path:
    memory(_BUILDING_SITE)
    for name in ("proc", "sys", "dev", "run", "root", "tmp"):
        (_BUILDING_SITE / name).mkdir()
    (_BUILDING_SITE / "tmp").chmod(0o1777)
    return _BUILDING_SITE


def _inside(root: Path, path: Path | str) -> Path:
    return root / Path(path).relative_to("/")


def _show(directory: str, root: Path) -> None:
    target = _inside(root, directory)
    if directory in _PROGRAMS and os.path.islink(directory) and os.path.realpath(directory).startswith("/usr/"):
        target.symlink_to(os.readlink(directory))
        return
    target.mkdir(parents=True, exist_ok=True)
    try:
        _mount(directory, target, flags=_BIND)
    except LabError:
        _mount(directory, target, flags=_BIND | _RECURSIVE)  # a user namespace may not uncover what is below a mount
    _protect(target)


def _make_devices(root: Path, loops: Iterable[str]) -> None:
    dev = root / "dev"
    memory(dev)
    for device in (*(f"/dev/{name}" for name in _DEVICES), *loops):
        _inside(root, device).touch()
        _mount(device, _inside(root, device), flags=_BIND)
    (dev / "pts").mkdir()
    _mount("devpts", dev / "pts", "devpts", data="newinstance,ptmxmode=0666")
    (dev / "ptmx").symlink_to("pts/ptmx")
    (dev / "fd").symlink_to("/proc/self/fd")
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        (dev / name).symlink_to(f"fd/{number}")


def _own_root(home: Path, layered: Collection[str]) -> None:
    """What a real service writes goes into `home`. No socket of the real machine can be reached through a layer."""
    root = _new_root()
    for number, directory in enumerate(layered):
        if os.path.islink(directory):
            _inside(root, directory).symlink_to(os.readlink(directory))
            continue
        upper, work = home / "layers" / str(number), home / "layers" / f"{number}.work"
        for one in (upper, work, _inside(root, directory)):
            one.mkdir(parents=True, exist_ok=True)
        options = f"lowerdir={directory},upperdir={upper},workdir={work},index=off"
        _mount("overlay", _inside(root, directory), "overlay", data=options)
    for shared in (Path("/dev"), places.TOP):
        _inside(root, shared).mkdir(exist_ok=True)
        _mount(shared, _inside(root, shared), flags=_BIND | _RECURSIVE)
    _mount("sysfs", root / "sys", "sysfs", _READ_ONLY)
    _move_into(root)


def _move_into(root: Path) -> None:
    """The way of pivot_root(2) that needs no directory for the old root."""
    _mount("proc", root / "proc", "proc")
    os.chdir(root)
    run_tool(["pivot_root", ".", "."])
    if _libc.umount2(b".", _DETACH):
        raise _refused("let go of the machine's file systems")
    os.chdir("/")


def _protect(mounted: Path) -> None:
    _mount("none", mounted, flags=_REMOUNT | _BIND | _READ_ONLY | os.statvfs(mounted).f_flag & _LOCKED)


def _mount(source: Path | str, target: Path | str, kind: str = "none", flags: int = 0, data: str = "") -> None:
    """mount(8) would write into the real /run."""
    if _libc.mount(os.fsencode(source), os.fsencode(target), kind.encode(), ctypes.c_ulong(flags), os.fsencode(data)):
        raise _refused(f"mount {source} on {target}")


def _refused(what: str) -> LabError:
    return LabError(f"the sandbox can't {what}: {os.strerror(ctypes.get_errno())}")
