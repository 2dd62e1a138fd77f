"""The administrator sits on the client machine: every command by each role, bad certificates, a dying coordinator."""

from __future__ import annotations

import json
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import grpc
import pytest
from clusters import runs
from scripted_nodes import issue

from hamgr.lab.lab import Lab
from hamgr.lab.plan import ADMIN_PORT, node_address
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1.admin_pb2_grpc import AdminStub

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]

PATIENCE = 60
ROLES = ("viewer", "operator", "admin")

GROUPS = """
[group.web]
nodes = ["a", "b", "c"]
[[group.web.resource]]
kind = "lsb"
script = "@LAB@/service"
start_timeout = "100s"

[alert.note]
program = "/bin/true"
"""
SERVICE = """#!/bin/sh
case "$1" in
start) while [ -e @LAB@/hold ]; do touch @LAB@/held; sleep 0.1; done; touch @HERE@/web ;;
stop) rm -f @HERE@/web ;;
status) [ -e @HERE@/web ] || exit 3 ;;
esac
"""

SPREAD = "".join(
    f"""
[group.{name}]
nodes = ["a", "b"]
placement = "spread"
resource = [{{ kind = "vip", address = "10.77.1.{host}/24", interface = "eth0" }}]
"""
    for name, host in (("one", 111), ("two", 112))
)
ASKING = {"arbiter": True, "cluster": 'mode = "ask"', "groups": SPREAD + GROUPS.replace(', "c"]', "]")}

# One process runs all command lines, because a hundred starts of Python would be most of the test.
SHELL = """
import contextlib, io, json, sys
from hamgr.cli.fences.main import main as fence_test
from hamgr.cli.main import main as hamgr
for line in sys.stdin:
    words, output = line.split(), io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        code = fence_test(words[1:]) if words[0] == "fence-test" else hamgr(words)
    print(json.dumps([code, output.getvalue()]), flush=True)
"""
WATCH = """
from hamgr.cli.main import main
from hamgr.client import routes
routes.FIRST_GRACE = 60  # on a busy machine too, it must begin at the coordinator
main("--cluster viewer watch --past 1 --json".split())
"""

# The least role, the command, and its exit code and words for that role and those above it.
COMMANDS = (
    ("viewer", "status", 0, "has quorum"),
    ("viewer", "explain web", 0, "web  started on a"),
    ("viewer", "links --via c", 0, "c: "),
    ("viewer", "watch --past 1000 --no-follow", 0, "coordinator"),
    ("viewer", "quorum", 0, "Expected votes:  3"),
    ("viewer", "fence history", 0, "no fencing is known"),
    ("viewer", "key list --via b", 0, "as loaded on b"),
    ("viewer", "rebalance --dry-run", 0, "nothing to move"),
    ("viewer", "arbiter accept --yes", 1, "no arbiter answers"),
    ("viewer", "quorum override --yes --via c", 1, "c is a part of a quorum"),
    ("operator", "standby c", 0, "standby"),
    ("operator", "online c", 0, "c "),
    ("operator", "takeover web --node b", 0, "on b"),
    ("operator", "release web", 0, "web"),
    ("operator", "cleanup web --node b", 0, "forgotten"),
    ("operator", "confirm", 1, "waits"),
    ("operator", "maintenance on", 0, "maintenance"),
    ("operator", "maintenance off", 0, "maintenance"),
    ("operator", "alert test --via b", 0, "from b"),
    ("operator", "fence-test", 0, "bmc-c"),
    ("viewer", "audit", 0, "standby c"),
    ("viewer", "why web", 0, "takeover web"),
    ("viewer", "events --group web", 0, "web runs on b"),
    ("operator", "drill run fence", 0, "bmc-c"),
    ("viewer", "drill", 0, "passed"),
    ("admin", "what-if power-off a", 0, "as it runs now"),
    ("admin", "rehearse --dry-run --singles", 0, "power-off a"),
    ("admin", "report", 0, "reports of a, b, c"),
    ("admin", "key reload --via b", 0, "reloaded"),
    ("admin", "fence z", 1, "'z'"),
    ("admin", "fence ack c --yes", 1, "refused: c "),
    ("admin", "config withdraw", 1, "push"),
    ("admin", "config undo", 1, "no push to undo"),
    ("admin", "config pull lab.toml", 0, "running configuration"),
    ("admin", "config push lab.toml --check", 0, "every node would take it"),
    ("admin", "node remove c --check", 0, "-[node.c]"),
)


