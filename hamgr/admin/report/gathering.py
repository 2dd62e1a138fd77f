"""Gathers the report of this machine: from hamgrd if it answers, and from the disk."""

from __future__ import annotations

import json
import os
import platform
import sqlite3
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from importlib import metadata
from pathlib import Path

import grpc
from google.protobuf.json_format import MessageToDict
from google.protobuf.message import Message

from hamgr import __version__
from hamgr.admin.audit.search import from_disk
from hamgr.admin.events import KEPT
from hamgr.admin.redaction import Redaction
from hamgr.admin.report.configuration import Configuration
from hamgr.admin.report.job import MOST_BYTES, Job
from hamgr.admin.report.logs import add_logs
from hamgr.links.convert import past_fence_out
from hamgr.machine.terminal import printable
from hamgr.state.store import read_history
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1 import admin_pb2_grpc

BRIEF = 30
"""Events and log lines in a report that must pass a slow link."""

AUDITED = 500
PATIENCE = 10.0

_LIBRARIES = ("grpcio", "protobuf", "cryptography", "pyroute2", "python-ipmi", "pyserial")
_SLOW = "only a serial line or a disk led to this node"


def gather(job: Job) -> pb.NodeReport:
    report, redaction = pb.NodeReport(node=job.node), Redaction()
    Configuration(report, redaction).add(job)
    add_logs(report, job, min(job.lines, BRIEF) if job.brief else job.lines)
    report.files["versions.txt"] = "".join(f"{line}\n" for line in _versions(job))
    answers = _ask_daemon(report, job)
    if job.brief:
        report.left_out[f"audit.json, fences.json, and all but {BRIEF} events and log lines"] = _SLOW
    else:
        _read_disk(report, Path(job.state_dir), answers)
    for name, text in list(report.files.items()):
        is_scrubbed = name.endswith(".toml")  # value by value, which keeps it valid
        report.files[name] = printable(text if is_scrubbed else redaction.scrub(text))
    for name, message in answers.items():
        plain = MessageToDict(message, always_print_fields_with_no_presence=True, preserving_proto_field_name=True)
        report.files[name] = json.dumps(redaction.scrub_values(plain), indent=1) + "\n"
    while report.ByteSize() > MOST_BYTES:
        largest = max(report.files, key=lambda name: len(report.files[name]))
        del report.files[largest]
        report.left_out[largest] = f"the report of a node may have {MOST_BYTES >> 20} MB"
    return report


def _ask_daemon(report: pb.NodeReport, job: Job) -> dict[str, Message]:
    answers: dict[str, Message] = {}
    with grpc.insecure_channel(f"unix:{job.admin_socket}") as channel:
        stub = admin_pb2_grpc.AdminStub(channel)
        try:
            answers["status.json"] = stub.GetStatus(pb.StatusRequest(), timeout=PATIENCE)
            answers["links.json"] = stub.GetLinks(pb.LinksRequest(), timeout=PATIENCE)
            events = stub.Watch(pb.WatchRequest(past=BRIEF if job.brief else KEPT), timeout=PATIENCE)
            report.files["events.txt"] = "".join(map(_event_line, events))
            if not job.brief:
                answers["fences.json"] = stub.GetFenceHistory(pb.FenceHistoryRequest(), timeout=PATIENCE)
                answers["audit.json"] = stub.GetAudit(pb.AuditRequest(last=AUDITED), timeout=PATIENCE)
        except grpc.RpcError:
            for name in {"status.json", "links.json", "events.txt"} - {*answers, *report.files}:
                report.left_out[name] = "hamgrd does not answer"
    return answers


def _read_disk(report: pb.NodeReport, state_dir: Path, answers: dict[str, Message]) -> None:
    readers: dict[str, Callable[[], Message]] = {
        "fences.json": lambda: pb.FenceHistory(fences=map(past_fence_out, read_history(state_dir))),
        "audit.json": lambda: from_disk(state_dir, pb.AuditRequest(last=AUDITED)),
    }
    for name in readers.keys() - answers.keys():
        try:
            answers[name] = readers[name]()
        except (OSError, ValueError, sqlite3.Error) as error:
            report.left_out[name] = f"{state_dir} can't be read: {error}"


def _event_line(event: pb.Event) -> str:
    facts = "".join(f" [{key}: {value}]" for key, value in sorted(event.facts.items()))
    return f"{_local(event.time)} {event.kind}: {event.text}{facts}\n"


def _local(at: float) -> str:
    return datetime.fromtimestamp(at, UTC).astimezone().isoformat(" ", "milliseconds")


def _versions(job: Job) -> Iterator[str]:
    yield f"hamgr, installed: {__version__}"
    yield f"hamgrd, running: {job.version or 'not known'}"
    yield f"Python: {platform.python_version()}"
    for library in _LIBRARIES:
        with suppress(metadata.PackageNotFoundError):
            yield f"{library}: {metadata.version(library)}"
    with suppress(OSError):
        yield f"system: {platform.freedesktop_os_release()['PRETTY_NAME']}"
    yield f"kernel: {platform.release()} {platform.machine()}"
    yield f"clock: {_local(time.time())}"
    yield f"booted: {_local(time.time() - time.clock_gettime(time.CLOCK_BOOTTIME))}"
    yield f"load: {os.getloadavg()[0]:.2f} on {os.cpu_count()} processors"
    with suppress(OSError):
        disk = os.statvfs(job.state_dir)
        yield f"free in {job.state_dir}: {disk.f_bfree * disk.f_frsize >> 20} MB"
