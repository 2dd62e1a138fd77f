"""A group's files on one node as a table of paths and marks, and the differences between two such tables.

A mark is one of the words below, or a keyed digest. Without the cluster's key a digest says nothing of a file, not
even of a short one with a password.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping

MISSING = "missing"
DIRECTORY = "a directory"
PROGRAM = "a program"
NOT_EXECUTABLE = "not executable"
SPECIAL = "no regular file"
UNREADABLE = "not readable"
SHARED = "a link into a shared file system"
"""With a digest of where it leads behind it."""

Listing = Mapping[str, str]


def lies_in(path: str, directories: Collection[str]) -> bool:
    """Also if it is one of them."""
    return any(path == directory or path.startswith(directory.rstrip("/") + "/") for directory in directories)


def differences(one: str, ones: Listing, other: str, others: Listing) -> Iterator[tuple[str, str]]:
    """Of the nodes `one` and `other`: each path that differs, with a sentence."""
    for path in sorted(ones.keys() | others.keys()):
        marks = {one: _mark(ones, path), other: _mark(others, path)}
        found = set(marks.values())
        # The files of a directory speak for it; an empty one is as good as none.
        if len(found) == 1 or "" in found or found == {MISSING, DIRECTORY}:
            continue
        if MISSING in found:
            lacks, has = sorted(marks, key=lambda node: marks[node] != MISSING)
            yield path, f"{path} is missing on {lacks}, but {has} has it"
        elif (kinds := [_kind(mark) for mark in marks.values()])[0] == kinds[1]:
            yield path, f"{path} differs between {one} and {other}"
        else:
            yield path, f"{path} is {kinds[0]} on {one}, but {kinds[1]} on {other}"


def _mark(listing: Listing, path: str) -> str:
    """ "" if that node has not looked for it."""
    if path in listing:
        return listing[path]
    while path not in listing and path != (above := os.path.dirname(path)):
        path = above
    return MISSING if listing.get(path) in (MISSING, DIRECTORY) else ""


def _kind(mark: str) -> str:
    return next(
        (word for word in (DIRECTORY, PROGRAM, NOT_EXECUTABLE, SPECIAL, UNREADABLE, SHARED) if word in mark), "a file"
    )
