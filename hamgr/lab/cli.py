"""`hamgr lab`: the lab from the command line."""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

from hamgr.config import toml_text
from hamgr.config.problems import ConfigError
from hamgr.config.toml import parse
from hamgr.lab import demo
from hamgr.lab.answers import Answer
from hamgr.lab.files import hamgr_toml
from hamgr.lab.lab import PROBE_INTERVAL, Lab, default_directory, probe_command
from hamgr.lab.links import LINKS
from hamgr.lab.namespaces import LabError
from hamgr.lab.observe import NotAnswering
from hamgr.lab.plan import ARBITERS, CLIENT, NETWORKS, NODE_NAMES, SHARED_DISK, VIP, Fencing, Options
from hamgr.lab.watch import LONGEST_GAP_INTERVALS
from hamgr.machine import terminal
from hamgr.machine.text import read_text
from hamgr.resources.kinds import RESOURCE_KINDS

_TIMES = ("keepalive", "warntime", "deadtime", "initdead", "lease", "settle")


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Give the parser the lab's sub-commands; `run` carries them out."""
    parser.description = "Run a test cluster in network namespaces on this machine, with or without root."
    commands = parser.add_subparsers(dest="lab_command", required=True, metavar="COMMAND")

    def command(name: str, carry_out: Callable[[argparse.Namespace], int], text: str) -> argparse.ArgumentParser:
        one = commands.add_parser(name, help=text, description=text)
        one.add_argument(
            "--dir",
            type=Path,
            default=default_directory(),
            help="the lab's directory (default: hamgr-lab in XDG_RUNTIME_DIR, or /tmp/hamgr-lab-UID)",
        )
        one.set_defaults(carry_out=carry_out)
        return one

    up = command("up", _up, "bring a lab up and leave it running")
    _add_options(up)
    down = command("down", _down, "end every process of the lab and remove its directory")
    down.add_argument("--keep", action="store_true", help="keep the directory, with its logs")
    command("status", _status, "show which machines are on, and which one has the address")
    execute = command("exec", _exec, "run a command on a machine: exec NODE -- CMD ...")
    execute.add_argument("node", metavar="NODE", help="name of the machine")
    execute.add_argument("words", nargs=argparse.REMAINDER, metavar="-- CMD", help="the command and its arguments")
    for name, act, text in (
        ("kill", _kill, "cut a machine's power; its BMC keeps running"),
        ("power-on", _power_on, "boot a machine that is off"),
        ("start", _start, "start a machine's daemon, if it does not run"),
    ):
        command(name, act, text).add_argument("node", metavar="NODE", help="name of the machine")
    cut = command("cut", _cut, "drop a machine's traffic on a network, both ways")
    cut.add_argument("node", metavar="NODE", help="name of the machine")
    cut.add_argument("link", choices=NETWORKS, help="the network to cut")
    separate = command("separate", _separate, "drop all traffic between two machines, and no other")
    separate.add_argument("one", metavar="NODE", help="the first machine")
    separate.add_argument("other", metavar="OTHER", help="the second machine")
    heal = command("heal", _heal, "undo `cut` and `separate`")
    heal.add_argument("node", nargs="?", default="", metavar="NODE", help="only for this machine")
    heal.add_argument(
        "link", nargs="?", default="", choices=("", *NETWORKS), metavar="NETWORK", help="only on this network"
    )
    client = command("client", _client, "show which node answers at the shared address, until you press Ctrl-C")
    client.add_argument("--address", default=VIP, help="the address to ask (default: %(default)s)")
    show = command("demo", _demo, "show a power cut, a failback and a split brain, with their times")
    show.set_defaults(dir=None)


def run(args: argparse.Namespace) -> int:
    """Carry out what `add_arguments` parsed."""
    try:
        code: int = args.carry_out(args)
    except LabError as error:
        print(f"hamgr lab {args.lab_command}: {error}", file=sys.stderr)
        return 1
    return code


def _add_options(parser: argparse.ArgumentParser) -> None:
    defaults = Options()
    text = "number of nodes (default: %(default)s)"
    parser.add_argument(
        "--nodes", type=int, choices=range(2, len(NODE_NAMES) + 1), metavar="N", default=defaults.nodes, help=text
    )
    for name in _TIMES:
        parser.add_argument(
            f"--{name}",
            default=getattr(defaults, name),
            metavar="TIME",
            help=f"the cluster's {name} (default: %(default)s)",
        )
    parser.add_argument(
        "--fencing",
        choices=[kind.value for kind in Fencing],
        default=defaults.fencing.value,
        help="kind of fence devices (default: %(default)s)",
    )
    parser.add_argument(
        "--links",
        default=",".join(defaults.links),
        help=f"heartbeat links, separated by commas: {', '.join(LINKS)} (default: %(default)s)",
    )
    parser.add_argument(
        "--baud", type=int, default=defaults.baud, help="speed of the serial line (default: %(default)s)"
    )
    parser.add_argument("--tls", action="store_true", help="gRPC links use mutual TLS")
    parser.add_argument(
        "--admin", action="store_true", help="open the admin port, and create a certificate for each role"
    )
    parser.add_argument("--pings", action="store_true", help="the client machine is a ping target of the nodes")
    parser.add_argument("--realtime", action="store_true", help="hamgrd runs with realtime = true")
    parser.add_argument("--no-arbiter", dest="arbiter", action="store_false", help="run without an arbiter")
    parser.add_argument(
        "--arbiters",
        type=int,
        choices=(1, len(ARBITERS)),
        default=1,
        help="number of arbiter hosts; three share one etcd (default: %(default)s)",
    )
    parser.add_argument("--arbiter-disk", action="store_true", help="use a shared disk as the arbiter")
    parser.add_argument("--no-failback", dest="auto_failback", action="store_false", help="turn auto_failback off")
    parser.add_argument("--service", action="store_true", help="the group runs nginx too")
    parser.add_argument(
        "--groups", type=Path, metavar="FILE", help="run the groups of this file instead of the default"
    )
    parser.add_argument("--boot", type=Path, metavar="FILE", help="a shell script that each node runs at every boot")
    parser.add_argument(
        "--shared-disk", default="", metavar="SIZE", help=f"give all nodes a shared disk, at {SHARED_DISK}"
    )
    parser.add_argument("--ha-dir", action="store_true", help="run from ha.cf, authkeys and a haresources (--groups)")
    parser.add_argument("--no-daemons", dest="daemons", action="store_false", help="do not start hamgrd")