class Desk:
    """The client machine. Each role is logged in under its own name."""

    def __init__(self, lab: Lab, shell: subprocess.Popen[str]) -> None:
        self.lab, self._shell = lab, shell

    def type(self, line: str) -> None:
        print(line, file=self._shell.stdin, flush=True)

    def result(self) -> tuple[int, str]:
        return json.loads(self._shell.stdout.readline())

    def run(self, line: str, code: int = 0, words: str = "") -> str:
        self.type(line)
        found, output = self.result()
        assert (found, words in output) == (code, True), f"{line}\n{output}"
        return output

    def by_each_role(self, least: str, line: str, code: int, words: str) -> None:
        for role in ROLES:
            allowed = ROLES.index(role) >= ROLES.index(least)
            self.run(f"{line} --cluster {role}", *((code, words) if allowed else (1, f"needs the role {least}")))

    def settle(self, nodes: str = "abc") -> None:
        def settled(node: str) -> bool:
            status = self.lab.status(node)
            heard = [one for one in status["nodes"] if one["state"] in ("self", "online")]
            return len(heard) == len(nodes) and status["quorate"] and not status["pushing"]

        self.lab.wait(lambda: all(map(settled, nodes)) and runs(self.lab, web="a")(), PATIENCE, "a whole cluster")
        listens = ["ss", "-Hltn", f"sport = {ADMIN_PORT}"]
        self.lab.wait(lambda: all(self.lab.node(one).exec(listens).stdout for one in nodes), PATIENCE, "the ports")


@contextmanager
def started(lab: Lab, script: str) -> Iterator[subprocess.Popen[str]]:
    """The process ends with the lab."""
    home = lab.layout.disk("client")
    words = lab.client.command(["env", "-C", str(home), f"XDG_CONFIG_HOME={home}", sys.executable, "-c", script])
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.fixture
def desk(lab: Callable[..., Lab], request: pytest.FixtureRequest) -> Iterator[Desk]:
    times = {"deadtime": "3s", "lease": "8s", "initdead": "60s"}
    options = {"arbiter": False, "groups": GROUPS, "scripts": {"service": SERVICE}} | getattr(request, "param", {})
    cluster = lab(nodes=3, admin=True, own_file=True, **options, **times)
    with started(cluster, SHELL) as shell:
        desk = Desk(cluster, shell)
        desk.settle()
        for role, node in zip(ROLES, "abc", strict=True):
            desk.run(f"login {node_address(node, 'lan')} {role}.pem --name {role}", 0, f"role {role}")
        yield desk


def test_each_role_runs_its_commands_and_no_others(desk: Desk) -> None:
    for row in COMMANDS:
        desk.by_each_role(*row)
    desk.settle()
    files = [desk.lab.layout.disk(node) / "hamgr.toml" for node in "abc"]
    before = files[0].read_text()
    addresses = " ".join(f"--address {link}={node_address('d', link)}" for link in ("lan", "ha"))
    desk.by_each_role("admin", f"node add d {addresses} --fence fence_hamgr_null", 0, "d is added")
    assert all("[node.d]" in file.read_text() for file in files)
    desk.settle()
    desk.by_each_role("admin", "config undo", 0, "every node runs it")
    assert [file.read_text() for file in files] == [before] * 3
    desk.settle()
    coordinator = desk.lab.status("a")["coordinator"]
    desk.by_each_role("admin", f"fence-test --live {coordinator} --yes", 0, "no group had two owners")
    desk.run(f"--cluster viewer fence history {coordinator}", 0, "confirmed")


