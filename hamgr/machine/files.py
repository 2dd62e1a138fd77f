"""Makes files and directories safely: for their owner alone, and whole whenever the power fails."""

from __future__ import annotations

import contextlib
import errno
import os
import stat
from collections.abc import Collection
from pathlib import Path
from typing import NamedTuple


def private_directory(path: Path) -> None:
    """Make it, and what is missing above it, mode 0700. One that is there stays as it is. Raises OSError."""
    for directory in reversed([one for one in (path, *path.parents) if not one.exists()]):
        try:
            directory.mkdir(0o700)
        except FileExistsError:
            continue  # another process was faster, by this function
        directory.chmod(0o700)  # a umask may have taken the owner's rights
    if not path.is_dir():
        raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR), str(path))


def private_file(path: Path) -> None:
    """Have it there, mode 0600, before anybody writes a secret into it. Raises OSError."""
    with contextlib.suppress(FileExistsError):
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600))
    if stat.S_IMODE(path.stat().st_mode) != 0o600:
        path.chmod(0o600)


def require_room(directory: Path, reserve: int) -> None:
    """Raises OSError unless so many bytes are free there."""
    disk = os.statvfs(directory)
    if disk.f_blocks and disk.f_bfree * disk.f_frsize < reserve:
        raise OSError(errno.ENOSPC, f"less than {reserve >> 20} MB are free")


def close_to_others(directory: Path, own: Collection[str]) -> str:
    """Take everybody else's rights from a directory and from the files in it; "" or what was open.

    own: how the names begin that its user gives. With other names in it the directory is not ours alone, and keeps its
    mode: it may be /var/lib. Raises OSError.
    """
    entries = list(directory.iterdir())
    ours = [entry for entry in entries if entry.name.startswith(tuple(own))]
    alone = len(ours) == len([entry for entry in entries if entry.name != "lost+found"])
    found = []
    for path in (directory, *ours) if alone else ours:
        with contextlib.suppress(FileNotFoundError):  # SQLite removes some of its files
            mode = stat.S_IMODE(path.stat().st_mode)
            if mode & 0o077:
                path.chmod(mode & 0o700)
                found.append(f"{path} had mode {mode:04o}")
    return ", ".join(found)


def changeable_by_others(directory: Path) -> str:
    """Why another user can change what lies there, root aside; "" if none can, or if nothing is there."""
    try:
        itself, behind = directory.lstat(), directory.stat()  # who made a link can lead it elsewhere
    except FileNotFoundError:
        return ""
    except OSError as error:
        return f"can't be read ({error.strerror})"
    strangers = {itself.st_uid, behind.st_uid} - {os.geteuid(), 0}
    if strangers:
        return f"belongs to user {strangers.pop()}"
    return "can be written by others" if behind.st_mode & 0o022 else ""


class Rights(NamedTuple):
    """Exactly these, whatever the umask is."""

    user: int
    group: int
    mode: int


def create_file(path: Path, content: bytes, mode: int = 0o600) -> None:
    """A new file, on disk when this returns. Raises FileExistsError and other OSErrors."""
    _write_new(path, content, mode)
    _sync_directory(path.parent)


def replace_file(
    path: Path, content: bytes, mode: int = 0o600, *, rights: Rights | None = None, previous: Path | None = None
) -> None:
    """Readers find the old content or all of the new (rename(2)); it is on disk when this returns. Raises OSError.

    rights: in place of this process's user and of `mode`. previous: the old file stays under this name.
    """
    new = path.with_name(f".{path.name}.{os.getpid()}")
    new.unlink(missing_ok=True)  # after a power failure, a daemon often gets the same process number again
    try:
        _write_new(new, content, mode, rights)
        if previous is not None:
            previous.unlink(missing_ok=True)
            os.link(path, previous)
        os.rename(new, path)
    except BaseException:
        new.unlink(missing_ok=True)
        raise
    _sync_directory(path.parent)


def write_private(path: Path, text: str) -> None:
    """As `replace_file`: mode 0600, and the owner stays. So do bytes that were no UTF-8 when they were read."""
    had = path.stat() if path.exists() else None
    rights = Rights(had.st_uid, had.st_gid, 0o600) if had is not None else None
    replace_file(path, text.encode(errors="surrogateescape"), rights=rights)


def _write_new(path: Path, content: bytes, mode: int, rights: Rights | None = None) -> None:
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW | os.O_CLOEXEC, mode)
    with os.fdopen(descriptor, "wb") as file:
        file.write(content)
        file.flush()
        if rights is not None:
            os.fchmod(descriptor, rights.mode)
            if (rights.user, rights.group) != (os.geteuid(), os.getegid()):
                os.fchown(descriptor, rights.user, rights.group)
        os.fsync(descriptor)


def _sync_directory(directory: Path) -> None:
    """Let a rename survive a power failure (fsync(2): the entry is the directory's)."""
    descriptor = os.open(directory, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
