"""What the recording for `hamgr replay` costs: CPU time, bytes a day, and how long it holds the loop.

    python bench/replay.py [--seconds 20] [--rounds 3] [--timing default,200ms,50ms] [--json]

For each timing, two labs (docs/lab.md) run side by side, each a pair with an arbiter. Only one of them records.
The cost is the difference of their CPU times, all threads together. Then a simulated cluster of 16 nodes and 200 groups
shows the longest stretches for which its coordinator's recorder would hold the loop.
The exit code is 1 if a cost is 1 % of a core or more.
"""

from __future__ import annotations

import argparse
import gc
import json
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from hamgr.config.model import EventsConfig
from hamgr.core.cluster import ClusterSpec, GroupSpec, NodeSpec, Placement, Timing
from hamgr.core.node import Node
from hamgr.lab.lab import Lab
from hamgr.lab.plan import Fencing, Options
from hamgr.replay.player import play
from hamgr.replay.reading import segments
from hamgr.replay.shelf import FOLDER
from hamgr.replay.tape import Tape
from hamgr.replay.witness import Witness

LIMIT = 1.0
"""Per cent of a core."""

TIMINGS = {
    "default": ("1s", ("lan", "ha")),
    "200ms": ("200ms", ("lan", "ha")),
    "50ms": ("50ms", ("lan", "ha", "udp-lan", "mcast")),
}
"""Keepalive, and links."""


def _lab(keepalive: str, links: tuple[str, ...], megabytes: int) -> Lab:
    """The other times cost nothing while all is well. Short ones let the cluster form sooner."""
    times: dict[str, Any] = {"warntime": "2s", "deadtime": "3s", "initdead": "10s", "lease": "9s"}
    events = f"[events]\nreplay_mb = {megabytes}"
    return Lab(Options(keepalive=keepalive, links=links, fencing=Fencing.NULL, cluster=events, **times))


def _cpu(lab: Lab, node: str) -> tuple[float, float]:
    """The daemon's seconds, by the scheduler's own count of nanoseconds; and the time of that look."""
    pid = lab.layout.daemon_pid(node).read_text().strip()
    uptime, *tasks = (
        lab.node(node).exec(["sh", "-c", f"cat /proc/uptime /proc/{pid}/task/*/schedstat"]).stdout.splitlines()
    )
    return sum(int(task.split()[0]) for task in tasks) / 1e9, float(uptime.split()[0])


def _bytes(lab: Lab) -> float:
    return sum(file.stat().st_size for node in "ab" for file in lab.layout.disk(node).glob(f"state/{FOLDER}/*")) / 2


def _replayed(lab: Lab) -> float:
    """Seconds of CPU time that the replay of one second takes."""
    began = time.process_time()
    times = [played.step.now for segment in segments(lab.layout.disk("a") / "state") for played in play(segment)]
    return (time.process_time() - began) / (times[-1] - times[0])


def cost(keepalive: str, links: tuple[str, ...], seconds: float) -> dict[str, float]:
    megabytes = EventsConfig().replay_mb
    with _lab(keepalive, links, megabytes) as recording, _lab(keepalive, links, 0) as plain:
        for lab in (recording, plain):
            lab.wait_for_owner("a", 60)
        time.sleep(4)
        daemons = [(lab, node) for lab in (recording, plain) for node in "ab"]
        before = [_cpu(*daemon) for daemon in daemons]
        had = _bytes(recording)
        time.sleep(seconds)
        written = (_bytes(recording) - had) / seconds
        after = [_cpu(*daemon) for daemon in daemons]
        replayed = _replayed(recording)
    shares = [100 * (late[0] - early[0]) / (late[1] - early[1]) for early, late in zip(before, after, strict=True)]
    with_it, without = statistics.mean(shares[:2]), statistics.mean(shares[2:])
    return {
        "with": with_it,
        "without": without,
        "cost": with_it - without,
        "mb_a_day": written * 86400 / 2**20,
        "hours": (megabytes << 20) / written / 3600,
        "replay_seconds": (megabytes << 20) / written * replayed,
    }


def _milliseconds(work: Callable[[], object]) -> float:
    began = time.process_time()
    work()
    return 1000 * (time.process_time() - began)


def holds() -> dict[str, float]:
    """Milliseconds, at the coordinator of the largest cluster."""
    # The package `arbiter` is meant, not bench/arbiter.py beside this file.
    sys.path[:] = [place for place in sys.path if Path(place).resolve() != Path(__file__).resolve().parent]
    from hamgr.sim.conditions import CALM
    from hamgr.sim.shape import LINKS
    from hamgr.sim.trace import Trace
    from hamgr.sim.world import World

    tapes: dict[Node, Tape] = {}

    def record(node: Node) -> Any:
        witness = Witness(node)
        tapes[node] = Tape(witness, node, 0)
        return witness.step

    nodes = tuple(NodeSpec(f"n{number:02}") for number in range(16))
    groups = tuple(GroupSpec(f"g{number}", placement=Placement.SPREAD) for number in range(200))
    spec = ClusterSpec("large", nodes, groups, Timing(1.0, 2.5, 4.0, 8.0, 12.0), LINKS)
    world = World(spec, CALM, 1, Trace(recording=record))
    world.start(spec.names)
    world.engine.run_until(10.0)
    gc.freeze()  # as hamgrd does
    node, tape = next((node, tape) for node, tape in tapes.items() if node.coordinator)
    checkpoints, pieces = [], []
    for second in range(11, 16):
        while tape.has_more:
            pieces.append(_milliseconds(lambda: tape.piece(0.0)))
        checkpoints.append(_milliseconds(tape.cut))
        world.engine.run_until(second)
    status = statistics.median(_milliseconds(lambda: node.status(node.outbox.now)) for _ in range(5))
    return {
        "checkpoint": statistics.median(checkpoints),
        "piece": statistics.median(pieces),
        "longest_piece": max(pieces),
        "status": status,
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=20.0)
    parser.add_argument("--rounds", type=int, default=3, help="with new labs each; the median counts")
    parser.add_argument("--timing", default=",".join(TIMINGS))
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    costs = {}
    for name in filter(None, options.timing.split(",")):
        keepalive, links = TIMINGS[name]
        rounds = [cost(keepalive, links, options.seconds) for _ in range(options.rounds)]
        found = costs[name] = {key: statistics.median(one[key] for one in rounds) for key in rounds[0]}
        each = ", ".join(f"{one['cost']:.2f}" for one in rounds)
        if not options.json:
            print(
                f"keepalive {keepalive}, {len(links)} links: {found['with']:.2f} % of a core with,"
                f" {found['without']:.2f} % without: it costs {found['cost']:.2f} % ({each});"
                f" {found['mb_a_day']:.0f} MB a day, so the default holds {found['hours']:.1f} hours,"
                f" which replay in {found['replay_seconds']:.0f} s",
                flush=True,
            )
    held = holds()
    print(
        json.dumps({"costs": costs, "holds_ms": held})
        if options.json
        else f"16 nodes, 200 groups: a checkpoint holds the loop for {held['checkpoint']:.1f} ms, a piece for"
        f" {held['piece']:.1f} ms ({held['longest_piece']:.1f} at most), a status for {held['status']:.1f} ms"
    )
    return int(any(found["cost"] >= LIMIT for found in costs.values()))


if __name__ == "__main__":
    sys.exit(main())