def test_bad_certificates_and_a_coordinator_that_dies_in_a_request(desk: Desk, tmp_path: Path) -> None:
    lab = desk.lab
    stored = lab.layout.disk("client") / "hamgr/clusters/admin/user.pem"
    for certificate, words in (
        (issue(lab.layout.tls, "old", "--role=admin", days=-0.5), "expired on"),
        (issue(tmp_path, "admin", "--role=admin"), "is from another authority"),
        (lab.layout.disk("a") / "node.pem", "no role"),
    ):
        for suffix in (".pem", ".key"):
            shutil.copy(certificate.with_suffix(suffix), stored.with_suffix(suffix))
        desk.run("--cluster admin maintenance on", 1, words)
    stored.unlink()
    desk.run("--cluster admin maintenance on", 1, "your certificate is missing")
    assert not lab.status("a")["maintenance"]

    coordinator = lab.status("a")["coordinator"]
    target = "c" if coordinator == "b" else "b"
    with started(lab, WATCH) as watch:
        kinds = (json.loads(line)["kind"] for line in watch.stdout)
        next(kinds)
        (lab.layout.directory / "hold").touch()
        desk.type(f"--cluster operator takeover web --node {target} --via {coordinator} --json")
        lab.wait((lab.layout.directory / "held").exists, PATIENCE, "the move to be half done")
        lab.node(coordinator).power_off()
        (lab.layout.directory / "hold").unlink()
        code, output = desk.result()
        assert (code, '"unknown": true' in output, "hamgr --cluster operator status" in output) == (1, True, True)
        assert "watch-gap" in kinds
        assert "node-dead" in kinds
    lab.wait(lambda: lab.status(target)["coordinator"] not in ("", coordinator), PATIENCE, "a new coordinator")
    desk.run("--cluster viewer status", 0, f"node {coordinator} is ")


@pytest.mark.parametrize("desk", [ASKING], indirect=True, ids=["asking"])
def test_the_commands_for_a_bad_night_succeed(desk: Desk) -> None:
    lab = desk.lab

    def state_of(node: str) -> str:
        return next(one["state"] for one in lab.status("a")["nodes"] if one["name"] == node)

    desk.run("--cluster operator standby b")
    desk.run("--cluster operator online b")
    desk.run("--cluster viewer rebalance --yes", 1, "needs the role operator")
    desk.run("--cluster operator rebalance --yes", 0, "runs on b")

    accepted = lab.status("a")["arbiter"]["accepted"]
    lab.arbiter.power_off()
    for file in lab.layout.disk("arbiter").rglob("*"):
        if file.is_file():
            file.unlink()
    lab.arbiter.power_on()
    known = ("", accepted)
    lab.wait(lambda: all(lab.status(one)["arbiter"]["store"] not in known for one in "abc"), PATIENCE, "a new store")
    desk.by_each_role("admin", "arbiter accept --yes", 0, "arbiter")
    lab.wait(lambda: lab.status("a")["arbiter"]["accepted"] != accepted, PATIENCE, "the new arbiter to count")

    # A push stays unfinished while a node that has staged it says nothing.
    coordinator = lab.status("a")["coordinator"]
    assert coordinator != "c"
    text = (lab.layout.disk("a") / "hamgr.toml").read_bytes()
    with grpc.insecure_channel(f"unix:{lab.layout.admin_socket(coordinator)}") as channel:
        digest = AdminStub(channel).StageConfig(pb.StageConfigRequest(text=text + b"# more\n")).digest
        lab.node("c").kill_daemon(signal.SIGSTOP)
        switch = AdminStub(channel).SwitchConfig.future(pb.SwitchConfigRequest(digest=digest))
        lab.wait(lambda: lab.status(coordinator)["pushing"], PATIENCE, "the push to begin")
        desk.by_each_role("admin", "config withdraw", 0, "")
        assert not switch.result().done
    lab.node("c").power_off()
    lab.wait(lambda: state_of("c") == "dead", PATIENCE, "c to be dead")
    desk.by_each_role("admin", "fence ack c --yes", 0, "c")
    lab.wait(lambda: not lab.status("a")["pushing"], PATIENCE, "the push to end")
    assert (lab.layout.disk("a") / "hamgr.toml").read_bytes() == text
    desk.by_each_role("admin", "node remove c", 0, "-[node.c]")
    desk.settle("ab")

    lab.node("b").power_off()
    lab.wait(lambda: "hamgr confirm" in json.dumps(lab.status("a")), PATIENCE, "the question")
    desk.run("--cluster viewer confirm b", 1, "needs the role operator")
    desk.run("--cluster operator confirm b")
    lab.wait(lambda: state_of("b") == "fenced", PATIENCE, "b to be fenced")

    lab.arbiter.power_off()
    lab.wait(lambda: not lab.status("a")["quorate"], PATIENCE, "a to lose its quorum")
    desk.by_each_role("admin", "quorum override --yes --via a", 0, "")
    assert "in place of b, the arbiter" in lab.status("a")["override"]
