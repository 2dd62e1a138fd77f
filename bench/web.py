"""How fast hamgr-web answers `/metrics` for a large cluster, and how much memory it needs.

    python bench/web.py [--nodes 16] [--groups 200] [--pages 200] [--json]

A real cluster in the lab (see docs/lab.md), where each group is an address. hamgr-web reads the coordinator's socket.
Each scrape opens a connection and gets a newly written text. The memory is the peak of the resident size, first with
one open page and then with many. Last, a client asks for the status without a pause, to make heartbeats late.
The exit code is 1 if a goal is missed.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import statistics
import subprocess
import sys
import time
from pathlib import Path

import aiohttp

from hamgr.client import Client
from hamgr.lab.lab import Lab
from hamgr.lab.plan import Fencing, Options
from hamgr.machine.lateness import percentile
from hamgr.v1 import admin_pb2 as pb

GOAL_MS, GOAL_MB = 20.0, 60.0
SCRAPES, PAUSE = 100, 0.05
ASKED_SECONDS = 10.0
TIMES = {"keepalive": "1s", "warntime": "10s", "deadtime": "20s", "lease": "60s", "initdead": "60s"}
GROUP = """
[group.g{number}]
nodes = {nodes}
[[group.g{number}.resource]]
kind = "vip"
address = "10.78.{high}.{low}/32"
interface = "eth0"
"""


def large(nodes: int, groups: int) -> Options:
    names = Options(nodes=nodes).node_names
    orders = [json.dumps(names[first:] + names[:first]) for first in range(nodes)]
    tables = (GROUP.format(number=n, nodes=orders[n % nodes], high=n // 250, low=n % 250 + 1) for n in range(groups))
    plain = {"fencing": Fencing.NONE, "arbiter": False, "links": ("ha",)}
    return Options(nodes=nodes, groups="".join(tables), powered=(), **plain, **TIMES)


def is_up(lab: Lab) -> bool:
    status = lab.status("a")
    return {one["state"] for one in (*status["nodes"], *status["groups"])} == {"self", "online", "started"}


async def read_on(stream: aiohttp.ClientResponse) -> None:
    async for _ in stream.content.iter_any():
        pass


async def measure(url: str, pid: int, pages: int) -> dict[str, float]:
    connector = aiohttp.TCPConnector(limit=0, force_close=True)
    async with aiohttp.ClientSession(url, connector=connector, raise_for_status=True) as session:
        readers = [asyncio.create_task(read_on(await session.get("/events"))) for _ in range(pages)]
        took = []
        for _ in range(SCRAPES):
            await asyncio.sleep(PAUSE)
            began = time.perf_counter()
            text = await (await session.get("/metrics")).read()
            took.append(1000 * (time.perf_counter() - began))
            assert b'hamgr_up{cluster="lab"} 1' in text, "hamgrd did not answer"
        assert all(reader.cancel() for reader in readers), "a page lost its stream"
    return {
        "pages": pages,
        "samples": text.count(b"\nhamgr_"),
        "median_ms": statistics.median(took),
        "p95_ms": statistics.quantiles(took, n=20)[-1],
        "peak_mb": int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) / 1024,
    }


def lateness_while_asked(socket: Path) -> dict[str, float]:
    """How late heartbeats leave (99th percentile), while one client asks for the status without a pause."""
    with Client(socket=socket) as client:
        client.status()
        before, took = client.links().lateness.counts, []
        end = time.monotonic() + ASKED_SECONDS
        while (began := time.monotonic()) < end:
            client.read("GetStatus", pb.StatusRequest())
            took.append(1000 * (time.monotonic() - began))
        counts = [new - old for new, old in zip(client.links().lateness.counts, before, strict=True)]
    return {"status_ms": statistics.median(took), "late_ms": 1000 * percentile(counts, 0.99)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name, default in (("--nodes", 16), ("--groups", 200), ("--pages", 200)):
        parser.add_argument(name, type=int, default=default)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    with Lab(large(options.nodes, options.groups)) as lab:
        for name in lab.options.node_names:  # all at once are too many for a small machine
            lab.node(name).power_on()
        lab.wait(lambda: is_up(lab), 240, "all groups to run")
        socket = lab.layout.admin_socket(lab.status("a")["coordinator"])
        command = [Path(sys.executable).with_name("hamgr-web"), "--socket", socket, "--listen", "127.0.0.1:0"]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as web:
            try:
                url = web.stderr.readline().split()[-1]
                results = [asyncio.run(measure(url, web.pid, pages)) for pages in (1, options.pages)]
            finally:
                web.terminate()
        asked = lateness_while_asked(socket)
    line = "open pages: {pages}; {samples} samples in {median_ms:.1f} ms (95 %: {p95_ms:.1f} ms); {peak_mb:.1f} MB"
    last = "a status takes {status_ms:.1f} ms; 99 % of the heartbeats are then at most {late_ms:.1f} ms late"
    lines = [*(line.format(**one) for one in results), last.format(**asked)]
    print(json.dumps([one | asked for one in results]) if options.json else "\n".join(lines))
    return int(any(one["median_ms"] > GOAL_MS or one["peak_mb"] > GOAL_MB for one in results))


if __name__ == "__main__":
    sys.exit(main())
