"""Services that say "stopped" and run, with each kind that runs programs; each a real process."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hamgr.config.model import OptionValue, ResourceConfig
from hamgr.machine.processes import find
from hamgr.resources.descendants import Descendants, inheriting
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.resources.ocf import calls
from hamgr.resources.resource import Explaining, Resource, ResourceError, ResourceStatus, Surroundings

RUNNING, STOPPED, FAILED = ResourceStatus.RUNNING, ResourceStatus.STOPPED, ResourceStatus.FAILED

PIDS = ("pid", "helper")

SCRIPT = """#!/bin/sh
here={here}
case $1 in
  start) [ -e $here/pid ] || {{ setsid sleep 1000 >/dev/null 2>&1 & echo $! >$here/pid; }}; {more} ;;
  stop) [ ! -e $here/pid ] || kill $(cat $here/pid); rm -f $here/pid ;;
  status | monitor) [ -e $here/pid ] && kill -0 $(cat $here/pid) 2>/dev/null && echo running || exit {stopped} ;;
esac
"""
"""As most init scripts: it knows its service by a pid file."""

HELPER = "[ -e $here/helper ] || { setsid sleep 1001 >/dev/null 2>&1 & echo $! >$here/helper; }"

OPTIONS: dict[str, Callable[[Path], dict[str, OptionValue]]] = {
    "lsb": lambda script: {"script": str(script), "args": []},
    "heartbeat": lambda script: {"script": str(script), "args": [], "directory": "/etc/ha.d"},
    "command": lambda script: {
        "start": [str(script), "start"],
        "stop": [str(script), "stop"],
        "check": [str(script), "status"],
        "stopped_code": 3,
        "environment": {},
    },
    "ocf": lambda script: {"agent": "ocf:own:script", "ocf_root": str(script.parents[2])},
}

kinds = pytest.mark.parametrize("kind", OPTIONS)


class Service:
    """A resource in the lives of hamgrd."""

    def __init__(self, here: Path, kind: str, more: str) -> None:
        self.here, self.kind = here, kind
        self.script = here / "resource.d/own/script"
        self.script.parent.mkdir(parents=True)
        self.script.write_text(SCRIPT.format(here=here, more=more, stopped=7 if kind == "ocf" else 3))
        self.script.chmod(0o755)

    def life(self) -> Resource:
        config = ResourceConfig("service", self.kind, OPTIONS[self.kind](self.script), stop_timeout=5.0)
        return RESOURCE_KINDS[self.kind].build(config, Surroundings(group="g", state_dir=self.here / "state"))

    def pid(self, name: str = "pid") -> int:
        return int((self.here / name).read_text())


Make = Callable[..., Service]


@pytest.fixture
def service(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Make]:
    """`service("lsb")`; what its start left running does not outlive the test."""
    monkeypatch.setattr(calls, "RUN_DIRECTORY", tmp_path / "run")
    yield lambda kind, more="true": Service(tmp_path, kind, more)
    for name in (*PIDS, "lost"):
        if (tmp_path / name).exists() and alive(pid := int((tmp_path / name).read_text())):
            os.kill(pid, signal.SIGKILL)


def alive(pid: int) -> bool:
    process = find(pid)
    return process is not None and process.alive


@kinds
async def test_one_that_lost_its_pid_file_is_not_stopped_until_it_is(service: Make, kind: str) -> None:
    made = service(kind)
    one = made.life()
    await one.prepare()
    await one.start()
    assert await one.status() is RUNNING
    (made.here / "pid").rename(made.here / "lost")
    for resource in (one, made.life()):
        await resource.prepare()
        assert await resource.status() is FAILED
        assert isinstance(resource, Explaining)
        assert f"left sleep (pid {made.pid('lost')}) running" in resource.reason
    await one.stop()
    assert not alive(made.pid("lost"))
    assert await one.status() is STOPPED


@kinds
async def test_what_it_leaves_on_purpose_is_left_and_hinders_nobody(service: Make, kind: str) -> None:
    made = service(kind, HELPER)
    one = made.life()
    await one.prepare()
    await one.start()
    await one.stop()
    assert alive(made.pid("helper"))
    for resource in (one, made.life()):
        await resource.prepare()
        assert await resource.status() is STOPPED
        await resource.stop()
    assert alive(made.pid("helper"))


@kinds
async def test_a_resource_without_processes_may_leave_a_daemon_for_all(service: Make, kind: str) -> None:
    """As lvm leaves dmeventd: it is not what was stopped."""
    made = service(kind)
    start = f"start) touch $here/on; {HELPER} ;; stop) rm -f $here/on ;; *) [ -e $here/on ] || exit 3 ;;"
    if kind == "ocf":
        start = start.replace("exit 3", "exit 7")
    made.script.write_text(f"#!/bin/sh\nhere={made.here}\ncase $1 in {start} esac\n")
    one = made.life()
    await one.prepare()
    await one.start()
    await one.stop()
    assert alive(made.pid("helper"))
    assert await one.status() is STOPPED


@kinds
async def test_a_stop_that_only_asks_for_the_end_is_waited_for(service: Make, kind: str) -> None:
    made = service(kind)
    slow = "sh -c 'trap \"sleep 0.5; exit\" TERM; while :; do sleep 0.01; done'"
    text = made.script.read_text().replace("sleep 1000", slow).replace("; rm -f $here/pid", "")
    made.script.write_text(text)
    one = made.life()
    await one.prepare()
    await one.start()
    await one.stop()
    assert not alive(made.pid())


@kinds
async def test_a_stop_that_does_nothing_is_made_up_for(service: Make, kind: str) -> None:
    made = service(kind)
    one = made.life()
    await one.prepare()
    await one.start()
    made.script.write_text(made.script.read_text().replace("stop)", "stop) exit 0;"))
    await one.stop()
    assert not alive(made.pid())


@kinds
async def test_a_stop_after_which_it_runs_has_failed(service: Make, kind: str) -> None:
    """Nothing of it can be ended here: it is no process."""
    made = service(kind)
    one = made.life()
    await one.prepare()
    made.script.write_text("#!/bin/sh\necho running")
    with pytest.raises(ResourceError, match="its stop succeeded, but its status still says that it runs"):
        await one.stop()


@pytest.mark.parametrize("kind", ["lsb", "heartbeat", "command"])
async def test_with_the_state_directory_and_the_script_gone_it_still_runs(service: Make, kind: str) -> None:
    made = service(kind)
    await made.life().start()
    shutil.rmtree(made.here / "state")
    (made.here / "pid").rename(made.here / "lost")
    assert await made.life().status() is FAILED
    made.script.unlink()
    with pytest.raises(ResourceError, match="No such file"):
        await made.life().status()
    os.kill(made.pid("lost"), signal.SIGKILL)
    async with asyncio.timeout(10):
        while alive(made.pid("lost")):  # noqa: ASYNC110 - the kernel does it
            await asyncio.sleep(0.01)
    assert await made.life().status() is STOPPED


CHILD = """
import asyncio, subprocess, sys
from pathlib import Path
from hamgr.resources.descendants import Descendants
one = Descendants(Path(sys.argv[1]))
guard = subprocess.Popen(["sleep", "1000"])
print(len(asyncio.run(one.alive())))
guard.kill()
"""


def test_a_hamgrd_that_was_started_from_a_service_is_no_part_of_it(tmp_path: Path) -> None:
    """As by a job of a cron that is in a group."""
    with inheriting(Descendants(tmp_path).number, os.environ) as environment:
        command = [sys.executable, "-c", CHILD, str(tmp_path)]
        hamgrd = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE)
    assert hamgrd.communicate(timeout=60)[0] == b"0\n"
