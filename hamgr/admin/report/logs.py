"""Puts the end of hamgrd's logs into a report, wherever they go."""

from __future__ import annotations

import os
import subprocess

from hamgr.admin.report.job import Job
from hamgr.v1 import admin_pb2 as pb

LONGEST = 600_000
"""Bytes of one log."""

PATIENCE = 15.0


def add_logs(report: pb.NodeReport, job: Job, lines: int) -> None:
    output = f"/proc/{job.pid}/fd/2"
    file = job.log_file or (output if os.path.isfile(output) else "")
    if file and not os.path.isfile(file):
        report.left_out[file] = "there is no such file"
    elif file:
        try:
            rotated = _end_of(f"{file}.1") if os.path.isfile(f"{file}.1") else b""
            report.files["hamgrd.log"] = _last(rotated + _end_of(file), lines)
        except OSError as error:
            report.left_out[file] = str(error.strerror)
    command = ["journalctl", "--unit=hamgrd", f"--lines={lines}", "--output=short-iso-precise", "--quiet", "--all"]
    try:
        journal = subprocess.run(command, capture_output=True, timeout=PATIENCE, check=False).stdout
    except (OSError, subprocess.TimeoutExpired):
        report.left_out["the journal"] = "journalctl is missing, or does not answer"
        return
    if journal:
        report.files["journal.log"] = _last(journal, lines)
    else:
        report.left_out["the journal"] = "it has nothing about hamgrd.service that this user may read"


def _end_of(path: str) -> bytes:
    with open(path, "rb") as file:
        file.seek(max(0, os.fstat(file.fileno()).st_size - LONGEST - 1))
        return file.read(LONGEST + 1)


def _last(log: bytes, lines: int) -> str:
    """Whole lines only: nobody could recognise half a secret."""
    whole = log[-LONGEST:].partition(b"\n")[2] if len(log) > LONGEST else log
    return b"".join(whole.splitlines(keepends=True)[-lines:]).decode(errors="replace")
