"""`hamgr rehearse` for real: it agrees with what-if, it fails when it must, and it leaves this machine alone."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from clusters import promised
from rehearsed import CLUSTERS, REHEARSE, ends, heartbeats_files, rehearse

from hamgr.lab.namespaces import children, is_rootless

pytestmark = [pytest.mark.lab, pytest.mark.usefixtures("lab"), pytest.mark.timeout(300)]

CLASSIC = (CLUSTERS / "classic.toml").read_text()
QUICK = ("--start-time", "200ms", "--stop-time", "200ms", "--fence-time", "200ms")
PATIENCE = 90.0


def written(directory: Path, text: str) -> Path:
    (directory / "hamgr.toml").write_text(text)
    return directory / "hamgr.toml"


def agreed(report: dict[str, Any]) -> list[dict[str, tuple[str, str]]]:
    """The ends of all trials, each of which has gone as what-if foretold."""
    with promised():
        assert "two-owners" not in [trial["verdict"] for trial in report["trials"]]
    assert [trial for trial in report["trials"] if not trial["agrees"]] == []
    return [ends(trial["happened"]) for trial in report["trials"]]


def test_the_classic_pair_does_what_was_foretold_and_a_group_that_stays_down_fails_it(tmp_path: Path) -> None:
    faults = ("power-off a", "service-broken db b", "power-fail b")
    code, report = rehearse(CLUSTERS / "classic.toml", *faults, "--report", tmp_path / "report")
    assert agreed(report) == [
        {"web": ("a", "b"), "db": ("b", "b")},
        {"web": ("a", "a"), "db": ("b", "a")},
        {"web": ("a", "a"), "db": ("b", "")},
    ]
    assert (code, [trial["verdict"] for trial in report["trials"]]) == (1, ["passed", "passed", "needs-human"])
    assert "hamgr fence ack b" in report["trials"][2]["happened"]["waits"][0]
    assert json.loads((tmp_path / "report/report.json").read_text()) == report
    assert "3. power-fail b: NEEDS A HUMAN" in (tmp_path / "report/report.txt").read_text()
    assert 'failures="1"' in (tmp_path / "report/junit.xml").read_text()
    assert "a is off, confirmed" in (tmp_path / "report/logs/1/b.log").read_text()


def test_a_pair_from_heartbeats_files_does_what_was_foretold_without_root(tmp_path: Path) -> None:
    prefix = () if is_rootless() else ("setpriv", "--bounding-set", "-sys_admin")
    code, report = rehearse(heartbeats_files(tmp_path), "cut paul eth1", "power-off silas", prefix=prefix)
    assert (code, [found["postfix"] for found in agreed(report)]) == (0, [("silas", "silas"), ("silas", "paul")])


def test_five_nodes_over_two_sites_do_what_was_foretold() -> None:
    code, report = rehearse(CLUSTERS / "sites.toml", "site-cut south")
    assert (code, agreed(report)) == (0, [{"db": ("s1", "n1"), "web": ("n1", "n1"), "cache": ("n1", "n1")}])


def test_a_fence_device_that_lies_gives_two_owners_and_exit_code_1(tmp_path: Path) -> None:
    text = CLASSIC.partition("[fence.")[0].replace('fence_retry = "2s"', 'self_fence = "none"')
    text += '[fence.liar]\nnode = "a"\nagent = "fence_hamgr_null"\n'
    resources = {
        "four": 'kind = "vip", address = "10.0.0.100/24", conflict = "alert"',
        "six": 'kind = "vip", address = "fd00::100/64", interface = "eth0", conflict = "alert"',
        "service": 'kind = "lsb", script = "/etc/init.d/nginx"',
    }
    text += "".join(f"[group.{name}]\nresource = [{{ {table} }}]\n" for name, table in resources.items())
    text += '[group.apart]\nnodes = ["b"]\nresource = [{ kind = "vip", address = "10.0.0.101/24" }]\n'
    code, report = rehearse(written(tmp_path, text), "kill a", "--accept-foretold", *QUICK)
    (trial,) = report["trials"]
    assert (code, trial["verdict"]) == (1, "two-owners")
    assert [one["group"] for one in trial["happened"]["groups"] if one["two_owners"]] == list(resources)


@pytest.mark.root
@pytest.mark.usefixtures("shared_disk")
def test_real_nginx_and_mariadb_fail_over_and_write_nothing_on_this_machine(tmp_path: Path) -> None:
    if not all(Path("/etc/init.d", name).exists() for name in ("nginx", "mariadb")):
        pytest.skip("needs nginx-light and mariadb-server")
    checks = f"""
