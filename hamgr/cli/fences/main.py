"""`fence-test`: the command line, and which devices are tried from where."""

from __future__ import annotations

import argparse
import asyncio
import json
import sys
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

from hamgr import __version__
from hamgr.cli import target
from hamgr.cli.invocation import DONE, FAILED, USAGE, WrongUsage, client_for, config_path, explained, load
from hamgr.client import Client, NotRunning
from hamgr.machine import arguments, terminal
from hamgr.machine.entry_point import run_command
from hamgr.v1 import admin_pb2 as pb

if TYPE_CHECKING:
    from hamgr.config.model import Config
    from hamgr.core.status import Status
    from hamgr.fencing.trial import Hearing, Trial

AT_ONCE = 4
"""Devices that are tried at the same time, so that a time tells of the device and not of this machine."""


def main(argv: list[str] | None = None) -> int:
    return run_command("fence-test", lambda: _main(sys.argv[1:] if argv is None else argv))


def _main(words: list[str]) -> int:
    args = _parser().parse_args(words)
    if wrong := arguments.fault(words) or arguments.fault_of_names(args) or target.settle(args):
        print(f"fence-test: {wrong}", file=sys.stderr)
        return USAGE
    try:
        return _run_remotely(args) if args.remote else _run(args)
    except Exception as error:
        return explained("fence-test", error)


def _parser() -> argparse.ArgumentParser:
    parser = arguments.Parser(
        prog="fence-test",
        description=(
            "Test every fence device in the configuration. Nothing is switched unless you pass --identify or --live."
            " Exit codes: 0 passed, 1 failed, 2 wrong usage or configuration."
        ),
    )
    parser.add_argument("--version", action="version", version=f"fence-test {__version__}")
    parser.add_argument(
        "--config", type=Path, metavar="FILE", help="the configuration (default: /etc/hamgr/hamgr.toml)"
    )
    parser.add_argument(
        "--ha-dir", type=Path, dest="config", metavar="DIR", help="read Heartbeat's files in DIR instead"
    )
    parser.add_argument("--socket", metavar="PATH", help="hamgrd's admin socket (default: from the configuration)")
    parser.add_argument("--node", default="", help="this node's name (default: the host name)")
    parser.add_argument("--json", action="store_true", help="print JSON")
    parser.add_argument("--junit", type=Path, metavar="FILE", help="also write the result as JUnit XML")
    parser.add_argument("--here", action="store_true", help="test only from this node")
    parser.add_argument(
        "--identify", metavar="NODE", help="find swapped cables: you shut NODE down, and its devices must read off"
    )
    parser.add_argument("--live", metavar="NODE", help="CUT THE POWER OF NODE, and watch the cluster recover")
    parser.add_argument("--yes", action="store_true", help="with --identify or --live: don't ask for the node's name")
    parser.add_argument(
        "--timeout",
        type=arguments.seconds,
        default=120.0,
        metavar="S",
        help="with --identify or --live: seconds to wait (default: 120)",
    )
    target.add_options(parser)
    return parser


def _run_remotely(args: argparse.Namespace) -> int:
    if args.identify or args.here or args.node:
        raise WrongUsage("--identify, --here and --node work only on a node, without --cluster or HAMGR_CLUSTER")
    with client_for(args) as cluster:
        client = cluster.apart_from(args.live or "")
        status = client.status()
        if not args.live:
            return _try_remotely(args, client, status)
    from hamgr.cli.config import running
    from hamgr.cli.fences.live import live
    from hamgr.config.toml import parse

    found = running(args)
    return live(args, parse(found.text, Path(found.path)), "", lambda: Client(args.remote, node=status.node))


def _try_remotely(args: argparse.Namespace, client: Client, status: Status) -> int:
    """An operator may not read the configuration, so the replies must tell which devices exist."""
    trials, missed = _from_everywhere(client)
    if not trials and not missed:
        raise WrongUsage(f"{status.cluster} has no [fence.NAME]: nothing can be fenced")
    trials.sort(key=lambda one: (one.device, one.tester))
    bare = [node.name for node in status.nodes if all(trial.victim != node.name for trial in trials)]
    notes = [*_not_tried(missed), *(f"no fence device of {name} was tried: does it have one?" for name in bare)]
    return _report(args, status.cluster, status.node, trials, notes, sorted({one.tester for one in missed}))


def _run(args: argparse.Namespace) -> int:
    from hamgr.config.problems import ConfigError
    from hamgr.config.toml import known_node

    loaded = load(config_path(args), args.node)
    config, node = loaded.config, loaded.node
    if (unknown := known_node(config, node)) is not None:
        raise ConfigError((unknown,))
    if not config.fence_devices:
        print(f"fence-test: {config.path} has no [fence.NAME]: nothing can be fenced", file=sys.stderr)
        return USAGE
    socket = Path(args.socket) if args.socket else config.admin_socket
    if args.live and args.identify:
        print("fence-test: found --live and --identify, allowed one of them", file=sys.stderr)
        return USAGE
    if args.identify:
        from hamgr.cli.fences.identify import identify

        return identify(args, config, node, socket)
    if args.live:
        from hamgr.cli.fences.live import live

        return live(args, config, node, lambda: Client(socket=socket))
    return _try_all(args, config, node, socket)


