"""What is mounted where: read from the kernel's lists, so that no file system is touched, hung ones least of all."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path

_ESCAPE = re.compile(r"\\([0-7]{3})")

_LAYER = re.compile(r"(lowerdir\+?|upperdir|workdir)=")

MOST_LINKS = 40
"""Symbolic links that the kernel follows in one path (path_resolution(7))."""


@dataclass(frozen=True, slots=True)
class Mount:
    """One line of mountinfo (proc(5)). device: major and minor; root: which part of the file system is mounted."""

    id: int
    device: tuple[int, int]
    root: str
    directory: str
    options: tuple[str, ...]
    fstype: str
    source: str
    super_options: tuple[str, ...]

    @property
    def read_only(self) -> bool:
        """By mount(8), or by the kernel after an error on the device."""
        return "ro" in self.options or "ro" in self.super_options


def parse(text: str) -> list[Mount]:
    """In the order of mounting: of two on one directory, the later one is what is seen there.

    The kernel escapes blank, tab, newline and backslash. All else that Python takes for a blank or for the end of a
    line, as a form feed, may stand in a name.
    """
    found = []
    for line in filter(None, text.split("\n")):
        first, _, second = line.partition(" - ")
        fields, rest = first.split(" "), second.split(" ")
        major, _, minor = fields[2].partition(":")
        found.append(
            Mount(
                id=int(fields[0]),
                device=(int(major), int(minor)),
                root=_plain(fields[3]),
                directory=_plain(fields[4]),
                options=tuple(fields[5].split(",")),
                fstype=rest[0],
                source=_plain(rest[1]),
                super_options=tuple(rest[2].split(",")) if len(rest) > 2 else (),
            )
        )
    return found


def mounted(process: int | str = "self") -> list[Mount]:
    """In the mount namespace of a process. Raises OSError if it has gone."""
    # Not as text, which would make a new line of a carriage return.
    return parse(Path(f"/proc/{process}/mountinfo").read_bytes().decode(errors="surrogateescape"))


def top(mounts: Sequence[Mount], directory: str) -> Mount | None:
    """What is seen at a directory; None if nothing is mounted on it."""
    return next((mount for mount in reversed(mounts) if mount.directory == directory), None)


def below(mounts: Sequence[Mount], directory: str) -> list[Mount]:
    """What is mounted on directories of it, the deepest first."""
    inner = [mount for mount in mounts if mount.directory.startswith(directory.rstrip("/") + "/")]
    return sorted(inner, key=lambda mount: mount.directory.count("/"), reverse=True)


def layered_on(mounts: Sequence[Mount], directory: str) -> list[Mount]:
    """Overlays with a layer in a directory, the last one first. They use its file system also after its unmount."""
    inside = directory.rstrip("/") + "/"
    found = []
    for mount in reversed(mounts):
        layers = [option.partition("=")[2] for option in mount.super_options if _LAYER.match(option)]
        if mount.fstype == "overlay" and any(
            f"{path}/".startswith(inside) for one in layers for path in one.split(":")
        ):
            found.append(mount)
    return found


def inner_first(mounts: Sequence[Mount], mount: Mount) -> list[Mount]:
    """It, and before it all that must be unmounted for that."""
    later = mounts[mounts.index(mount) + 1 :]
    inner = [*layered_on(later, mount.directory), *below(later, mount.directory)]
    return list(dict.fromkeys([*(one for other in inner for one in inner_first(later, other)), mount]))


def without_links(directory: str, mounted_on: Collection[str]) -> str:
    """The path by which the kernel lists what is mounted there. Reads the disk, so it is for a thread.

    mounted_on: directories that have something mounted on them. These are no links, and are not touched: one of them
    may hang.
    """
    left = directory.split("/")[::-1]
    path, links = "", 0
    while left:
        part = left.pop()
        if part in ("", "."):
            continue
        if part == "..":
            path = path.rpartition("/")[0]
            continue
        path += f"/{part}"
        if path in mounted_on or links >= MOST_LINKS:
            continue
        try:
            target = os.readlink(path)
        except OSError:  # no link, or not there yet
            continue
        links += 1
        path = "" if target.startswith("/") else path.rpartition("/")[0]
        left += target.split("/")[::-1]
    return path or "/"


def _plain(text: str) -> str:
    """Blanks and the like are written in octal."""
    return _ESCAPE.sub(lambda match: chr(int(match[1], 8)), text)