[[group.db.resource]]
kind = "check"
command = ["mariadb", "--execute", "INSERT INTO shop.sales VALUES (1)"]
[[group.web.resource]]
kind = "http"
url = "http://10.0.0.100/"
[[group.web.resource]]
kind = "hook"
start = ["touch", "/etc/{tmp_path.name}", "/var/log/{tmp_path.name}"]
strict = true
"""
    prepare = (
        "echo 'CREATE DATABASE shop;\nCREATE TABLE shop.sales (n INT);' >/tmp/shop.sql;"
        " chown mysql: /var/lib/mysql; mariadb-install-db --user=mysql --skip-test-db --extra-file=/tmp/shop.sql"
    )
    file = written(tmp_path, (CLASSIC + checks).replace('deadtime = "1s"', 'deadtime = "2s"'))
    data = files(Path("/var/lib/mysql"))
    real = ("--real", "web", "--real", "db", "--prepare", prepare)
    code, report = rehearse(file, "power-off b, service-dies web", *real)
    (trial,) = report["trials"]
    assert (code, ends(trial["happened"])) == (0, {"web": ("a", "a"), "db": ("b", "a")})
    assert all(group["outage"] > 0 for group in trial["happened"]["groups"])
    with promised():
        assert not any(Path(directory, tmp_path.name).exists() for directory in ("/etc", "/var/log"))
        assert files(Path("/var/lib/mysql")) == data


def files(directory: Path) -> dict[Path, tuple[int, int, int]]:
    stats = {path: path.lstat() for path in directory.rglob("*") if not path.is_dir()}
    return {path: (one.st_size, one.st_mtime_ns, one.st_atime_ns) for path, one in stats.items()}


def this_machine() -> list[str]:
    """Of other tests, nothing is in here."""
    commands = (["ip", "-brief", "address"], ["ip", "route", "show", "table", "all"], ["nft", "list", "ruleset"])
    found = [subprocess.run(command, capture_output=True, text=True, check=False).stdout for command in commands]
    mounts = Path("/proc/self/mounts").read_text().splitlines()
    return [*found, *(line for line in mounts if "pytest" not in line)]


def descendants(pid: int) -> list[int]:
    return [one for child in children(pid) for one in (child, *descendants(child))]


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def command_line(pid: int) -> str:
    try:
        return Path(f"/proc/{pid}/cmdline").read_text()
    except OSError:
        return ""


@contextmanager
def at_work(file: Path, *words: object) -> Iterator[subprocess.Popen[str]]:
    """A rehearsal that goes on for long."""
    command = [*REHEARSE, "--file", str(file), *QUICK, *map(str, words), *["standby two"] * 1000]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.mark.root
@pytest.mark.usefixtures("shared_disk")
def test_it_leaves_this_machine_alone_also_when_it_is_killed(tmp_path: Path) -> None:
    yours = tmp_path / "yours"
    yours.mkdir()
    for name in ("cluster.key", "hamgr.log", "sysrq-trigger", "watchdog", "disk", "tty", "ca.pem", "node.key"):
        (yours / name).write_text("untouched")
    for name in ("program", "fence_strip"):
        (yours / name).write_text(f"#!/bin/sh\ntouch {yours}/ran\n")
        (yours / name).chmod(0o755)
    file = written(tmp_path, (CLUSTERS / "everything.toml").read_text().replace('"/yours', f'"{yours}'))
    before = this_machine(), files(yours)
    with at_work(file, "--report", tmp_path / "report", "kill one.example.org") as process:
        until(lambda: (tmp_path / "report/report.json").exists() or process.poll() is not None)
        until(lambda: sum("hamgr.guard" in command_line(pid) for pid in descendants(process.pid)) == 2)
        inside = descendants(process.pid)
        daemon = next(pid for pid in inside if "hamgrd\0" in command_line(pid))
        root = Path(f"/proc/{daemon}/root")
        loops = [Path("/sys/block", one.name, "loop/backing_file") for one in (root / "dev").glob("loop*")]
        with promised():
            assert os.sched_getscheduler(daemon) == os.SCHED_OTHER
            assert not any((root / one).exists() for one in ("var", "run/systemd", "sys/class", yours.relative_to("/")))
            assert all(os.statvfs(root / one).f_flag & os.ST_RDONLY for one in ("etc", "usr", "proc/sys/kernel"))
            assert [one.name for one in (root / "dev").iterdir() if one.is_block_device()] == [
                one.parts[-3] for one in loops
            ]
            assert (this_machine(), files(yours)) == before
        assert len(loops) == 4
        process.kill()
        until(lambda: not any(map(command_line, inside)))
        until(lambda: not any(one.exists() and "hamgr-rehearsal" in one.read_text() for one in loops))
    with promised():
        assert (this_machine(), files(yours)) == before
    report = json.loads((tmp_path / "report/report.json").read_text())
    assert (report["trials"][0]["verdict"], report["passed"]) == ("passed", False)


def test_ctrl_c_ends_all_of_it_and_leaves_a_report(tmp_path: Path) -> None:
    file = written(tmp_path, CLASSIC.replace("[node.b]", "[node.two]").replace('"b"', '"two"'))
    with at_work(file, "--report", tmp_path / "report") as process:
        until(lambda: any("hamgrd\0" in command_line(pid) for pid in descendants(process.pid)))
        inside = descendants(process.pid)
        process.send_signal(signal.SIGINT)
        assert process.wait(PATIENCE) == 130
    assert not any(map(command_line, inside))
    assert "it was interrupted" in (tmp_path / "report/report.txt").read_text()
