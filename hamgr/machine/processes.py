"""Which processes there are on this machine, and what they hold: read from /proc, which no hung disk can hold up."""

from __future__ import annotations

import contextlib
import os
import signal
from collections.abc import Collection, Iterator
from dataclasses import dataclass

from hamgr.machine.disks import number_of
from hamgr.machine.mounts import Mount, mounted
from hamgr.machine.spare import IfThere, lack

PROC = "/proc"


@dataclass(frozen=True, slots=True)
class Process:
    """started: in clock ticks since the boot; with the pid it names a process for ever."""

    pid: int
    name: str
    state: str
    group: int
    session: int
    started: int

    @property
    def alive(self) -> bool:
        """A zombie holds nothing and does nothing any more."""
        return self.state not in "ZX"

    def __str__(self) -> str:
        return f"{self.name} (pid {self.pid})"


def find(pid: int) -> Process | None:
    """The process of this number, dead or alive."""
    try:
        with open(f"{PROC}/{pid}/stat", "rb") as file:
            stat = file.read()
    except (FileNotFoundError, ProcessLookupError):
        return None
    return parse_stat(stat)


def parse_stat(stat: bytes) -> Process:
    """What /proc/PID/stat says. Raises ValueError or IndexError if it is cut."""
    # The name stands in brackets, and may itself have some in it (proc(5)).
    head, _, rest = stat.rpartition(b")")
    pid, _, name = head.partition(b" (")
    fields = rest.split()
    return Process(
        int(pid), name.decode(errors="replace"), fields[0].decode(), int(fields[2]), int(fields[3]), int(fields[19])
    )


def all_alive() -> Iterator[Process]:
    for entry in os.listdir(PROC):
        if entry.isdigit() and (process := find(int(entry))) is not None and process.alive:
            yield process


def of_group(group: int) -> list[Process]:
    """Who is left of a process group."""
    return [process for process in all_alive() if process.group == group]


def of_session(leader: Process) -> list[Process]:
    """Who is left of the session that a process began; nobody, if its number is another's by now."""
    now = find(leader.pid)
    if now is not None and now.started != leader.started:
        return []
    return [process for process in all_alive() if process.session == leader.pid]


def still_there(process: Process) -> bool:
    now = find(process.pid)
    return now is not None and now.alive and now.started == process.started


def send(process: Process, number: signal.Signals) -> None:
    """A signal for this process and no other: its number may be another's by now."""
    try:
        descriptor = os.pidfd_open(process.pid)
    except OSError as error:
        if lack(error):
            raise
        return
    try:
        if still_there(process):
            with contextlib.suppress(ProcessLookupError):
                signal.pidfd_send_signal(descriptor, number)
    finally:
        os.close(descriptor)


def users_of(mount: Mount) -> list[Process]:
    """Who keeps a file system busy: by a working or root directory, an open file, a program or a mapped one.

    Only links are read, and no file of the file system is touched. Threads of the kernel have none.
    """
    namespace = _namespace("self")
    here = [mount] if mount.id in {one.id for one in mounted()} else []
    return [process for process in all_alive() if _uses(process, mount, namespace, here)]


def _uses(process: Process, mount: Mount, namespace: str, here: list[Mount]) -> bool:
    try:
        # A service with a namespace of its own (as PrivateTmp= makes it) has a copy of the mount, which is as busy.
        mounts = here if _namespace(process.pid) == namespace else copies(mount, mounted(process.pid))
    except OSError as error:
        if lack(error):
            raise
        return False
    directories = [one.directory for one in mounts]
    if not directories:
        return False
    if any(_is_below(path, directory) for path in _held_by(process) for directory in directories):
        return True
    return _maps(process, mount.device)


