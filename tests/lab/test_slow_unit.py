"""A database that takes longer to end than most services, and no longer than systemd lets it, is moved as planned."""

from __future__ import annotations

import time

import own_systemd
import pytest
from clusters import ORDINARY, kinds, runs
from conftest import LabFactory
from test_config_push import hamgr

pytestmark = [*own_systemd.MARKS, pytest.mark.timeout(240)]

STOP = 22
"""Seconds: more than the 20 that a resource has by default."""

UNIT = f"""cat >db.service <<X
[Unit]
DefaultDependencies=no
[Service]
ExecStart=/bin/sleep infinity
ExecStop=/bin/sleep {STOP}
X"""

GROUP = """
[group.db]
auto_failback = false
[[group.db.resource]]
kind = "systemd"
unit = "db"
"""


def test_a_standby_waits_for_a_unit_as_long_as_systemd_does(no_control_groups: None, lab: LabFactory) -> None:
    cluster = lab(**ORDINARY, groups=GROUP, boot=own_systemd.BOOT, scripts=own_systemd.scripts(UNIT))
    cluster.wait(runs(cluster, db="a"), 60, "db to run on a")
    began = time.monotonic()
    asked = hamgr(cluster, "b", "standby", "a")
    assert (asked.returncode, asked.stdout) == (0, "a is on standby; db runs on b\n"), asked.stderr
    assert time.monotonic() - began > STOP
    assert runs(cluster, db="b")()
    assert cluster.node("a").is_on()
    assert not {"fence-asked", "self-fence", "group-failed"} & {*kinds(cluster, "a"), *kinds(cluster, "b")}
