"""Reads the files of this node's groups for the proof `reserve`, in a process of its own: a mount may hang.

`python -m hamgr.drill.survey` reads a job from its standard input and prints the findings, both as JSON
(`hamgr.drill.surveyor`).
"""

from __future__ import annotations

import fnmatch
import hmac
import itertools
import json
import os
import re
import stat
import subprocess
import sys
import threading
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from hamgr.config.model import ResourceConfig
from hamgr.drill.listing import DIRECTORY, MISSING, NOT_EXECUTABLE, PROGRAM, SHARED, SPECIAL, UNREADABLE, lies_in
from hamgr.drill.named_files import Named, drbd_resources, named_by, shared_directories
from hamgr.machine.terminal import printable
from hamgr.resources.program_options import ENVIRONMENT

MOST_FILES = 2000
"""Of one group, with its directories."""

MOST_FILES_OF_ALL = 20_000

MOST_BYTES = 64 << 20
"""That are read for one group."""

MOST_LINKS = 40
"""In one path, as in path_resolution(7)."""

DIGITS = 16
DRBD_PATIENCE = 10.0

LEFTOVERS = ("*~", "*.swp", "*.bak", "*.dpkg-*", "*.ucf-*", "*.rpmnew", "*.rpmsave", "*/.git", "*/__pycache__")
"""Of editors and package managers. They are left out of directories."""


class TooMuch(Exception):
    """The text says of what."""


class Survey:
    """shared: the directories on which groups mount something. at: the path that is being read."""

    def __init__(self, key: bytes, shared: Collection[str]) -> None:
        self._key = key
        self._shared = set(shared)
        self._files_left = MOST_FILES_OF_ALL
        self._bytes_left = 0
        self.at = ""

    def group(
        self, resources: Sequence[ResourceConfig], files: Sequence[str], exclude: Sequence[str], fresh: Collection[str]
    ) -> dict[str, Any]:
        """files: the listing. too_much: why there is none. ages: in seconds, None for a file that is not there."""
        found: dict[str, Any] = {"files": {}, "too_much": ""}
        named = [*map(Named, files)]
        for resource in resources:
            self.at = f"the files of resource {resource.name}"
            named += named_by(resource)
        try:
            found["files"] = self.listing(named, exclude)
        except TooMuch as error:
            found["too_much"] = str(error)
        found["ages"] = {path: _age(path) for path in fresh if not lies_in(self._resolved(path), self._shared)}
        found["drbd"] = {name: _drbd_disks(name) for name in drbd_resources(resources)}
        return found

    def listing(self, named: Sequence[Named], exclude: Sequence[str]) -> dict[str, str]:
        """Raises TooMuch."""
        self._bytes_left = MOST_BYTES
        listing: dict[str, str] = {}
        programs = {os.path.normpath(one.path) for one in named if one.program}
        for root in dict.fromkeys(os.path.normpath(one.path) for one in named):
            for path, mark in self._walk(root, programs, exclude, ()):
                listing[printable(path)] = mark
                if len(listing) > MOST_FILES:
                    raise TooMuch(f"there are more than {MOST_FILES} files to compare; the limit was reached in {root}")
                if len(listing) > self._files_left:
                    raise TooMuch(f"all groups together have more than {MOST_FILES_OF_ALL} files to compare")
        self._files_left -= len(listing)
        return listing

    def _walk(
        self, path: str, programs: Collection[str], exclude: Sequence[str], above: tuple[str, ...]
    ) -> Iterator[tuple[str, str]]:
        """above: where the directories really are that lead here. A link may lead back to one of them."""
        if lies_in(path, self._shared) or _matches(path, exclude):
            return
        real, names = self._resolved(path), []
        try:
            mark = self._mark(real, path in programs)
            if mark == DIRECTORY and real not in above:
                with os.scandir(real) as entries:
                    names = sorted(entry.name for entry in itertools.islice(entries, MOST_FILES + 1))
        except (FileNotFoundError, NotADirectoryError):
            mark = MISSING
        except OSError:
            mark = UNREADABLE
        if len(names) > MOST_FILES:
            raise TooMuch(f"{path} has more than {MOST_FILES} files")
        yield path, mark
        for name in names:
            if not _matches(below := os.path.join(path, name), LEFTOVERS):
                yield from self._walk(below, programs, exclude, (*above, real))

    def _mark(self, real: str, program: bool) -> str:
        """Raises OSError and TooMuch."""
        digest = hmac.new(self._key, digestmod="sha256")
        if lies_in(real, self._shared):
            digest.update(os.fsencode(real))
            return f"{SHARED} {digest.hexdigest()[:DIGITS]}"
        mode = os.stat(real).st_mode
        if not stat.S_ISREG(mode):
            return DIRECTORY if stat.S_ISDIR(mode) else SPECIAL
        with open(os.open(real, os.O_RDONLY | os.O_NONBLOCK | os.O_NOCTTY), "rb") as file:
            if program and file.peek(4).startswith(b"\x7fELF"):
                return PROGRAM if mode & 0o111 else NOT_EXECUTABLE
            while chunk := file.read(1 << 16):
                self._bytes_left -= len(chunk)
                if self._bytes_left < 0:
                    raise TooMuch(
                        f"there are more than {MOST_BYTES >> 20} MiB to compare; the limit was reached in {real}"
                    )
                digest.update(chunk)
        return digest.hexdigest()[:DIGITS] + (f" {NOT_EXECUTABLE}" if program and not mode & 0o111 else "")

    def _resolved(self, path: str) -> str:
        """Follows links until a shared directory is reached. What lies beyond is not the same to see for all nodes."""
        self.at = path
        done, rest, links = "/", path.split("/"), 0
        while rest and done not in self._shared and links <= MOST_LINKS:
            here = os.path.normpath(os.path.join(done, rest.pop(0)))
            if here not in self._shared and os.path.islink(here):
                target, links = os.readlink(here), links + 1
                done, rest = "/" if target.startswith("/") else done, [*target.split("/"), *rest]
            else:
                done = here
        return os.path.normpath(os.path.join(done, *rest))


