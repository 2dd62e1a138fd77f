"""The drills find each fault that is planted for them, tell it once with its cure, and harm nobody."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from clusters import ORDINARY, insist, kinds, watched

from hamgr.lab.lab import Lab
from hamgr.lab.plan import VIP

pytestmark = [pytest.mark.lab, pytest.mark.root]

NOTE = '#!/bin/sh\necho "$HAMGR_REPORTER $HAMGR_EVENT $HAMGR_TEXT" >>@LAB@/told\n'
COPY = """#!/bin/sh
cd @HERE@
case $1 in
  meta-data) echo '<resource-agent name="copy"><actions><action name="promote"/><action name="demote"/></actions>
    </resource-agent>' ;;
  start | demote) echo 0 >role ;;
  promote) echo 8 >role ;;
  stop) rm -f role ;;
  monitor) [ -e role ] || exit 7
    if [ -e behind ]; then crm_master -v -1; else crm_master -v 5; fi
    exit $(cat role) ;;
esac
"""
"""A promotable agent, whose data is old while the file `behind` is there."""
GROUPS = f"""
[group.web]
auto_failback = false
restarts = 0
[[group.web.resource]]
kind = "ocf"
agent = "ocf:own:copy"
ocf_root = "@LAB@/ocf"
promotable = true
monitor_interval = "1s"
[[group.web.resource]]
kind = "vip"
address = "{VIP}/24"
interface = "eth0"
[[group.web.resource]]
kind = "lsb"
script = "@HERE@/service"
args = ["--config=@HERE@/web.conf"]
start_timeout = "90s"
[alert.ops]
program = "@LAB@/note"
[drill]
start_delay = "3s"
link_time = "2s"
stay = "200ms"
window = "@WINDOW@"
[drill.group.web]
files = ["@HERE@/site"]
exclude = ["@HERE@/site/name"]
fresh = {{ "@HERE@/synced" = "1h" }}
handover = true
"""
BOOT = """cd $HERE
rm -f role up
[ ! -e service ] || exit 0
cat >service <<X
#!/bin/sh
DAEMON=$HERE/bin/webd
cd $HERE
case "\\$*" in
  *start*) while [ -e gate ]; do touch waiting; sleep 0.05; done
           [ ! -e broken ] || { echo no licence; exit 1; }; touch up ;;
  *stop*) rm -f up ;;
  *) [ -e up ] || exit 3 ;;
