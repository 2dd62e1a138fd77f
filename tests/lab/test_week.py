"""The first week of an administrator with a cluster. Nothing ordinary in it costs a machine its power."""

from __future__ import annotations

import json
import signal
import socket
from contextlib import ExitStack

import own_systemd
import pytest
from clusters import ORDINARY, kinds, runs, watched
from conftest import LabFactory
from test_config_push import config_of, hamgr, push, settled

from hamgr.admin.service import CLIENTS
from hamgr.lab.lab import Lab
from hamgr.lab.plan import VIP

pytestmark = [*own_systemd.MARKS, pytest.mark.timeout(240)]

SITE = """
[Service]
ExecStartPre=/bin/sleep 1
ExecStart=/bin/sleep infinity
ExecStop=/bin/sleep 1
"""

LSB = """#!/bin/sh
# As people write them: nothing is said of a worker that does not run.
here=@HERE@/$(basename $0)
case $1 in
  start) [ ! -e $here.broken ] || { echo "no configuration" >&2; exit 6; }; sleep 98765 & echo $! >$here.pid ;;
  stop) kill $(cat $here.pid) ;;
  status) kill -0 $(cat $here.pid) ;;
esac
"""

CANT_TELL = """#!/bin/sh
echo "backup: no configuration" >&2
exit 4
"""

BOOT = f"""
{own_systemd.BOOT}
# The state of b lies on a small disk.
[ $NODE = b ] || exit 0
mkdir -p $HERE/small
mount @DISK@ $HERE/small
[ -e $HERE/small/state ] || cp -a $HERE/state $HERE/small/state
mount --bind $HERE/small/state $HERE/state
"""

GROUPS = f"""
[group.web]
nodes = ["a", "b"]
[[group.web.resource]]
kind = "vip"
address = "{VIP}/24"
interface = "eth0"
[[group.web.resource]]
kind = "systemd"
unit = "site"

[group.shop]
nodes = ["a", "b"]
[[group.shop.resource]]
kind = "lsb"
script = "@LAB@/shop"
monitor_interval = "500ms"

[group.mail]
nodes = ["b", "a"]
[[group.mail.resource]]
kind = "lsb"
script = "@LAB@/mail"
monitor_interval = "500ms"
"""

NEW_GROUPS = "".join(
    f"""
[group.{name}]
nodes = ["b", "a"]
[[group.{name}.resource]]
kind = "lsb"
script = "@LAB@/{name}"
monitor_interval = "500ms"
"""
    for name in ("worker", "backup")
)

TYPING_MISTAKES = (("fence", ""), ("fence", "bb"), ("standby", "c"), ("takeover", "wbe"), ("cleanup", "wbe"))


def well(cluster: Lab) -> bool:
    """As `hamgr status` says on each node in its first line."""
    return all(hamgr(cluster, node, "status").stdout.startswith("lab: all is well\n") for node in "ab")


def done(cluster: Lab, node: str, *words: str) -> None:
    asked = hamgr(cluster, node, *words)
    assert asked.returncode == 0, f"{words}: {asked.stderr}"


def all_at_home(cluster: Lab, **others: str) -> None:
    at_home = {"web": "a", "shop": "a", "mail": "b", **others}
    cluster.wait(runs(cluster, **at_home), 30, f"{at_home} to run")
    cluster.wait(lambda: well(cluster), 30, "`hamgr status` to say that all is well")


def change(cluster: Lab, text: str) -> None:
    pushed = push(cluster, "a", text)
    assert pushed.returncode == 0, pushed.stderr
    cluster.wait(lambda: settled(cluster, "a", "b"), 30, "the end of the push")


def mistakes_and_new_groups(cluster: Lab) -> None:
    for words in TYPING_MISTAKES:
        assert hamgr(cluster, "a", *words).returncode in (1, 2), words
    all_at_home(cluster)
    wanted = config_of(cluster, "a") + cluster.layout.placed(NEW_GROUPS)
    refused = push(cluster, "a", wanted)
    assert refused.returncode == 1
    assert "backup: no configuration" in refused.stderr
    change(cluster, wanted.replace("[group.backup]", "[group.backup]\nenabled = false"))
    cluster.wait(runs(cluster, web="a", worker="b"), 20, "the others to run")
    (cluster.layout.directory / "backup").write_text(cluster.layout.placed(LSB))
    change(cluster, wanted)
    all_at_home(cluster, worker="b", backup="b")


