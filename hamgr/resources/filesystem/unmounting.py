"""Unmounts directories in the mount namespace of another process, and says which could not be.

A program of its own (`NAMESPACE DIRECTORY...`), because who enters a namespace can't come back, and by system call,
because the umount of a container is nothing to run as root. NAMESPACE: PID, a colon, and what /proc/PID/ns/mnt must
say, for the number may be another process's by now.
"""

from __future__ import annotations

import ctypes
import errno
import os
import sys

LOCKED = 2
"""The exit code for what a namespace with fewer rights got from ours: nobody can unmount it there, and it goes with who
lives there (mount_namespaces(7))."""

CLONE_NEWNS = 0x00020000
UMOUNT_NOFOLLOW = 8


def main() -> int:
    pid, _, named = sys.argv[1].partition(":")
    libc = ctypes.CDLL(None, use_errno=True)
    if os.readlink(f"/proc/{pid}/ns/mnt") != named:
        return 0  # it has gone, and the mounts with it
    if libc.setns(os.open(f"/proc/{pid}/ns/mnt", os.O_RDONLY), CLONE_NEWNS):
        print(f"its namespace can't be entered: {os.strerror(ctypes.get_errno())}")
        return 1
    failed = 0
    for directory in sys.argv[2:]:
        # To unmount one's root only makes it read-only.
        if directory == "/" or libc.umount2(os.fsencode(directory), UMOUNT_NOFOLLOW):
            error = ctypes.get_errno() if directory != "/" else errno.EINVAL
            print(f"{directory}: {os.strerror(error)}")
            failed = max(failed, LOCKED if error == errno.EINVAL else 1)
    return failed


if __name__ == "__main__":
    sys.exit(main())