def users_below(mount: Mount) -> list[Process]:
    """Who keeps a bind mount busy. Only paths count: others may use the same disk through another mount."""
    found = []
    for process in all_alive():
        with IfThere():
            if any(_is_below(path, mount.directory) for path in (*_held_by(process), *_mapped_by(process))):
                # In a container the same path may be another directory.
                there = {(one.device, one.root, one.directory) for one in mounted(process.pid)}
                found += [process] if (mount.device, mount.root, mount.directory) in there else []
    return found


def _mapped_by(process: Process) -> Iterator[str]:
    if process.state != "D":  # as in `_maps`
        with IfThere(), open(f"{PROC}/{process.pid}/maps", "rb") as file:
            yield from (os.fsdecode(line.rstrip(b"\n").split(None, 5)[-1]) for line in file)


def copies(mount: Mount, mounts: list[Mount]) -> list[Mount]:
    """The same file system in another namespace. An export may be mounted there for others as well: only what is on the
    same directory counts."""
    is_disk = mount.device[0] != 0 or mount.source.startswith("/dev/")
    same = [one for one in mounts if (one.device, one.fstype) == (mount.device, mount.fstype)]
    return same if is_disk else [one for one in same if one.directory == mount.directory]


def namespaces() -> Iterator[tuple[Process, list[Mount]]]:
    """What is mounted in each mount namespace but our own, and one of the processes that live in it."""
    seen = {_namespace("self")}
    for process in all_alive():
        with IfThere():
            namespace = _namespace(process.pid)
            if namespace not in seen:
                mounts = mounted(process.pid)
                seen.add(namespace)
                yield process, mounts


def living_in(process: Process) -> list[Process]:
    """All of its mount namespace, if that is not our own."""
    found = []
    with IfThere():
        namespace = _namespace(process.pid)
        if namespace == _namespace("self") or not still_there(process):  # the number may be another's by now
            return []
        for one in all_alive():
            with IfThere():
                if _namespace(one.pid) == namespace:
                    found.append(one)
    return found


def users_of_detached(mount_id: int, device: tuple[int, int]) -> list[Process]:
    """Who has files of a mount open, or mapped, that was taken out of all lists (umount -l)."""
    return [process for process in all_alive() if mount_id in _mount_ids(process) or _maps(process, device)]


def openers_of(numbers: Collection[tuple[int, int]]) -> list[Process]:
    """Who has one of these block devices itself open."""
    return [process for process in all_alive() if any(number_of(path) in numbers for path in _held_by(process))]


def _namespace(pid: int | str) -> str:
    return os.readlink(f"{PROC}/{pid}/ns/mnt")


def _held_by(process: Process) -> Iterator[str]:
    """Its directories, its program, and its open files."""
    here = f"{PROC}/{process.pid}"
    links = [f"{here}/cwd", f"{here}/root", f"{here}/exe"]
    with IfThere():
        links += [f"{here}/fd/{number}" for number in os.listdir(f"{here}/fd")]
    for link in links:
        with IfThere():
            yield os.readlink(link)


def _mount_ids(process: Process) -> Iterator[int]:
    """Of its open files (proc(5))."""
    directory = f"{PROC}/{process.pid}/fdinfo"
    with IfThere():
        for number in os.listdir(directory):
            with IfThere(), open(f"{directory}/{number}", "rb") as file:
                yield from (int(line.split()[1]) for line in file if line.startswith(b"mnt_id:"))


def _is_below(path: str, directory: str) -> bool:
    return path == directory or path.startswith(directory.rstrip("/") + "/")


def _maps(process: Process, device: tuple[int, int]) -> bool:
    """Each line: addresses, rights, offset, major:minor in hexadecimal, inode, path (proc(5))."""
    if process.state == "D":  # the list waits for a process that itself waits for a disk
        return False
    with IfThere(), open(f"{PROC}/{process.pid}/maps", "rb") as file:
        for line in file:
            major, _, minor = line.split(maxsplit=4)[3].partition(b":")
            if (int(major, 16), int(minor, 16)) == device:
                return True
    return False
