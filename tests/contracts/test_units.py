"""What a real systemd calls stopped, and what hamgr makes of it: names that vanish, jobs of timers, empty umbrellas."""

from __future__ import annotations

import asyncio
import os
import shutil
import sys
import time
from collections.abc import AsyncIterator, Callable, Iterator
from pathlib import Path

import pytest
from booted import Booted, NotBooted, why_not

from hamgr.config.model import ResourceConfig
from hamgr.resources.resource import ResourceError, ResourceStatus, Surroundings
from hamgr.resources.systemd.unit import Systemd

pytestmark = [pytest.mark.root, pytest.mark.skipif(why_not() != "", reason=why_not())]

RUNNING, STOPPED, FAILED = ResourceStatus.RUNNING, ResourceStatus.STOPPED, ResourceStatus.FAILED
Make = Callable[..., Systemd]

DEBIAN = Path("/lib/systemd/system")
PG_CREATE = "/usr/bin/pg_createcluster"

OWN_DATABASES = """
for directory in /etc/postgresql /var/lib/postgresql /var/log/postgresql; do
  [ ! -d $directory ] || mount -t tmpfs -o mode=755 tmpfs $directory
done
"""
"""Nothing of this machine's is in sight, or written to."""

SLEEP = "[Service]\nExecStart=sleep 1000"


@pytest.fixture(scope="module")
def machine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Booted]:
    booted = Booted(tmp_path_factory.mktemp("systemd"), OWN_DATABASES)
    try:
        booted.boot()
        booted.write("server.service", f"{SLEEP}\n[Install]\nAlias=known-as.service")
        booted.write("other.service", SLEEP)
        booted.write("report.timer", "[Timer]\nOnActiveSec=0\nAccuracySec=1ms")
        booted.write("report.service", "[Service]\nType=oneshot\nExecStart=sleep 1000\nTimeoutStartSec=infinity")
        booted.write("spool.path", "[Path]\nPathExists=/run/spool")
        booted.write("spool.service", SLEEP)
        booted.write("door.socket", "[Socket]\nListenStream=/run/door\nAccept=yes")
        booted.write("door@.service", "[Service]\nExecStart=sleep 1000\nStandardInput=socket")
        booted.write("app.target", "Wants=db.service web.service\nAfter=db.service web.service")
        booted.write("db.service", SLEEP)
        booted.write("web.service", f"After=db.service\n{SLEEP}")
        # As Debian's postgresql.service and its instances, which take their time to end.
        booted.write(
            "umbrella.service", "Wants=umbrella@1.service\n[Service]\nType=oneshot\nExecStart=true\nRemainAfterExit=yes"
        )
        end = "ExecStop=sh -c 'until [ -e /run/may-end ]; do sleep 0.02; done'"
        booted.write("umbrella@.service", f"PartOf=umbrella.service\nBefore=umbrella.service\n{SLEEP}\n{end}")
        booted.write("gone.service", "[Service]\nExecStart=/opt/gone/server --all\nExecStartPost=-/opt/gone/tell")
        booted.write("may-be-gone.service", "[Service]\nType=oneshot\nExecStart=-/opt/gone/tell\nExecStart=/bin/true")
        booted.run("systemctl", "daemon-reload")
        yield booted
    except NotBooted as error:
        pytest.skip(f"no systemd can be booted here: {error}")
    finally:
        booted.end()


@pytest.fixture
async def unit(machine: Booted, tmp_path: Path) -> AsyncIterator[Make]:
    """`unit("good")`: the resource "it" of a life of hamgrd; in the end nothing of it runs."""
    made: list[Systemd] = []

    def make(name: str, state: str = "state") -> Systemd:
        config = ResourceConfig("it", "systemd", {"unit": name}, monitor_timeout=1.0)
        made.append(Systemd(config, Surroundings(state_dir=tmp_path / state), machine.places))
        return made[-1]

    (machine.root / "run/may-end").touch()
    yield make
    for one in made:
        await one.close()
    (machine.root / "run/may-end").touch()
    machine._enter(
        "systemctl",
        "stop",
        *(
            file.name
            for file in (machine.root / "etc/systemd/system").glob("*.*")
            if file.name not in ("dbus.service", "dbus.socket", "test.target")
        ),
    )


def state(machine: Booted, name: str) -> str:
    return machine.run("systemctl", "show", "--property=ActiveState", "--value", name).strip()


async def until(holds: Callable[[], bool], seconds: float = 20.0) -> None:
    async with asyncio.timeout(seconds):
        while not holds():  # noqa: ASYNC110 - another process does it
            await asyncio.sleep(0.01)