def _up(args: argparse.Namespace) -> int:
    unknown = [link for link in args.links.split(",") if link not in LINKS]
    if unknown:
        print(f"hamgr lab up: --links: found {unknown[0]!r}, allowed {', '.join(LINKS)}", file=sys.stderr)
        return 2
    options = Options(
        nodes=args.nodes,
        **{name: getattr(args, name) for name in _TIMES},
        fencing=Fencing(args.fencing),
        arbiter=args.arbiter,
        arbiters=args.arbiters,
        arbiter_disk='"@DISK@"' if args.arbiter_disk else "",
        auto_failback=args.auto_failback,
        service=args.service,
        daemons=args.daemons,
        links=tuple(args.links.split(",")),
        baud=args.baud,
        tls=args.tls,
        admin=args.admin,
        pings=args.pings,
        realtime=args.realtime,
        groups=_content(args.groups),
        boot=_content(args.boot),
        shared_disk=args.shared_disk,
        ha_dir=args.ha_dir,
    )
    lab = Lab(options, args.dir)
    if not options.ha_dir:  # whose addresses are known to the nodes alone
        try:
            parse(hamgr_toml(options, lab.layout).encode(), lab.layout.config, RESOURCE_KINDS)
        except ConfigError as error:
            raise LabError(str(error)) from error
    lab.up(detached=True)
    print(f"up: {', '.join(options.machine_names)}; directory {args.dir}; `hamgr lab status` shows it")
    return 0


def _content(file: Path | None) -> str:
    try:
        return read_text(file, toml_text.MOST_BYTES) if file is not None else ""
    except OSError as error:
        raise LabError(f"{file} can't be read: {error.strerror}") from error


def _down(args: argparse.Namespace) -> int:
    Lab.remove(args.dir, keep=args.keep)
    return 0


def _status(args: argparse.Namespace) -> int:
    lab = Lab.attach(args.dir)
    for name, pid in lab.machines().items():
        line = f"{name:<8} {'on' if pid is not None else 'off':<4}"
        if name in lab.options.node_names and pid is not None and lab.options.daemons:
            line += _daemon_line(lab, name)
        print(line.rstrip())
    print(f"{VIP}: {' and '.join(lab.owners()) or 'nobody has it'}")
    return 0


def _daemon_line(lab: Lab, node: str) -> str:
    try:
        status = lab.status(node)
    except NotAnswering:
        return "its hamgrd does not answer"
    quorate = "quorate" if status["quorate"] else "no quorum"
    return f"{status['role']}, {quorate}, epoch {status['epoch']}, coordinator {status['coordinator'] or 'none'}"


def _exec(args: argparse.Namespace) -> int:
    words = args.words
    if len(words) > 1 and words[0].partition("=")[0] == "--dir":  # argparse leaves all words after NODE to us
        words = [*words[0].split("=", 1), *words[1:]]
        args.dir, words = Path(words[1]), words[2:]
    words = words[1:] if words[:1] == ["--"] else words
    if not words:
        raise LabError("nothing to run: hamgr lab exec NODE -- CMD ...")
    lab = Lab.attach(args.dir)
    command = lab.node(args.node).command(words)
    sys.stdout.flush()
    os.execvpe(command[0], command, lab.environment)


def _kill(args: argparse.Namespace) -> int:
    Lab.attach(args.dir).node(args.node).power_off()
    return 0


def _power_on(args: argparse.Namespace) -> int:
    Lab.attach(args.dir).node(args.node).power_on()
    return 0


def _start(args: argparse.Namespace) -> int:
    Lab.attach(args.dir).node(args.node).start_daemon()
    return 0


def _cut(args: argparse.Namespace) -> int:
    Lab.attach(args.dir).cut(args.node, args.link)
    return 0


def _separate(args: argparse.Namespace) -> int:
    Lab.attach(args.dir).separate(args.one, args.other)
    return 0


def _heal(args: argparse.Namespace) -> int:
    Lab.attach(args.dir).heal(args.node, args.link)
    return 0


def _client(args: argparse.Namespace) -> int:
    lab = Lab.attach(args.dir)
    print(f"asking {args.address} from {CLIENT}", flush=True)
    asking = lab.client.command(probe_command(args.address, PROBE_INTERVAL))
    last: Answer | None = None
    with subprocess.Popen(
        asking,
        env=lab.environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    ) as process:
        assert process.stdout is not None
        for line in process.stdout:
            answer = Answer.parse(line)
            if last is not None and answer.received - last.received > LONGEST_GAP_INTERVALS * PROBE_INTERVAL:
                _tell(f"no answer for {1000 * (answer.received - last.received):.0f} ms")
            if last is None or answer.node != last.node:
                _tell(f"{answer.node} answers")
            last = answer
            if terminal.reader_is_gone():
                break
    return 0


def _tell(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


def _demo(args: argparse.Namespace) -> int:
    with terminal.own_escape_codes():
        return demo.run(args.dir, sys.stdout)
