"""Packs the nodes' reports into one archive, with a list of what is in it and what is not."""

from __future__ import annotations

import io
import re
import tarfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from google.protobuf.json_format import Parse, ParseError

from hamgr import __version__
from hamgr.cli import audit, links
from hamgr.client import words
from hamgr.client.values import status_from_proto
from hamgr.machine.terminal import printable
from hamgr.machine.words import utc_minute
from hamgr.v1 import admin_pb2 as pb

CONTENTS = "CONTENTS.txt"

ABOUT = {
    "audit.json": "the end of the audit record",
    "audit.txt": "the same, as `hamgr audit` prints it",
    "check.txt": "the configuration's mistakes and warnings",
    "events.txt": "the events since hamgrd started",
    "fences.json": "the fence history",
    "ha.cf": "the configuration",
    "haresources": "the configuration",
    "hamgr.toml": "the configuration",
    "hamgr.edited.toml": "the file on disk, which differs from what hamgrd runs",
    "hamgrd.log": "the end of the log file",
    "journal.log": "the end of the journal of hamgrd.service",
    "links.json": "the statistics of the links",
    "links.txt": "the same, as `hamgr links` prints it",
    "status.json": "the cluster as this node sees it",
    "status.txt": "the same, as `hamgr status` prints it",
    "versions.txt": "versions, clock, load and free disk space",
}

_NEVER = (
    "keys, certificates and the state database: they hold secrets, or lead to them",
    "comments in the configuration, and each value shown as ***: they may hold secrets",
    "the recording of each node's decisions: `hamgr replay --save FILE` on that node writes it",
    "the arbiter's files and log: it is not a node",
    "the logs of the kernel and of your services: hamgr does not know their secrets",
)

_FOR_PEOPLE: dict[str, tuple[type[Any], Callable[[Any], str]]] = {
    "status": (pb.ClusterStatus, lambda status: words.render(status_from_proto(status))),
    "links": (pb.LinksReport, links.render),
    "audit": (pb.AuditRecord, lambda record: "\n".join(audit.lines(record.entries))),
}


def archive(folder: str, reports: Sequence[pb.NodeReport]) -> bytes:
    """A .tar.gz. Its files are private also after somebody has unpacked it."""
    files = {f"{_safe(one.node)}/{_safe(name)}": text for one in reports for name, text in _files(one)}
    contents = printable("\n".join(_contents(files, reports))) + "\n"
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tar:
        for name, text in {CONTENTS: contents, **files}.items():
            data, member = text.encode(), tarfile.TarInfo(f"{folder}/{name}")
            member.size, member.mode, member.mtime = len(data), 0o600, int(time.time())
            tar.addfile(member, io.BytesIO(data))
    return packed.getvalue()


def _files(report: pb.NodeReport) -> list[tuple[str, str]]:
    files = dict(report.files)
    for name, (kind, render) in _FOR_PEOPLE.items():
        with suppress(KeyError, ParseError, ValueError):  # it is missing, or a secret was hidden in a word like a state
            message = Parse(files[f"{name}.json"], kind(), ignore_unknown_fields=True)
            files[f"{name}.txt"] = printable(render(message)).rstrip() + "\n"
    return sorted(files.items())


def _safe(name: str) -> str:
    """A node must not choose where its files are unpacked."""
    return re.sub(r"^\.|[^\w.-]", "_", name)


def _contents(files: dict[str, str], reports: Sequence[pb.NodeReport]) -> Iterator[str]:
    yield f"Report of hamgr {__version__}, {utc_minute(time.time())}"
    yield "\nIncluded"
    width = max(map(len, files), default=0)
    for name, text in files.items():
        yield f"  {name:{width}}  {len(text.splitlines()):5} lines  {ABOUT.get(name.partition('/')[2], '')}"
    yield "\nLeft out"
    for report in reports:
        left_out = {"everything": report.problem} if report.problem else report.left_out
        yield from (f"  {report.node}: {what}: {why}" for what, why in sorted(left_out.items()))
    yield from (f"  {text}" for text in _NEVER)