async def test_a_service_whose_alias_went_with_its_disabling_still_runs_and_can_be_stopped(
    machine: Booted, unit: Make
) -> None:
    machine.run("systemctl", "enable", "server.service")
    one = unit("known-as")
    await one.prepare()
    await one.start()
    machine.run("systemctl", "disable", "server.service")
    machine.run("systemctl", "daemon-reload")
    assert "not-found" in machine.run("systemctl", "show", "--property=LoadState", "known-as.service")
    for later in (one, unit("known-as"), unit("known-as", "wiped")):
        assert await later.status() is RUNNING
    await unit("known-as", "wiped").stop()
    assert state(machine, "server.service") == "inactive"
    assert await one.status() is STOPPED
    await one.start()
    assert state(machine, "server.service") == "active"


async def test_a_name_that_means_another_unit_now_hides_not_the_one_that_was_started(
    machine: Booted, unit: Make
) -> None:
    """The configuration was changed, or an alias points elsewhere."""
    await unit("server").start()
    changed = unit("other")
    assert await changed.status() is FAILED
    assert changed.reason == "other.service is inactive, but server.service, which belongs to it, is active (running)"
    await changed.stop()
    assert state(machine, "server.service") == "inactive"
    assert await changed.status() is STOPPED


async def test_a_service_whose_unit_file_is_gone_still_runs(machine: Booted, unit: Make) -> None:
    machine.write("short.service", SLEEP)
    machine.run("systemctl", "daemon-reload")
    one = unit("short")
    await one.start()
    (machine.root / "etc/systemd/system/short.service").unlink()
    machine.run("systemctl", "daemon-reload")
    assert await one.status() is RUNNING
    await one.stop()
    assert await one.status() is STOPPED


async def test_a_node_that_never_had_the_unit_is_not_running_it(unit: Make) -> None:
    """Its unit file and its program may lie on the disk that another node has."""
    one = unit("on-the-shared-disk")
    await one.prepare()
    assert await one.status() is STOPPED
    await one.stop()


async def test_with_a_timer_its_job_is_stopped_too(machine: Booted, unit: Make) -> None:
    one = unit("report.timer")
    await one.prepare()
    await one.start()
    await until(lambda: state(machine, "report.service") == "activating")
    assert await one.status() is RUNNING
    await one.stop()
    assert state(machine, "report.timer") == "inactive"
    assert state(machine, "report.service") == "failed", "by SIGTERM"
    assert await one.status() is STOPPED


async def test_a_job_that_outlived_its_timer_is_found_and_a_finished_one_is_no_failure(
    machine: Booted, unit: Make
) -> None:
    one = unit("report.timer")
    await one.start()
    await until(lambda: state(machine, "report.service") == "activating")
    machine.run("systemctl", "kill", "--signal=KILL", "report.service")
    await until(lambda: state(machine, "report.service") == "failed")
    assert await one.status() is RUNNING
    machine.run("systemctl", "start", "--no-block", "report.service")
    machine.run("systemctl", "stop", "report.timer")
    assert await one.status() is FAILED
    assert one.reason.startswith("report.timer is inactive, but report.service, which belongs to it, is activating")
    await one.stop()
    assert await one.status() is STOPPED


async def test_with_a_path_its_service_is_stopped_too(machine: Booted, unit: Make) -> None:
    one = unit("spool.path")
    await one.start()
    (machine.root / "run/spool").touch()
    try:
        await until(lambda: state(machine, "spool.service") == "active")
        await one.stop()
        assert state(machine, "spool.service") == "inactive"
    finally:
        (machine.root / "run/spool").unlink()


async def test_with_a_socket_its_connections_end_which_come_and_go_while_it_runs(machine: Booted, unit: Make) -> None:
    def connections() -> list[str]:
        return machine.run("systemctl", "list-units", "--no-legend", "--plain", "door@*").splitlines()

    one = unit("door.socket")
    await one.prepare()
    await one.start()
    connect = "import socket; s = socket.socket(socket.AF_UNIX); s.connect('/run/door')"
    for count in (1, 2, 3):
        machine.run(sys.executable, "-c", connect)
        await until(lambda count=count: len(connections()) == count)
        assert await one.status() is RUNNING
    machine.run("systemctl", "stop", connections()[0].split()[0])
    assert await one.status() is RUNNING
    await one.stop()
    assert connections() == []


async def test_what_a_target_started_is_watched_and_stopped_with_it(machine: Booted, unit: Make) -> None:
    machine.run("systemctl", "start", "db.service")
    one = unit("app.target")
    await one.prepare()
    await one.start()
    assert await one.status() is RUNNING
    machine.run("systemctl", "kill", "--signal=KILL", "web.service")
    await until(lambda: state(machine, "web.service") == "failed")
    assert await one.status() is FAILED
    assert one.reason == "web.service, which belongs to app.target, is failed: signal, status 9"
    await one.start()
    assert await one.status() is RUNNING
    later = unit("app.target")
    await later.stop()
    assert state(machine, "web.service") == "inactive"
    assert state(machine, "db.service") == "active", "which ran before, for somebody else"


