"""Who descends from a start of a resource: known by a number that processes inherit, in two ways.

A limit that limits nothing stays with a process and its children, whatever they do (getrlimit(2)): the time that a
realtime process may take, a hundred thousand years. Only PAM resets it, as for `su`. A variable in the environment
outlives `su`, but some programs write over theirs (nginx, PostgreSQL).
"""

from __future__ import annotations

import errno
import os

VARIABLE = "HAMGR_STARTED"
LIMIT = "Max realtime timeout"
"""RLIMIT_RTTIME, as /proc/PID/limits calls it."""
LEAST = 1 << 62
"""Microseconds that nobody meets: all numbers are above."""

_UNREAD = (errno.EMFILE, errno.ENFILE, errno.ENOMEM)
"""Errors that say nothing of the process: the machine, or we, have too little to look at it."""


def started() -> dict[str, set[int]]:
    """By number: who has it, and the children of these, who may have lost it by a login (`su -`).

    We ourselves are nobody's service, though we may have been started from the shell of one. Raises OSError if nobody
    can be looked at now.
    """
    ours = (os.getpid(), os.getppid())
    parents: dict[int, int] = {}
    found: dict[str, set[int]] = {}
    for entry in os.listdir("/proc"):
        fields = _stat(int(entry)) if entry.isdigit() and int(entry) not in ours else []
        if fields and fields[0] not in b"ZX":
            parents[int(entry)] = int(fields[1])
            if number := _number(int(entry), fields[0]):
                found.setdefault(number, set()).add(int(entry))
    for pids in found.values():
        while children := {pid for pid, parent in parents.items() if parent in pids} - pids:
            pids |= children
    return found


def stat(pid: int) -> list[bytes]:
    """The fields of /proc/PID/stat from the state on (proc(5)); empty if it is gone."""
    try:
        return _stat(pid)
    except OSError:
        return []


def _stat(pid: int) -> list[bytes]:
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:
            return file.read().rpartition(b")")[2].split()
    except OSError as error:
        if error.errno in _UNREAD:
            raise
        return []


def _number(pid: int, state: bytes) -> str:
    try:
        with open(f"/proc/{pid}/limits") as limits:
            soft = limits.read().partition(LIMIT)[2].split(maxsplit=1)[0]
        if soft.isdigit() and int(soft) >= LEAST:
            return soft
        if state == b"D":
            return ""  # to read its memory is to wait for its disk
        with open(f"/proc/{pid}/environ", "rb") as file:
            environment = file.read()
    except IndexError:
        return ""
    except OSError as error:
        if error.errno in _UNREAD:
            raise
        return ""
    if VARIABLE.encode() not in environment:
        return ""
    return dict(one.partition("=")[::2] for one in environment.decode(errors="replace").split("\0")).get(VARIABLE, "")
