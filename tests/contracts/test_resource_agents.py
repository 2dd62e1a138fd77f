"""What Debian's OCF agents say of a service that died behind their back, or of which they lost sight, and what hamgr
then believes."""

from __future__ import annotations

import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from hamgr.config.model import ResourceConfig
from hamgr.machine.processes import find, of_session
from hamgr.resources.kinds import RESOURCE_KINDS
from hamgr.resources.ocf import calls
from hamgr.resources.resource import Explaining, Resource, ResourceStatus, Surroundings

RUNNING, STOPPED, FAILED = ResourceStatus.RUNNING, ResourceStatus.STOPPED, ResourceStatus.FAILED

pytestmark = [
    pytest.mark.root,
    pytest.mark.skipif(os.geteuid() != 0, reason="agents expect to be root"),
    pytest.mark.skipif(
        not Path("/usr/lib/ocf/resource.d/heartbeat").is_dir(), reason="needs Debian's agents (resource-agents)"
    ),
]


@dataclass(frozen=True)
class Server:
    """agent: its name. pid_file: by which the agent knows its server."""

    agent: str
    parameters: dict[str, str]
    pid_file: Path


@pytest.fixture
def home() -> Iterator[Path]:
    """A directory that every user can read: servers change theirs. What runs from it is ended with the test."""
    with tempfile.TemporaryDirectory() as directory:
        Path(directory).chmod(0o755)
        try:
            yield Path(directory)
        finally:
            for file in Path(directory).glob("*.pid*"):
                process = find(int(file.read_text()))
                for left in of_session(process) if process is not None else []:
                    os.kill(left.pid, signal.SIGKILL)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return int(probe.getsockname()[1])


def nginx(home: Path) -> Server:
    (home / "nginx.conf").write_text(
        f"user root;\npid {home}/nginx.pid;\nerror_log {home}/error.log;\nevents {{ worker_connections 16; }}\n"
        f"http {{ access_log off; server {{ listen 127.0.0.1:{free_port()}; root {home}; }} }}\n"
    )
    return Server("nginx", {"configfile": f"{home}/nginx.conf", "httpd": "/usr/sbin/nginx"}, home / "nginx.pid")