async def test_an_umbrella_is_stopped_when_what_is_under_it_has_ended(machine: Booted, unit: Make) -> None:
    one = unit("umbrella")
    await one.prepare()
    await one.start()
    (machine.root / "run/may-end").unlink()
    stop = asyncio.create_task(one.stop())
    await until(lambda: state(machine, "umbrella.service") == "inactive")
    assert await unit("umbrella").status() is FAILED
    assert not stop.done()
    (machine.root / "run/may-end").touch()
    await stop
    assert state(machine, "umbrella@1.service") == "inactive"


async def test_a_death_under_an_umbrella_is_told_at_once(machine: Booted, unit: Make) -> None:
    told: asyncio.Queue[str] = asyncio.Queue()
    one = unit("umbrella")
    one.watch(told.put_nowait)
    await one.prepare()
    await one.start()
    machine.run("systemctl", "restart", "umbrella@1.service")
    assert await one.status() is RUNNING
    assert told.empty(), "a restart by hand is no death"
    machine.run("systemctl", "kill", "--signal=KILL", "umbrella@1.service")
    why = "umbrella@1.service, which belongs to umbrella.service, is failed: signal, status 9"
    assert await asyncio.wait_for(told.get(), 10) == why
    assert await one.status() is FAILED
    await one.stop()
    await one.start()
    assert await one.status() is RUNNING


@pytest.mark.skipif(not Path(PG_CREATE).exists(), reason=f"needs {PG_CREATE} (postgresql)")
async def test_debians_postgresql_is_its_servers(machine: Booted, unit: Make) -> None:
    """postgresql.service runs /bin/true; the server is postgresql@15-main.service."""
    versions = sorted(os.listdir("/usr/lib/postgresql"))
    units = machine.root / "etc/systemd/system"
    for name in ("postgresql.service", "postgresql@.service"):
        shutil.copy(DEBIAN / name, units)
    machine.run("pg_createcluster", versions[-1], "main")
    machine.run("/lib/systemd/system-generators/postgresql-generator", "/etc/systemd/system")
    machine.run("systemctl", "daemon-reload")
    server = f"postgresql@{versions[-1]}-main.service"
    one = unit("postgresql")
    await one.prepare()
    assert await one.status() is STOPPED
    await one.start()
    assert await one.status() is RUNNING
    assert state(machine, server) == "active"
    machine.run("systemctl", "kill", "--signal=KILL", server)
    await until(lambda: state(machine, server) == "failed")
    assert await one.status() is FAILED
    assert server in one.reason
    await one.stop()
    assert await one.status() is STOPPED
    await one.start()
    await one.stop()
    assert state(machine, server) == "inactive"
    (machine.root / f"etc/postgresql/{versions[-1]}/main/postgresql.conf").write_text("nonsense\n")
    with pytest.raises(ResourceError, match=server):
        await one.start()
    await one.stop()


EMERGENCY = """
import sys
from hamgr.guard.ending import end
for text in end([("unit", sys.argv[1], sys.argv[2])]):
    print(text)
"""


@pytest.mark.parametrize(
    ("name", "works"),
    [
        ("report.timer", "report.service"),
        ("umbrella.service", "umbrella@1.service"),
        ("app.target", "web.service"),
        ("known-as.service", "server.service"),
    ],
)
async def test_the_guard_ends_what_works_for_a_unit(machine: Booted, tmp_path: Path, name: str, works: str) -> None:
    around = Surroundings(state_dir=machine.root / "run/state")
    one = Systemd(ResourceConfig("it", "systemd", {"unit": name}), around, machine.places)
    try:
        await one.prepare()
        await one.start()
        await until(lambda: state(machine, works) in ("active", "activating"))
        assert await one.status() is RUNNING
        ((_kind, unit, mark),) = one.emergency()
        began = time.monotonic()
        mark = mark.removeprefix(str(machine.root))
        said = await asyncio.to_thread(machine.run, sys.executable, "-c", EMERGENCY, unit, mark)
        assert f"unit {works} is killed" in said
        assert time.monotonic() - began < 5
        assert await one.status() is STOPPED
    finally:
        await one.stop()
        await one.close()


@pytest.mark.parametrize(
    ("name", "told"),
    [
        ("gone", "gone.service can't start: /opt/gone/server is not here, or not executable"),
        ("may-be-gone", ""),
        ("server", ""),
        ("nobody-knows", ""),
    ],
)
def test_a_unit_without_its_program_is_known_before_it_is_needed(machine: Booted, name: str, told: str) -> None:
    asked = f"from hamgr.resources.systemd.kind import missing_program as m; print(m({{'unit': {name!r}}}))"
    assert machine.run(sys.executable, "-c", asked).strip() == told