def _try_all(args: argparse.Namespace, config: Config, node: str, socket: Path) -> int:
    status = _status(socket)
    if status is None:
        why = (
            "hamgrd does not run here, so the test can't tell which other machines are on; their plugs were not checked"
        )
    elif args.here:
        why = "from this node alone, as you asked"
    elif _own_digest(status) != config.digest:
        why = f"hamgrd does not use {config.path}, so the test ran only from this node"
    else:
        with Client(socket=socket) as client:
            trials, missed = _from_everywhere(client)
        order = [device.name for device in config.fence_devices]
        trials.sort(key=lambda one: (order.index(one.device), config.spec.names.index(one.tester)))
        return _told(args, config, node, trials, _not_tried(missed))
    trials = asyncio.run(from_here(config, node, _hearing(config, status)))
    return _told(args, config, node, trials, [why])


def _own_digest(status: Status) -> str:
    return next((node.config for node in status.nodes if node.name == status.node), "")


def _from_everywhere(client: Client) -> tuple[list[Trial], list[pb.FenceTrial]]:
    """By the hamgrds of all nodes: the trials, and what could not be tried."""
    from hamgr.fencing.trial import Trial

    replies = client.read_stream("TestFences", pb.TestFencesRequest(), None)
    trials = [Trial.from_dict(json.loads(one.json)) for one in replies if not one.problem]
    return trials, [one for one in replies if one.problem]


def _not_tried(missed: Sequence[pb.FenceTrial]) -> list[str]:
    return sorted(f"{one.device} was not tried from {one.tester}: {one.problem}" for one in missed)


def _status(socket: Path) -> Status | None:
    """What hamgrd says; None when there is none."""
    try:
        with Client(socket=socket) as client:
            return client.status()
    except NotRunning:
        return None


def _hearing(config: Config, status: Status | None) -> Mapping[str, Hearing]:
    from hamgr.fencing.daemon_trials import hearing
    from hamgr.fencing.trial import Hearing

    return {name: hearing(status, name) if status else Hearing.UNKNOWN for name in config.spec.names}


async def from_here(config: Config, node: str, hearing: Mapping[str, Hearing]) -> list[Trial]:
    from hamgr.fencing.runner import FenceRunner
    from hamgr.fencing.trial import try_device

    runner = FenceRunner(config, node)
    few = asyncio.Semaphore(AT_ONCE)

    async def one(index: int) -> Trial:
        async with few:
            device = config.fence_devices[index]
            return await try_device(runner, config, device, node, hearing[device.node])

    try:
        await runner.start()
        return list(await asyncio.gather(*(one(index) for index in range(len(config.fence_devices)))))
    finally:
        await runner.close()


def _told(args: argparse.Namespace, config: Config, node: str, trials: Sequence[Trial], notes: list[str]) -> int:
    return _report(args, config.spec.name, node, trials, [*notes, *_notes(config, trials)], _untried(config, trials))


def _report(
    args: argparse.Namespace, cluster: str, node: str, trials: Sequence[Trial], notes: list[str], untried: list[str]
) -> int:
    from hamgr.cli.fences.junit import junit_xml
    from hamgr.cli.fences.matrix import render, summary

    if args.junit:
        try:
            args.junit.write_text(junit_xml(trials, datetime.now(UTC)))
        except OSError as error:
            print(f"fence-test: {args.junit}: {error.strerror}", file=sys.stderr)
            return USAGE
    good = not any(trial.failed for trial in trials)
    if args.json:
        shown = {"cluster": cluster, "node": node, "good": good, "untried": untried, "notes": notes}
        print(json.dumps(shown | {"trials": [trial.as_dict() for trial in trials]}))
    else:
        with terminal.own_escape_codes():
            sys.stdout.write(render(trials, terminal.has_colours(sys.stdout)))
        sys.stdout.write("\n" + "".join(f"{note}\n" for note in notes))
        print(f"{cluster}: {summary(trials, untried)}")
    return DONE if good else FAILED


def _untried(config: Config, trials: Sequence[Trial]) -> list[str]:
    """The nodes that would use some device and did not try it."""
    tried = {(trial.device, trial.tester) for trial in trials}
    return [
        name
        for name in config.spec.names
        if any((one.name, name) not in tried for one in config.fence_devices if one.node != name)
    ]


def _notes(config: Config, trials: Sequence[Trial]) -> list[str]:
    bare = [one.name for one in config.spec.nodes if one.fence_levels == 0]
    notes = [f"{name} has no fence device: it can't be fenced" for name in bare]
    if untried := _untried(config, trials):
        notes.append(f"run fence-test there too: {', '.join(untried)}")
    return notes


if __name__ == "__main__":
    sys.exit(main())