def apache(home: Path) -> Server:
    port = free_port()
    modules = ("mpm_event", "authz_core", "authz_host", "status")
    (home / "apache.conf").write_text(
        "".join(f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so\n" for name in modules)
        + f"ServerRoot {home}\nServerName localhost\nListen 127.0.0.1:{port}\nPidFile {home}/apache.pid\n"
        f"ErrorLog {home}/error.log\nDocumentRoot {home}\nUser www-data\nGroup www-data\n"
        "<Location /server-status>\nSetHandler server-status\nRequire local\n</Location>\n"
    )
    parameters = {"configfile": f"{home}/apache.conf", "httpd": "/usr/sbin/apache2", "port": str(port)}
    return Server("apache", {**parameters, "statusurl": f"http://127.0.0.1:{port}/server-status"}, home / "apache.pid")


def mysql(home: Path) -> Server:
    """It is started by `su -`, which takes away all that a process inherits."""
    data = home / "data"
    data.mkdir()
    for directory in (home, data):
        shutil.chown(directory, "nobody", "nogroup")
    install = ["mariadb-install-db", f"--datadir={data}", "--user=nobody", "--skip-test-db"]
    subprocess.run([*install, "--auth-root-authentication-method=normal"], check=True, capture_output=True)
    (home / "my.cnf").write_text("[mysqld]\nskip-networking\n")
    files = {"config": "my.cnf", "datadir": "data", "log": "log", "pid": "mysql.pid", "socket": "socket"}
    parameters = {"binary": "/usr/sbin/mariadbd", "user": "nobody", "group": "nogroup"}
    return Server("mysql", parameters | {name: str(home / file) for name, file in files.items()}, home / "mysql.pid")


def needs(make: Callable[[Path], Server], *programs: str) -> object:
    missing = [program for program in programs if shutil.which(program, path="/usr/sbin:/usr/bin:/sbin:/bin") is None]
    return pytest.param(make, marks=pytest.mark.skipif(missing != [], reason=f"needs {', '.join(missing)}"))


servers = pytest.mark.parametrize(
    "make",
    [needs(nginx, "nginx"), needs(apache, "apache2", "wget"), needs(mysql, "mariadbd", "mariadb-install-db")],
)


@pytest.fixture
def build(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[str, dict[str, str]], Resource]:
    monkeypatch.setattr(calls, "RUN_DIRECTORY", tmp_path / "run")

    def make(agent: str, parameters: dict[str, str]) -> Resource:
        options = {"agent": f"ocf:heartbeat:{agent}", "parameters": parameters}
        around = Surroundings(node="a", nodes=("a", "b"), group="g", state_dir=tmp_path / "state")
        return RESOURCE_KINDS["ocf"].build(ResourceConfig("it", "ocf", options), around)

    return make


def run(*command: str) -> None:
    subprocess.run(command, check=True)


def alive(pid: int) -> bool:
    process = find(pid)
    return process is not None and process.alive


@servers
async def test_a_server_that_was_killed_does_not_run_and_one_without_its_pid_file_is_not_stopped(
    make: Callable[[Path], Server], home: Path, build: Callable[[str, dict[str, str]], Resource]
) -> None:
    server = make(home)
    one = build(server.agent, server.parameters)
    await one.prepare()
    assert await one.status() is STOPPED
    await one.start()
    assert await one.status() is RUNNING
    main = find(int(server.pid_file.read_text()))
    assert main is not None
    for process in of_session(main) or [main]:
        os.kill(process.pid, signal.SIGKILL)
    await one.stop()
    assert await one.status() is STOPPED

    await one.start()
    pid = int(server.pid_file.read_text())
    server.pid_file.rename(server.pid_file.with_suffix(".pid-lost"))
    assert await one.status() is FAILED, "the agent says that it is not running"
    assert isinstance(one, Explaining)
    assert "not running (7)" in one.reason
    assert f"(pid {pid})" in one.reason
    await one.stop()
    assert not alive(pid)
    assert await one.status() is STOPPED


async def test_dummy_whose_state_was_removed(build: Callable[[str, dict[str, str]], Resource], tmp_path: Path) -> None:
    one = build("Dummy", {"state": str(tmp_path / "dummy")})
    await one.prepare()
    await one.start()
    assert await one.status() is RUNNING
    (tmp_path / "dummy").unlink()
    assert await one.status() is STOPPED
    await one.stop()


@pytest.fixture
def namespace() -> Iterator[str]:
    name = f"hamgr-agents-{os.getpid()}"
    run("ip", "netns", "add", name)
    try:
        run("ip", "-n", name, "link", "add", "eth0", "type", "veth", "peer", "name", "eth1")
        run("ip", "-n", name, "address", "add", "192.0.2.1/24", "dev", "eth0")
        run("ip", "-n", name, "link", "set", "eth0", "up")
        yield name
    finally:
        run("ip", "netns", "delete", name)


async def test_ipaddr2_whose_address_was_removed(
    build: Callable[[str, dict[str, str]], Resource], namespace: str
) -> None:
    one = build("IPaddr2", {"ip": "192.0.2.100", "cidr_netmask": "24", "nic": "eth0", "network_namespace": namespace})
    await one.prepare()
    await one.start()
    assert await one.status() is RUNNING
    run("ip", "-n", namespace, "address", "delete", "192.0.2.100/24", "dev", "eth0")
    assert await one.status() is not RUNNING
    await one.stop()
    assert await one.status() is STOPPED


async def test_filesystem_that_was_unmounted(build: Callable[[str, dict[str, str]], Resource], tmp_path: Path) -> None:
    (tmp_path / "here").mkdir()
    one = build("Filesystem", {"device": "tmpfs", "directory": str(tmp_path / "here"), "fstype": "tmpfs"})
    await one.prepare()
    try:
        await one.start()
        assert await one.status() is RUNNING
        run("umount", str(tmp_path / "here"))
        assert await one.status() is STOPPED
        await one.stop()
    finally:
        if (tmp_path / "here").is_mount():
            run("umount", str(tmp_path / "here"))