def services_that_are_slow_or_fail(cluster: Lab) -> None:
    for _ in range(2):
        own_systemd.restart(cluster, "a", "site")
    broken = cluster.layout.disk("a") / "shop.broken"
    broken.touch()
    cluster.node("a").exec(["sh", "-c", f"kill $(cat {cluster.layout.here}/shop.pid)"])
    cluster.wait(runs(cluster, web="a", shop="b"), 20, "shop to run where it can")
    broken.unlink()
    done(cluster, "b", "cleanup", "shop", "--node", "a")
    all_at_home(cluster)


def a_daemon_ends(cluster: Lab) -> None:
    owner = cluster.node("a")
    owner.kill_daemon(signal.SIGTERM)
    cluster.wait(runs(cluster, web="b", shop="b", mail="b"), 20, "all groups to run on b")
    owner.start_daemon()
    all_at_home(cluster)
    owner.kill_daemon()
    owner.start_daemon()
    all_at_home(cluster)


def a_full_disk(cluster: Lab) -> None:
    """That it is good again is told after half a minute, and looked at by the next day."""
    fill = cluster.layout.here / "state" / "fill"
    cluster.node("b").exec(["dd", "if=/dev/zero", f"of={fill}", "bs=4k"], check=False)
    done(cluster, "a", "takeover", "mail", "--node", "a")
    cluster.wait(lambda: not well(cluster), 20, "the full disk to be told")
    cluster.node("b").exec(["rm", str(fill)])
    cluster.wait(lambda: not cluster.status("a")["nodes"][1]["unfit"], 30, "b to run groups again")
    done(cluster, "a", "takeover", "mail", "--node", "b")


def a_monitor_that_closes_nothing(cluster: Lab) -> None:
    with ExitStack() as left_open:
        for _ in range(2 * CLIENTS):
            left_open.enter_context(socket.socket(socket.AF_UNIX)).connect(str(cluster.layout.admin_socket("a")))
        refused = hamgr(cluster, "a", "status")
        assert refused.returncode != 0
        assert "too many clients" in refused.stderr
        done(cluster, "b", "takeover", "web")
    cluster.wait(runs(cluster, web="b", shop="a"), 20, "web to run on b")


def planned_moves(cluster: Lab) -> None:
    done(cluster, "a", "standby", "b")
    cluster.wait(runs(cluster, web="a", shop="a", mail="a"), 20, "all to run on a")
    done(cluster, "a", "online", "b")
    all_at_home(cluster)


def test_a_week_fences_only_whom_the_administrator_names(
    shared_disk: None, no_control_groups: None, lab: LabFactory
) -> None:
    scripts = own_systemd.scripts(f"cat >site.service <<X\n[Unit]\nDefaultDependencies=no\n{SITE}X")
    scripts |= {"shop": LSB, "mail": LSB, "worker": LSB, "backup": CANT_TELL}
    cluster = lab(**ORDINARY, own_file=True, groups=GROUPS, boot=BOOT, scripts=scripts, shared_disk="8M")
    all_at_home(cluster)
    with watched(cluster):
        for day in (
            mistakes_and_new_groups,
            services_that_are_slow_or_fail,
            a_daemon_ends,
            a_full_disk,
            a_monitor_that_closes_nothing,
            planned_moves,
        ):
            day(cluster)
            assert not {"fence-asked", "self-fence", "node-dead"} & {*kinds(cluster, "a"), *kinds(cluster, "b")}, day
        done(cluster, "a", "fence", "b")
        cluster.wait(runs(cluster, web="a", shop="a", mail="a", worker="a", backup="a"), 20, "all to run on a")
        cluster.node("b").power_on()
        all_at_home(cluster, worker="b", backup="b")
    fences = json.loads(hamgr(cluster, "a", "fence", "history", "--json").stdout)["fences"]
    assert [(fence["node"], fence["by"], fence["outcome"]) for fence in fences] == [("b", "a", "confirmed")]