def _matches(path: str, patterns: Sequence[str]) -> bool:
    return lies_in(path, patterns) or any(fnmatch.fnmatchcase(path, pattern) for pattern in patterns)


def _age(path: str) -> float | None:
    try:
        return time.time() - os.stat(path).st_mtime
    except OSError:
        return None


def _drbd_disks(resource: str) -> list[str]:
    """The states of this node's disks and of its peers', as in "UpToDate/DUnknown"; none if DRBD does not tell."""
    try:
        said = subprocess.run(
            ["drbdadm", "dstate", resource], capture_output=True, text=True, timeout=DRBD_PATIENCE, env=ENVIRONMENT
        )
    except (OSError, subprocess.TimeoutExpired):
        return []
    return re.findall(r"(?m)^\w+(?:/\w+)*$", said.stdout)


def carry_out(job: Mapping[str, Any]) -> dict[str, Any]:
    """groups: the findings of those that were done in time. hangs: what was being read then."""
    resources = {name: [ResourceConfig(*one) for one in found] for name, found in job["resources"].items()}
    shared = {*shared_directories(itertools.chain(*resources.values()))}
    groups: dict[str, Any] = {}
    survey = Survey(bytes.fromhex(job["key"]), shared)

    def work() -> None:
        for name, wanted in job["groups"].items():
            groups[name] = survey.group(resources[name], wanted["files"], wanted["exclude"], wanted["fresh"])

    reader = threading.Thread(target=work, daemon=True)
    reader.start()
    reader.join(job["patience"])
    return {"groups": dict(groups), "hangs": printable(survey.at) if reader.is_alive() else ""}


def main() -> None:
    print(json.dumps(carry_out(json.load(sys.stdin))), flush=True)
    os._exit(0)  # the thread may hang with a lock that the interpreter's end would wait for


if __name__ == "__main__":
    main()
