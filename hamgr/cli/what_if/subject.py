"""The cluster that a command is about: its configuration, its times and its present state."""

from __future__ import annotations

import argparse
import contextlib
import os
from collections.abc import Collection
from dataclasses import dataclass, replace
from pathlib import Path

from hamgr.cli.invocation import WrongUsage
from hamgr.cli.what_if import files
from hamgr.client import Client, ClientError
from hamgr.client.errors import NotRunning
from hamgr.client.values import event_from_proto
from hamgr.config import durations
from hamgr.config.default_paths import DEFAULT_ADMIN_SOCKET, DEFAULT_CONFIG
from hamgr.config.model import DEFAULT_HA_DIR, Config
from hamgr.config.table import did_you_mean, either
from hamgr.core.status import Status, runs_another
from hamgr.faults.outcome import Times
from hamgr.v1 import admin_pb2 as pb
from hamgr.what_if import measuring
from hamgr.what_if.blind_spots import blind_spots
from hamgr.what_if.present import ALL_WELL, Present, present_of
from hamgr.what_if.times import overlaid

EVENTS = 2000
"""So many of the newest starts, stops and fencings are asked for."""

EXPLAINED = 20
"""Groups about which the coordinator is asked, if another node answers."""


@dataclass(frozen=True, slots=True)
class Subject:
    """measured: in the running cluster. given: by options. running: `present` is that of a running cluster.
    notes: sentences on why it is not, and on what was guessed."""

    file: files.File
    present: Present = ALL_WELL
    measured: Times = Times()
    given: Times = Times()
    running: bool = False
    notes: tuple[str, ...] = ()

    @property
    def config(self) -> Config:
        return self.file.config

    @property
    def times(self) -> Times:
        """What is known. `hamgr.what_if.times.completed` assumes the rest."""
        return overlaid(self.measured, self.given)


def subject_of(args: argparse.Namespace) -> Subject:
    """By the global options and those of `add_subject_arguments`. Raises ConfigError, ClientError or WrongUsage."""
    path: Path | None = args.file or args.config
    if args.offline:
        if args.remote and path is None:
            raise WrongUsage("--offline needs a file: name it with --file")
        found = Subject(files.from_path(path or _usual_path()))
    else:
        found = _asked(args, files.from_path(path) if path is not None else None)
    found = replace(found, given=_given(args, found.config))
    notes = (*found.notes, *filter(None, [found.file.note]), *blind_spots(found.config, found.times))
    return replace(found, notes=notes)


def _usual_path() -> Path:
    if DEFAULT_CONFIG.exists():
        return DEFAULT_CONFIG
    if (DEFAULT_HA_DIR / "ha.cf").exists():
        return DEFAULT_HA_DIR
    raise WrongUsage(f"there is no {DEFAULT_CONFIG}: name a configuration with --file, or a cluster with --cluster")


def _asked(args: argparse.Namespace, file: files.File | None) -> Subject:
    """A file alone will do, unless the user has named a cluster or a socket."""
    try:
        with _client(args, file) as client:
            status = client.status()
            file = file or _running_file(client, is_here=not args.remote)
            if status.cluster != file.config.spec.name:
                return Subject(file, notes=(f"the running cluster is another one, {status.cluster}",))
            return _with_state(client, status, file)
    except ClientError as error:
        if args.remote or args.socket is not None:
            raise
        notes = () if isinstance(error, NotRunning) else (f"hamgrd can't be asked: {error}",)
        return Subject(file or files.from_path(_usual_path()), notes=notes)


def _client(args: argparse.Namespace, file: files.File | None) -> Client:
    if args.remote:
        return Client(args.remote, node=args.via)
    of_environment = None if args.config is not None else os.environ.get("HAMGR_SOCKET")
    return Client(socket=args.socket or of_environment or (file.config.admin_socket if file else DEFAULT_ADMIN_SOCKET))


def _running_file(client: Client, is_here: bool) -> files.File:
    found: pb.ConfigText = client.read("GetConfig", pb.ConfigRequest())
    if found.text:
        return files.from_text(found.text, Path(found.path))
    if not is_here:
        raise WrongUsage(
            "this cluster runs from Heartbeat's files: copy them here, and name their directory with --file"
        )
    return files.from_path(Path(found.path))


def _with_state(client: Client, status: Status, file: files.File) -> Subject:
    if status.coordinator not in ("", status.node):
        asked = [replace(one, why=_reasons(client, one.name) or one.why) for one in status.groups[:EXPLAINED]]
        status = replace(status, groups=(*asked, *status.groups[EXPLAINED:]))
    runs = next((node.config for node in status.nodes if node.name == status.node), "")
    notes = ("the cluster runs another configuration than this file",) * runs_another(runs, file.config.digest)
    present = present_of(status, file.config)
    return Subject(file, present, measured_in(client, file.config), running=True, notes=notes)


def _reasons(client: Client, group: str) -> tuple[str, ...]:
    with contextlib.suppress(ClientError):
        return client.explain(group).group.why
    return ()


def measured_in(client: Client, config: Config) -> Times:
    """An older hamgrd has only its own newest events."""
    try:
        record: pb.EventRecord = client.read("GetEvents", pb.EventsRequest(kinds=measuring.KINDS, last=EVENTS))
    except ClientError:
        return measuring.measured(config, client.events())
    return measuring.measured(config, map(event_from_proto, record.events))


def _given(args: argparse.Namespace, config: Config) -> Times:
    groups, devices = [one.name for one in config.groups], [one.name for one in config.fence_devices]
    return Times(
        _by_name("--start-time", args.start_time, groups),
        _by_name("--stop-time", args.stop_time, groups),
        _by_name("--fence-time", args.fence_time, devices),
        None if args.boot_time is None else _seconds("--boot-time", args.boot_time),
    )


def _by_name(option: str, given: list[str], names: Collection[str]) -> dict[str, float]:
    """A time with a name goes before one without."""
    found: dict[str, float] = {}
    for word in sorted((word for words in given for word in words.split(",")), key=lambda word: "=" in word):
        name, named, time = (part.strip() for part in word.rpartition("="))
        meant = [one for one in names if one == name or not named]
        meant = meant or [one for one in names if one.casefold() == name.casefold()]
        if named and not meant:
            allowed = either(names) if names else "no name, because the file has none"
            raise WrongUsage(f"{option}: found {name[:80]!r}, allowed {allowed}{did_you_mean(name, names)}")
        found |= dict.fromkeys(meant, _seconds(option, time))
    return found


def _seconds(option: str, word: str) -> float:
    try:
        return durations.parse(word)
    except ValueError as error:
        raise WrongUsage(f"{option}: found {word[:80]!r}, allowed {error}") from None
