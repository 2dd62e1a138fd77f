"""`hamgr report`: gathers what a helper needs to know of all nodes."""

from __future__ import annotations

import argparse
import json
import os
import socket
import sys
import time
from contextlib import suppress
from pathlib import Path

from hamgr.cli import report_file
from hamgr.cli.invocation import DONE, FAILED, WrongUsage, client_for, load
from hamgr.cli.target import is_client_only
from hamgr.client import Client, ClientError
from hamgr.config.default_paths import DEFAULT_ADMIN_SOCKET
from hamgr.machine.files import create_file
from hamgr.v1 import admin_pb2 as pb

PATIENCE = 420.0
"""Seconds: longer than hamgrd waits for the other nodes."""


def report(args: argparse.Namespace) -> int:
    name = f"hamgr-report-{time.strftime('%Y%m%d-%H%M%S')}"
    path = args.file / f"{name}.tar.gz" if args.file.is_dir() else args.file
    check_new(path)
    if sys.stderr.isatty():
        print("asking the nodes ...", file=sys.stderr)
    reports = _from_elsewhere(args) if args.remote or is_client_only() else _on_a_node(args)
    reports.sort(key=lambda one: one.node)
    included = [one.node for one in reports if not one.problem]
    missing = {one.node: one.problem for one in reports if one.problem}
    for node, problem in missing.items():
        print(f"hamgr report: {node} is missing: {problem}. Run `hamgr report` there too", file=sys.stderr)
    if not included:
        return FAILED
    write_new(path, report_file.archive(name, reports))
    if args.json:
        print(json.dumps({"file": str(path), "nodes": included, "missing": missing}))
    else:
        print(f"wrote {path} ({-(-path.stat().st_size // 1000)} kB) with the reports of {', '.join(included)}")
        print(f"It holds names and addresses. Read it before you pass it on; {report_file.CONTENTS} lists its files.")
    return DONE


def check_new(path: Path) -> None:
    """Before the long work, whose result `write_new` takes."""
    if os.path.lexists(path):
        raise WrongUsage(f"{path} exists; name another file")
    if not os.access(path.parent, os.W_OK):
        raise WrongUsage(f"{path.parent} is missing, or you can't write there; name another file")


def write_new(path: Path, content: bytes) -> None:
    try:
        create_file(path, content)
    except OSError as error:
        if not isinstance(error, FileExistsError):
            path.unlink(missing_ok=True)
        raise OSError(error.errno, error.strerror, str(path)) from None


def _ask(client: Client, lines: int, *nodes: str) -> list[pb.NodeReport]:
    return client.read_stream("GetReport", pb.ReportRequest(nodes=nodes, lines=lines), PATIENCE)


def _from_elsewhere(args: argparse.Namespace) -> list[pb.NodeReport]:
    """In a cluster that is split, this machine may still reach the other side."""
    with client_for(args) as client:
        reports = _ask(client, args.lines)
        for one in reports:
            if one.problem and args.remote and not args.via:
                with suppress(ClientError):
                    one.CopyFrom(_ask(client.pinned(one.node), args.lines, one.node)[0])
    return reports


def _on_a_node(args: argparse.Namespace) -> list[pb.NodeReport]:
    """If hamgrd gives no report of this node, this process gathers it."""
    from hamgr.cli import node_places

    config = node_places.configuration(args)
    by_environment = None if args.config else os.environ.get("HAMGR_SOCKET")
    path = args.socket or by_environment or node_places.setting(config, "admin_socket") or str(DEFAULT_ADMIN_SOCKET)
    node, reports = "", []
    try:
        with Client(socket=path) as client:
            node = client.status().node  # a frozen hamgrd shows here, in seconds
            reports = _ask(client, args.lines)
        why = next(one.problem for one in reports if one.node == node)
    except ClientError as error:
        if not os.access(config, os.R_OK):
            raise
        why = str(error)
    if not why:
        return reports
    print(f"hamgr report: warning: {why}", file=sys.stderr)
    own, *others = _without_hamgrd(config, node, path, args.lines)
    return [own, *([one for one in reports if one.node != node] or others)]


def _without_hamgrd(config: Path, node: str, admin_socket: str, lines: int) -> list[pb.NodeReport]:
    """This node's report, and an empty one for each other node."""
    from hamgr.admin.report.gathering import gather
    from hamgr.admin.report.job import LINES, Job
    from hamgr.cli import node_places
    from hamgr.config.problems import ConfigError

    try:
        loaded = load(config, node)
        node, names, log_file = loaded.node, loaded.config.spec.names, str(loaded.config.log_file or "")
    except ConfigError:
        node, names, log_file = node or socket.gethostname(), (), node_places.setting(config, "log_file")
    own = gather(Job(node, str(config), str(node_places.state_dir(config)), admin_socket, log_file, lines or LINES))
    if not names:
        own.left_out["the other nodes"] = "run `hamgr report` on one of them too"
    problem = f"hamgrd on {node} could not ask it"
    return [own, *(pb.NodeReport(node=name, problem=problem) for name in names if name != node)]