esac
X
chmod 755 service
mkdir bin site
cp /bin/true bin/webd
echo 'password = hunter2' >web.conf
echo hello >site/index.html
echo $NODE >site/name
touch synced
"""

Row = dict[str, Any]


def open_window() -> str:
    return "-".join(time.strftime("%H:%M", time.localtime(time.time() + seconds)) for seconds in (-7200, 7200))


def command(lab: Lab, *words: str) -> list[str]:
    return ["hamgr", "--socket", str(lab.layout.here / "admin.sock"), *words]


def hamgr(lab: Lab, node: str, *words: str) -> subprocess.CompletedProcess[str]:
    return lab.node(node).exec(command(lab, *words), check=False, timeout=180)


def results(lab: Lab, node: str, *words: str) -> list[Row]:
    return list(json.loads(hamgr(lab, node, "drill", "--json", *words).stdout or '{"results": []}')["results"])


def handover(lab: Lab, node: str) -> list[Row]:
    return [row for row in results(lab, node) if row["proof"] == "handover"]


def told(lab: Lab, *words: str) -> list[str]:
    file = lab.layout.directory / "told"
    return [line for line in file.read_text().splitlines() if all(word in line for word in words)]


def arrives(lab: Lab, *words: str) -> None:
    lab.wait(lambda: bool(told(lab, *words)), 30, f"an alert with {words}")


def web(lab: Lab, node: str) -> tuple[str, str]:
    """Who runs it, and where it is held."""
    (group,) = lab.status(node)["groups"]
    return group["owner"], group["held"]


def moves(lab: Lab) -> list[str]:
    entries = json.loads(hamgr(lab, "b", "audit", "--json").stdout)["entries"]
    return [f"{one['what']}: {one['text']}" for one in entries if one["who"] == "hamgr drill"]


@contextmanager
def half_way(lab: Lab, asked: str) -> Iterator[None]:
    """Inside, a hand-over has stopped web on a, and b is starting it."""
    gate, waiting = lab.layout.disk("b") / "gate", lab.layout.disk("b") / "waiting"
    waiting.unlink(missing_ok=True)
    gate.touch()
    words = lab.node(asked).command(command(lab, "drill", "run", "handover", "--yes"))
    with subprocess.Popen(words, env=lab.environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as running:
        try:
            lab.wait(lambda: waiting.exists() or running.poll() is not None, 90, "b to start web")
            assert waiting.exists(), running.communicate()[0]
            yield
        finally:
            gate.unlink()
            running.kill()
    lab.wait(lambda: {row["result"] for row in handover(lab, asked)} & {"running"} == set(), 90, "its end")


@pytest.mark.timeout(400)
def test_the_drills_find_what_was_planted_and_a_hand_over_always_comes_to_an_end(lab: Callable[..., Lab]) -> None:
    groups = GROUPS.replace("@WINDOW@", open_window())
    cluster = lab(**ORDINARY, groups=groups, boot=BOOT, scripts={"note": NOTE, "ocf/resource.d/own/copy": COPY})
    with watched(cluster):
        the_calendar_proves_all_and_hands_over(cluster)
    with watched(cluster) as client:
        client.wait_for_answer("a")
        planted_faults_are_told_once_and_again_when_mended(cluster)
    assert client.outages(1.0) == []
    assert len(moves(cluster)) == 3
    with watched(cluster):
        a_reserve_that_fails_sends_the_group_home(cluster)
        an_operators_hold_stays(cluster)
        the_next_coordinator_finishes(cluster)
    assert [node for node in "ab" if "fault of hamgr" in cluster.node(node).log()] == []


def the_calendar_proves_all_and_hands_over(lab: Lab) -> None:
    lab.wait(lambda: "release web" in lab.node("a").log() + lab.node("b").log(), 90, "the hand-over of the window")
    lab.wait(lambda: {row["result"] for row in results(lab, "b")} == {"passed"}, 30, "all proofs to pass")
    rows = results(lab, "b")
    assert {row["proof"] for row in rows} == {"fence", "reserve", "links", "arbiter", "handover"}
    assert all(row["time"] < time.time() < row["due"] for row in rows if row["proof"] != "fence")
    home, held = web(lab, "b")  # the node whose agent was ready first
    (reserve,) = {"a", "b"} - {home}
    assert f"web went from {home} to {reserve} and back; the outage was " in rows[-1]["text"]
    there, back, release = moves(lab)
    assert there.startswith(f"takeover web --node {reserve}: web runs on {reserve} after ")
    assert back.startswith(f"takeover web --node {home}: web runs on {home} after ")
    assert release.startswith("release web")
    assert (held, told(lab, "drill-")) == ("", [])
    insist(lab, "a", "takeover", "web", "--node", "a")
    insist(lab, "a", "release", "web")


def planted_faults_are_told_once_and_again_when_mended(lab: Lab) -> None:
    b, here = lab.layout.disk("b"), lab.layout.here
    (b / "web.conf").write_text("password = hunter3\n")
    (b / "site" / "index.html").rename(b / "index.html")
    (b / "bin" / "webd").rename(b / "webd")
    os.utime(b / "synced", (0, time.time() - 3 * 3600))
    (b / "behind").touch()
    lab.wait(lambda: "may be older" in str(lab.status("a")["groups"]), 30, "the agent to find its data old")
    lab.cut("b", "ha")
    lab.cut("b", "mgmt")
    lab.bmc("b").hang()
    found = hamgr(lab, "a", "drill", "run")
    assert found.returncode == 1
    assert "hunter" not in found.stdout
    for event, fault, cure in (
        (
            "b drill-failed",
            f"{here}/bin/webd is missing on b, but a has it (and 2 more",
            "exclude in [drill.group.web]",
        ),
        ("b drill-failed", "synced on b is 3 hours old, allowed 1h", "Mend the job that copies the data to b"),
        ("b drill-failed", "its data here may be older", "connect it and let it catch up"),
        ("a drill-failed", "a did not hear b on ha", "Check the cables, switch ports and firewalls of link ha"),
        ("b drill-failed", "b did not hear a on ha", "Check the cables, switch ports and firewalls of link ha"),
        ("b drill-failed", "b does not reach the arbiter", "firewalls from b to 10.77.9.10 port 5410"),
        ("a fence-device-failed", "fence device bmc-b of b", "Repair it before b fails"),
    ):
        arrives(lab, event, fault, cure)
        assert cure in found.stdout
    assert f"{here}/web.conf differs between a and b" in found.stdout
    assert f"{here}/site/index.html is missing on b" in found.stdout
    assert hamgr(lab, "b", "drill").returncode == 1

    lab.heal()
    lab.bmc("b").normal()
    lab.wait(lambda: lab.status("b")["arbiter"]["connected"], 30, "b to reach the arbiter")
    refused = hamgr(lab, "b", "drill", "run", "handover", "--yes")
    assert refused.returncode == 1
    assert "the proof reserve has not passed on b" in refused.stdout

    (b / "web.conf").write_text("password = hunter2\n")
    (b / "index.html").rename(b / "site" / "index.html")
    (b / "webd").rename(b / "bin" / "webd")
    (b / "synced").touch()
    (b / "behind").unlink()
    lab.wait(lambda: "may be older" not in str(lab.status("a")["groups"]), 30, "the agent to find its data fresh")
    assert hamgr(lab, "b", "drill", "run", "reserve").returncode == 0
    for mended in (
        "b drill-ok drill reserve",
        "a drill-ok drill links",
        "b drill-ok drill links",
        "drill-ok drill arb",
    ):
        arrives(lab, mended)
    assert len(told(lab, "drill-failed")) == 6


def a_reserve_that_fails_sends_the_group_home(lab: Lab) -> None:
    broken = lab.layout.disk("b") / "broken"
    broken.touch()
    failed = hamgr(lab, "b", "drill", "run", "handover", "--yes")
    assert failed.returncode == 1
    arrives(lab, "drill-failed drill handover of web", "no licence", "hamgr cleanup web --node b")
    assert web(lab, "b") == ("a", "")
    assert lab.owners() == ["a"]
    broken.unlink()
    insist(lab, "a", "cleanup", "web", "--node", "b")


def an_operators_hold_stays(lab: Lab) -> None:
    takeover = lab.node("b").command(command(lab, "takeover", "web", "--node", "b"))
    with half_way(lab, "b"):
        operator = subprocess.Popen(takeover, env=lab.environment, stdout=subprocess.DEVNULL)
        lab.wait(
            lambda: hamgr(lab, "a", "audit", "--json").stdout.count('"running"') >= 2, 30, "the operator's request"
        )
    assert operator.wait(60) == 0
    assert web(lab, "b") == ("b", "b")
    assert "so the drill left it alone" in handover(lab, "a")[-1]["text"]
    insist(lab, "a", "takeover", "web", "--node", "a")
    assert "an operator holds web on a" in hamgr(lab, "a", "drill", "run", "handover", "--yes").stdout
    assert web(lab, "b") == ("a", "a")
    insist(lab, "a", "release", "web")
    insist(lab, "a", "maintenance", "on", "--group", "web")
    assert "but group web is in maintenance" in hamgr(lab, "b", "drill", "run", "handover", "--yes").stderr
    insist(lab, "a", "maintenance", "off", "--group", "web")


def the_next_coordinator_finishes(lab: Lab) -> None:
    def of_links() -> list[tuple[float, float]]:
        return [(row["time"], row["due"]) for row in results(lab, "b") if (row["proof"], row["node"]) == ("links", "a")]

    if lab.status("b")["coordinator"] == "b":
        lab.node("b").kill_daemon(signal.SIGTERM)
        lab.wait(lambda: not lab.layout.daemon_pid("b").exists(), 30, "b to leave")
        lab.wait(lambda: lab.status("a")["coordinator"] == "a", 30, "a to lead")
        lab.node("b").start_daemon()
        lab.wait(lambda: hamgr(lab, "b", "drill", "run", "reserve").returncode == 0, 60, "b to be a reserve again")
    with half_way(lab, "b"):
        before = of_links()
        lab.node("a").power_off()
        lab.wait(lambda: "fence-confirmed" in kinds(lab, "b"), 30, "b to fence a")
        assert web(lab, "b") == ("b", "b")
        assert "no results from a: a is not online" in hamgr(lab, "b", "drill").stdout
        lab.node("a").power_on()
        lab.wait(lambda: lab.status("b")["nodes"][0]["state"] == "online", 60, "a to be back")
    arrives(lab, "b drill-failed drill handover of web", "was interrupted")
    assert web(lab, "b") == ("a", "")
    assert lab.owners() == ["a"]
    assert of_links() == [pytest.approx(times, abs=1) for times in before]
    assert all(row["due"] > time.time() for row in handover(lab, "a")), "the window is open, and has had its turn"
