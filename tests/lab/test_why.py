"""After each real accident, the first sentence of `hamgr why` gives the true cause."""

from __future__ import annotations

import json
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable

import pytest
from clusters import insist, runs

from hamgr.admin.journal.store import from_disk
from hamgr.client import Client
from hamgr.lab.lab import Lab
from hamgr.lab.plan import VIP, node_address
from hamgr.v1.admin_pb2 import EventsRequest

TIMES = {"keepalive": "200ms", "warntime": "700ms", "deadtime": "1500ms", "lease": "4s", "initdead": "60s"}

GROUPS = f"""
[group.web]
nodes = ["a", "b"]
auto_failback = false
restarts = 0

[[group.web.resource]]
kind = "vip"
address = "{VIP}/24"
interface = "eth0"

[[group.web.resource]]
kind = "command"
name = "shop"
start = ["@LAB@/shop", "start"]
stop = ["@LAB@/shop", "stop"]
check = ["@LAB@/shop", "check"]
stopped_code = 3
monitor_interval = "500ms"
stop_timeout = "1500ms"
"""

SHOP = """#!/bin/sh
cd @HERE@
case $1 in
start) test ! -e broken || { echo "port 80 is in use"; exit 1; }; touch runs ;;
stop) while test -e hangs; do sleep 0.1; done; rm -f runs crashed ;;
check) test ! -e crashed || { echo "the worker has dumped core"; exit 1; }; test -e runs || exit 3 ;;
esac
"""

BOOT = 'rm -f "$HERE/runs" "$HERE/hangs"'


