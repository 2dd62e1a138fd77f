"""The audit record and the report of a real cluster, on the nodes and from the client."""

from __future__ import annotations

import json
import subprocess
import tarfile
from collections.abc import Callable
from pathlib import Path

import pytest

from hamgr.lab.lab import Lab
from hamgr.lab.plan import CLIENT, Fencing, node_address

SECRET = "zq-planted-secret"

GROUPS = f"""
[group.slow]
nodes = ["a", "b"]
auto_failback = false

[[group.slow.resource]]
kind = "command"
start = ["touch", "@HERE@/runs"]
stop = ["sh", "-c", "while test -e @HERE@/hangs; do sleep 0.2; done; rm -f @HERE@/runs"]
check = ["test", "-e", "@HERE@/runs"]
stopped_code = 1
stop_timeout = "100s"

[group.talkative]
nodes = ["b"]
restarts = 0

[[group.talkative.resource]]
kind = "command"
start = ["sh", "-c", "echo no way with $ACCOUNT; false"]
stop = ["true"]
check = ["false"]
stopped_code = 1
environment = {{ ACCOUNT = "{SECRET}" }}
"""


def hamgr(lab: Lab, machine: str, *words: str) -> list[str]:
    if machine == CLIENT:
        return ["env", f"XDG_CONFIG_HOME={lab.layout.here}", "hamgr", *words]
    return ["hamgr", "--config", str(lab.layout.config), *words]


def run(lab: Lab, machine: str, *words: str, check: bool = True) -> str:
    return lab.node(machine).exec(hamgr(lab, machine, *words), check=check, timeout=120).stdout


def wait_for_entry(lab: Lab, node: str, /, **fields: str) -> None:
    def is_there() -> bool:
        return any(fields.items() <= one.items() for one in json.loads(run(lab, node, "audit", "--json"))["entries"])

    lab.wait(is_there, 60, f"{fields} in the audit record of {node}")


def log_in(lab: Lab, role: str) -> None:
    words = ("login", node_address("b", "lan"), str(lab.layout.here / f"{role}.pem"), "--name", role)
    lab.wait(lambda: not lab.client.exec(hamgr(lab, CLIENT, *words), check=False).returncode, 60, "the admin port")


def report(lab: Lab, machine: str, file: Path, *options: str) -> dict[str, str]:
    run(lab, machine, *options, "report", str(file))
    with tarfile.open(file) as tar:
        files = {one.name.partition("/")[2]: tar.extractfile(one).read().decode() for one in tar}
    assert [name for name, text in files.items() if SECRET in text] == []
    return files


@pytest.mark.timeout(300)
def test_the_record_and_the_report_outlive_a_node(lab: Callable[..., Lab], tmp_path: Path) -> None:
    times = {"warntime": "2s", "deadtime": "4s", "lease": "12s", "initdead": "30s"}
    up = lab(admin=True, fencing=Fencing.NULL, groups=GROUPS, **times)
    a = up.node("a")
    up.wait(lambda: "slow runs on a" in a.log() and SECRET in up.node("b").log(), 60, "both groups to be tried")
    log_in(up, "viewer")
    log_in(up, "admin")

    run(up, CLIENT, "--cluster", "viewer", "--via", "b", "release", "slow", check=False)
    wait_for_entry(up, "a", who="viewer", node="b", what="release slow", result="denied")
    wait_for_entry(up, "a", node="b", what="init", result="done")

    files = report(up, "a", tmp_path / "both")
    assert "no way with ***" in files["b/hamgrd.log"]
    assert "no way with ***" in files["b/events.txt"]
    assert "seen from b" in files["b/status.txt"]

    a.exec(["touch", str(up.layout.here / "hangs")])
    with subprocess.Popen(a.command(hamgr(up, "a", "standby", "--force")), env=up.environment):
        try:
            wait_for_entry(up, "b", what="standby a --force", result="running")
        finally:
            a.power_off()
    wait_for_entry(up, "b", what="standby a --force", result="unknown")

    files = report(up, CLIENT, tmp_path / "survivor", "--cluster", "admin", "--via", "b")
    assert "a: everything: b does not hear its hamgrd" in files["CONTENTS.txt"]

    up.wait(lambda: "slow runs on b" in up.node("b").log(), 60, "the takeover")
    run(up, CLIENT, "--cluster", "admin", "--via", "b", "release", "slow")
    (up.layout.disk("a") / "hangs").unlink()
    a.power_on()
    wait_for_entry(up, "a", who="admin", what="release slow", result="done")

    up.node("b").kill()
    files = report(up, "b", tmp_path / "without hamgrd")
    assert "standby a" in files["b/audit.txt"]
    assert json.loads(files["b/fences.json"])["fences"][0]["node"] == "a"
