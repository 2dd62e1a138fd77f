"""Whether clients on the admin port make heartbeats late, and how long `hamgr --cluster lab status` takes.

    python bench/admin.py [--seconds 7] [--rounds 3] [--json]

Runs in the lab (see docs/lab.md). A group moves back and forth all the time. Each round measures the coordinator's
lateness twice: alone, and while the client machine has 200 watchers and 20 status pollers on it. Each of them has its
own connection, and the pollers never pause. hamgr-web then runs on its socket too, with an open page.
The exit code is 1 if a goal is missed.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import json
import statistics
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPException
from pathlib import Path
from typing import Any

import grpc

from hamgr.lab.lab import Lab
from hamgr.lab.plan import ADMIN_PORT, Fencing, Options, node_address
from hamgr.machine.lateness import percentile
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1.admin_pb2_grpc import AdminStub

WATCHERS, POLLERS = 200, 20
MOVE_PAUSE = 0.2
STATUS_GOAL = 0.3
RATIO_GOAL = 1.5
"""Of the 99th percentiles. Each rests on about ten heartbeats, so less than this is noise."""

OPTIONS = Options(
    keepalive="20ms", warntime="5s", deadtime="10s", lease="40s", initdead="10s", settle="20ms",
    fencing=Fencing.NONE, links=("ha", "udp-lan"), auto_failback=False, admin=True,
)  # fmt: skip


async def be_the_clients(node: str, here: Path) -> None:
    """On the client machine, until the input ends. Fails if a call does."""
    files = [(here / name).read_bytes() for name in ("ca.pem", "viewer.key", "viewer.pem")]
    options = [
        ("grpc.ssl_target_name_override", node),
        ("grpc.use_local_subchannel_pool", 1),
        ("grpc.enable_http_proxy", 0),
    ]
    target, got = f"{node_address(node, 'lan')}:{ADMIN_PORT}", {"events": 0, "statuses": 0}

    def connect() -> Any:
        return AdminStub(grpc.aio.secure_channel(target, grpc.ssl_channel_credentials(*files), options))

    async def watch(call: Any) -> None:
        async for _event in call:
            got["events"] += 1

    async def poll(stub: Any) -> None:
        while await stub.GetStatus(pb.StatusRequest()):
            got["statuses"] += 1

    calls = [connect().Watch(pb.WatchRequest(follow=True)) for _ in range(WATCHERS)]
    await asyncio.gather(*(call.initial_metadata() for call in calls))
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(work) for work in (*map(watch, calls), *(poll(connect()) for _ in range(POLLERS)))]
        print("connected", flush=True)
        await asyncio.to_thread(sys.stdin.read)
        for task in tasks:
            task.cancel()
    print(json.dumps(got))


def time_the_command(here: Path) -> None:
    """On the client machine, so that the way into it does not count."""
    hamgr = ["env", f"XDG_CONFIG_HOME={here}", str(Path(sys.executable).with_name("hamgr"))]
    subprocess.run([*hamgr, "login", node_address("a", "lan"), here / "viewer.pem"], check=True, stdout=subprocess.PIPE)
    seconds = []
    for _ in range(9):
        began = time.monotonic()
        subprocess.run([*hamgr, "--cluster", "lab", "status"], check=True, stdout=subprocess.PIPE)
        seconds.append(time.monotonic() - began)
    print(statistics.median(seconds))


@contextmanager
def clients(lab: Lab, node: str, got: list[dict[str, int]]) -> Iterator[None]:
    command = lab.client.command([sys.executable, __file__, "--here", str(lab.layout.here), "--load", node])
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout.readline() == "connected\n"
        yield
        got.append(json.loads(process.communicate()[0]))


@contextmanager
def open_page(socket: Path) -> Iterator[None]:
    def read_on(stream: Any) -> None:
        with stream, suppress(HTTPException):  # hamgr-web ends in the middle of the stream
            stream.read()

    command = [Path(sys.executable).with_name("hamgr-web"), "--socket", socket, "--listen", "127.0.0.1:0"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as web:
        try:
            url = web.stderr.readline().split()[-1].rstrip("/")
            stream = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{url}/events")
            threading.Thread(target=read_on, args=(stream,)).start()
            yield
        finally:
            web.terminate()


def lateness_while_busy(stub: Any, seconds: float) -> list[int]:
    before, end = stub.GetLinks(pb.LinksRequest()).lateness.counts, time.monotonic() + seconds
    for node in itertools.takewhile(lambda _: time.monotonic() < end, itertools.cycle("ba")):
        answer = stub.Takeover(pb.TakeoverRequest(group="web", node=node, operator="bench"))
        assert answer.done, answer.text
        time.sleep(MOVE_PAUSE)
    return [new - old for new, old in zip(stub.GetLinks(pb.LinksRequest()).lateness.counts, before, strict=True)]


def measure(lab: Lab, seconds: float, rounds: int) -> dict[str, float]:
    lab.wait_for_owner("a", 60)
    lab.wait(lambda: all("admin port: listens" in lab.node(one).log() for one in "ab"), 60, "the admin ports")
    node, alone, loaded, got = lab.status("a")["coordinator"], [], [], []
    with grpc.insecure_channel(f"unix:{lab.layout.admin_socket(node)}") as channel:
        lateness_while_busy(AdminStub(channel), 2)  # the first moves load code
        timed = lab.client.exec([sys.executable, __file__, "--here", str(lab.layout.here)], timeout=120)
        for _ in range(rounds):
            alone.append(lateness_while_busy(AdminStub(channel), seconds))
            with open_page(lab.layout.admin_socket(node)), clients(lab, node, got):
                loaded.append(lateness_while_busy(AdminStub(channel), seconds))
    found = {f"{what} a second": sum(one[what] for one in got) / seconds / rounds for what in got[0]}
    for name, share in (("p50", 0.5), ("p99", 0.99)):
        few, many = (1000 * percentile(list(map(sum, zip(*runs, strict=True))), share) for runs in (alone, loaded))
        found |= {f"{name} alone, ms": few, f"{name} with clients, ms": many, f"{name} ratio": many / few}
    return found | {"status command, s": float(timed.stdout)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=7.0)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--here", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--load", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.load:
        asyncio.run(be_the_clients(options.load, options.here))
        return 0
    if options.here:
        time_the_command(options.here)
        return 0
    with Lab(OPTIONS) as lab:
        found = measure(lab, options.seconds, options.rounds)
    print(json.dumps(found) if options.json else "\n".join(f"{name:24}{value:9.2f}" for name, value in found.items()))
    return int(found["p99 ratio"] > RATIO_GOAL or found["status command, s"] > STATUS_GOAL)


if __name__ == "__main__":
    sys.exit(main())