class Night:
    """web runs on `owner`, and `reserve` waits."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.owner, self.reserve = "a", "b"
        self.wait_until_whole()

    def hamgr(self, node: str, *words: str) -> str:
        command = ["hamgr", "--config", str(self.lab.layout.config), *words]
        return self.lab.node(node).exec(command, timeout=130).stdout

    def touch(self, node: str, name: str) -> None:
        (self.lab.layout.disk(node) / name).touch()

    def wait_until_whole(self) -> None:
        def is_whole() -> bool:
            found = [self.lab.status(node) for node in "ab"]
            online = all(node["state"] in ("self", "online") for status in found for node in status["nodes"])
            return online and all(status["quorate"] and status["arbiter"]["connected"] for status in found)

        self.lab.wait(is_whole, 60, "both nodes and the arbiter")
        self.lab.wait(runs(self.lab, web=self.owner), 60, f"web on {self.owner}")

    def taken_over(self) -> tuple[str, str]:
        """From whom, and by whom."""
        self.owner, self.reserve = self.reserve, self.owner

        def has_it() -> bool:
            (web,) = self.lab.status(self.owner)["groups"]
            return (web["owner"], web["state"]) == (self.owner, "started")

        self.lab.wait(has_it, 60, f"{self.owner} to take web over")
        return self.reserve, self.owner

    def boot_the_reserve(self) -> None:
        self.lab.heal()
        self.lab.node(self.reserve).power_on()
        self.wait_until_whole()
        self.why(self.reserve, "", f"^{self.reserve} was fenced")

    def why(self, node: str, what: str, first_sentence: str) -> str:
        """The events of another node may be on their way."""
        deadline = time.monotonic() + 30
        while not re.search(first_sentence, (told := self.hamgr(node, "why", *what.split())).splitlines()[0]):
            assert time.monotonic() < deadline, told
        return told


@pytest.fixture
def night(lab: Callable[..., Lab]) -> Callable[..., Night]:
    return lambda **more: Night(lab(groups=GROUPS, scripts={"shop": SHOP}, boot=BOOT, **TIMES, **more))


@pytest.mark.timeout(400)
def test_accidents_of_nodes(night: Callable[..., Night]) -> None:
    it = night()
    lab = it.lab

    lab.node(it.owner).power_off()
    lost, heir = it.taken_over()
    told = it.why(heir, "web", f"^web moved from {lost} to {heir} at .* because {lost} lost its power")
    for words in (f"hears {lost} for the last time, on ", f"the arbiter votes for {heir}", "(clause `fenced`)"):
        assert words in told
    assert "web was down for at most" in told
    assert it.hamgr(heir, "why", time.strftime("%H:%M")).startswith(f"{lost} was fenced and web moved")
    assert f"{lost}  group-started" in it.hamgr(heir, "events", "--since", "yesterday", "--group", "web")
    it.boot_the_reserve()
    it.why(lost, "", f"because {lost} lost its power")
    with Client(socket=lab.layout.admin_socket(lost)) as client:
        assert [event.node for event in client.journal(group="web", kinds=["group-started"]).events] == [lost, heir]

    lab.node(it.owner).kill_daemon()
    lost, heir = it.taken_over()
    it.why(heir, lost, f"^{lost} was fenced .* because hamgrd on {lost} died: .* power was still on")
    it.boot_the_reserve()

    lab.node(it.owner).kill_daemon(signal.SIGSTOP)
    lost, heir = it.taken_over()
    it.why(heir, "web", f"because {lost} hung, crashed or lost all its networks: its power was still on")
    it.boot_the_reserve()
    it.why(heir, "web", f"because hamgrd on {lost} or the whole machine hung")

    lab.separate("a", "b")
    lab.wait(lambda: not lab.node(it.reserve).is_on(), 60, "the arbiter to prefer the node that runs web")
    it.why(it.owner, "", f"^{it.reserve} was fenced .* were cut: the arbiter still heard {it.reserve}")
    it.boot_the_reserve()
    it.why(it.owner, it.reserve, f"^{it.reserve} was fenced at .* were cut: {it.reserve} still ran")

    it.hamgr(it.reserve, "fence", it.owner, "--yes")
    lost, heir = it.taken_over()
    it.why(heir, "web", f"^web moved .* because \\S+ ordered `fence {lost}`")
    it.boot_the_reserve()

    lab.bmc(it.owner).refuse()
    lab.node(it.owner).kill_daemon()
    told = it.why(
        it.reserve, "web", f"^web went down .* hamgrd on {it.owner} died.*; then the fencing of {it.owner} failed"
    )
    assert f"hamgr fence ack {it.owner}" in told

    lab.bmc(it.owner).normal()
    lost, heir = it.taken_over()

    lab.arbiter.kill()
    quorum = f"^web went down .* because {heir} lost its quorum: it no longer heard {lost} or the arbiter"
    it.why(heir, "web", quorum)

    state = lab.layout.disk(heir) / "state"
    lab.wait(lambda: "group-stop" in from_disk(state, EventsRequest(group="web")).events[-1].kind, 30, "a write")
    lab.node(heir).kill_daemon()
    assert "Now:" not in it.why(heir, "web", quorum)
    assert "arbiter-lost" in it.hamgr(heir, "events", "--node", heir)


@pytest.mark.timeout(400)
def test_accidents_of_services(night: Callable[..., Night]) -> None:
    it = night(admin=True, pings=True)
    lab = it.lab

    it.touch("a", "crashed")
    it.taken_over()
    told = it.why("b", "web", "^web moved from a to b .* because it failed on a: .*the worker has dumped core")
    assert "(clause `stopped-there`)" in told
    insist(lab, "a", "cleanup", "web", "--node", "a")

    it.touch("a", "broken")
    lab.node("b").exec(["hamgr", "--config", str(lab.layout.config), "takeover", "web", "--node", "a"], check=False)
    it.why("b", "web", "ordered `takeover web --node a`; then its start failed on a: .*port 80 is in use")
    (lab.layout.disk("a") / "broken").unlink()
    insist(lab, "b", "release", "web")
    insist(lab, "a", "cleanup", "web", "--node", "a")
    it.wait_until_whole()

    client = ["env", f"XDG_CONFIG_HOME={lab.layout.here}", "hamgr"]
    login = [*client, "login", node_address("a", "lan"), str(lab.layout.here / "admin.pem")]
    lab.wait(lambda: not lab.client.exec(login, check=False).returncode, 60, "the admin port")
    lab.client.exec([*client, "--cluster", "lab", "standby", "b"])
    it.taken_over()
    it.why("a", "web", "^web moved from b to a .* because admin ordered `standby b`")
    told = json.loads(lab.client.exec([*client, "--cluster", "lab", "why", "B", "--json"]).stdout)
    assert "admin ordered `standby b`" in told["cause"]
    assert told["down"]["web"] > 0
    insist(lab, "b", "online", "b")

    lab.unplug("a", "lan")
    it.taken_over()
    it.why("b", "web", "^web moved from a to b .* because a was less healthy than b: .*(carrier|gateway)")
    lab.plug("a", "lan")
    lab.wait(lambda: "is 1:" in it.hamgr("b", "events", "--kind", "health", "--last", "1"), 60, "a to be healthy")

    it.touch("b", "hangs")
    it.touch("b", "crashed")
    it.taken_over()
    it.why("a", "b", "^b was fenced and web moved .*; then it could not be stopped on b: ")


@pytest.mark.skipif(not shutil.which("faketime"), reason="needs faketime")
@pytest.mark.timeout(200)
def test_a_wrong_clock_is_corrected_and_named(lab: Callable[..., Lab]) -> None:
    boot = f"{BOOT}; mount -t tmpfs tmpfs /dev/shm"  # faketime names its files there by process ids
    it = Night(lab(groups=GROUPS, scripts={"shop": SHOP}, boot=boot, **TIMES))
    up, b = it.lab, it.lab.node("b")
    b.kill_daemon(signal.SIGTERM)
    up.wait(lambda: not up.layout.daemon_pid("b").exists(), 60, "hamgrd on b to end")
    shifted = b.command(["faketime", "-f", "+2h", "hamgrd", "--config", str(up.layout.config), "--node", "b"])
    with subprocess.Popen(shifted, env=up.environment):
        try:
            it.wait_until_whole()
            began = time.time()
            insist(up, "b", "standby", "a")
            it.why("a", "web", "^web moved from a to b .* ordered `standby a`")
            told = json.loads(it.hamgr("a", "why", "web", "--json"))
            seen_from_b = it.why("b", "web", "^web moved from a to b .* ordered `standby a`")
        finally:
            b.power_off()
    assert all(began - 60 < step["time"] < time.time() for step in told["steps"])
    texts = " | ".join(step["text"] for step in told["steps"])
    assert re.search("ordered .* stopping web on a.* web is stopped on a.* web runs on b", texts)
    assert "The clock of b was 2 h 0 min ahead of" in told["remarks"][-1]
    assert "The clock of a was 2 h 0 min behind" in seen_from_b
