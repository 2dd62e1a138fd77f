"""docs/install.md and docs/upgrading.md on clean machines. One file, so that one worker builds the root once."""

from __future__ import annotations

import gzip
import subprocess
import tomllib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from manual import office
from manual.image import CLONE, SOURCE
from manual.machines import Host, Machines, needs
from manual.reader import Reader
from manual.terminal import PATIENCE

from hamgr import __version__
from hamgr.cli.parser import parser_for
from hamgr.machine.arguments import commands_of
from package import supplies

pytestmark = [pytest.mark.root, pytest.mark.lab, pytest.mark.timeout(1800)]

COMMANDS = tomllib.loads((SOURCE / "pyproject.toml").read_text())["project"]["scripts"]
SLOW = 600.0
IN_CLONE = {"cwd": CLONE, "timeout": SLOW}
INSTALL = f"dpkg -i {CLONE}/dist/hamgr_*.deb"
FETCH = "python3 -c 'import sys, urllib.request; print(urllib.request.urlopen(sys.argv[1]).read().decode())'"
LEFTOVERS = "find /etc /usr /var /run -name '*hamgr*' ! -name hamgr-test ! -name 'invocation:*' -o -lname '*hamgr*'"

# The script's service lives in the control group of hamgrd, and the unit's service outside it.
GROUP = office.WEB.replace("nginx", "site") + '[[group.web.resource]]\nkind = "lsb"\nscript = "/etc/init.d/worker"\n'
WORKER = """#!/bin/sh
case "$1" in
start) setsid sleep 10000 >/dev/null 2>&1 & echo $! >/run/worker.pid ;;
stop) [ ! -e /run/worker.pid ] || kill $(cat /run/worker.pid); rm -f /run/worker.pid ;;
status) [ -e /run/worker.pid ] && kill -0 $(cat /run/worker.pid) || exit 3 ;;
esac
"""
# As the README of the release says, but with uv, which is quicker than pip.
INSTALL_RELEASED = """
python3 -m venv --without-pip /opt/hamgr
/srv/uv pip install --python /opt/hamgr --no-index --find-links /media/wheels /srv/released
ln -s /opt/hamgr/bin/hamgr* /opt/hamgr/bin/fence* /usr/local/sbin/
cp /srv/released/contrib/*.service /etc/systemd/system/
"""
# In next.deb the modules of the guard and of the fence worker have moved. broken.deb lacks a library.
LATER_VERSIONS = rf"""
dpkg-deb --raw-extract {CLONE}/dist/hamgr_*.deb /tmp/later
cd /tmp/later/usr/lib/hamgr/unpacked/lib/*/site-packages
sed -i 's/^Version: .*/Version: 99/' /tmp/later/DEBIAN/control
sed -i 's/^__version__ = .*/__version__ = "99"/' hamgr/__init__.py
mv hamgr/guard/process.py hamgr/guard/process99.py
mv hamgr/fencing/worker.py hamgr/fencing/worker99.py
moved='hamgr\.(guard\.process|fencing\.worker)\b'
grep -rlE --include='*.py' "$moved" hamgr | xargs sed -Ei "s/$moved/&99/"
dpkg-deb -Znone --build /tmp/later /srv/next.deb
rm -r grpc
dpkg-deb -Znone --build /tmp/later /srv/broken.deb
"""


def pid_of(host: Host, unit: str) -> int:
    pid = int(host.run(f"systemctl show --value --property=MainPID {unit}"))
    assert pid, f"{unit} does not run{host.last_words()}"
    return pid


def command_line(host: Host, unit: str = "hamgrd") -> list[str]:
    return host.read(f"/proc/{pid_of(host, unit)}/cmdline").split("\0")[:-1]


def runs_the_current_package(host: Host, unit: str = "hamgrd") -> bool:
    return command_line(host, unit)[0].startswith(host.run("readlink -e /usr/lib/hamgr/current").strip())


def services(site: Machines) -> tuple[int, int]:
    """The pids of the group on a. Both nodes must be on."""
    assert (len(site.nodes), site.owners()) == (2, ["a"])
    return pid_of(site["a"], "site"), int(site["a"].run("/etc/init.d/worker status; cat /run/worker.pid"))


def at_once(hosts: list[Host], script: str) -> list[str]:
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda host: host.run(script, timeout=SLOW), hosts))


def start_cluster(site: Machines, arbiter: bool) -> None:
    for node in site.nodes:
        node.write("/etc/init.d/worker", WORKER, 0o755)
        node.write("/etc/systemd/system/site.service", "[Service]\nExecStart=sleep 10000\n")
    office.start(site, office.configuration(arbiter=arbiter, groups=GROUP, deadtime="10s"))
    site.wait_until_runs(web="a")


def completions(host: Host, line: str) -> list[str]:
    words = line.split()
    script = f"""source /usr/share/bash-completion/completions/{words[0]}
        COMP_WORDS=({line}) COMP_CWORD={len(words) - 1} COMP_LINE='{line}' COMP_POINT={len(line)}
        $(complete -p {words[0]} | sed -E 's/.*-F ([^ ]+).*/\\1/') 2>/dev/null; echo "${{COMPREPLY[@]}}"
    """
    return host.run("bash", stdin=script).split()


def test_every_command_has_a_man_page(deb: Path, tmp_path: Path) -> None:
    needs("groff")
    supplies.run("sh", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -xC "$1" ./usr/share/man', deb, tmp_path)
    pages = {}
    for name in COMMANDS:
        source = gzip.decompress((tmp_path / f"usr/share/man/man8/{name}.8.gz").read_bytes()).decode()
        groff = ["groff", "-k", "-man", "-wmac", "-rLL=200n", "-Tascii", "-P-cbou"]
        shown = subprocess.run(groff, input=source, capture_output=True, text=True, check=True)
        assert (name, shown.stderr) == (name, "")
        assert f"{name} - " in shown.stdout
        pages[name] = shown.stdout
    assert [name for name in commands_of(parser_for([])) if f"hamgr {name}" not in pages["hamgr"]] == []
    assert "hamgr lab up" in pages["hamgr"]
    assert "password_file" in pages["fence_hamgr_ipmi"]


@pytest.mark.manual("docs/install.md", "The Debian package", "The systemd units")
def test_the_package_is_installed_and_purged_without_a_trace(deb: Path, machine: Machines, page: Reader) -> None:
    a = machine["a"]
    page.take("Build the package")  # the fixture `deb` ran it
    assert f"hamgr {__version__}\n" in page.run(machine, "Install the package", **IN_CLONE)
    assert a.run("dpkg --verify hamgr; grep -rl /tmp/hamgr-deb- /usr/lib/hamgr/unpacked || true") == ""
    assert a.attempt("systemctl is-enabled hamgrd hamgr-arbiter").stdout.split() == ["disabled"] * 2
    assert a.run("stat -c %a /etc/hamgr /var/lib/hamgr").split() == ["755", "700"]
    a.run(f'PATH=$PATH:/usr/share/hamgr; for name in {" ".join(COMMANDS)}; do test -x "$(command -v $name)"; done')
    a.run("cl_status --help; grep ^hamgr-arbiter: /etc/passwd; hamgr check /usr/share/doc/hamgr/examples/example.toml")
    assert "grpcio" in a.read("/usr/share/doc/hamgr/copyright")
    assert completions(a, "hamgr maintenance of") == ["off"]
    assert completions(a, "fence_hamgr_ipmi -o stat") == ["status"]

    a.run("mkdir /etc/hamgr-web; systemctl enable --now hamgr-web; ls /usr/share/doc/hamgr/contrib/grafana/*.json")
    assert 'hamgr_up{cluster=""} 0' in a.insist(f"{FETCH} http://127.0.0.1:5416/metrics")
    assert "<title>hamgr" in a.run(f"{FETCH} http://127.0.0.1:5416/")

    a.run("mkdir /etc/ha.d")
    page.run(machine, "The systemd units")
    assert "/usr/sbin/hamgrd --ha-dir /etc/ha.d ;" in a.run("systemctl show --property=ExecStart hamgrd")
    a.run("hamgr key new /etc/hamgr/cluster.key; systemctl enable --now hamgr-arbiter; systemctl stop hamgr-arbiter")
    a.run("systemd-run --unit=by-hand --service-type=notify hamgr-arbiter run")
    assert "hamgr-arbiter still runs" in a.run("dpkg --remove hamgr", code=1)
    a.run("systemctl stop by-hand; systemctl start hamgr-arbiter")

    output = page.step(machine, containing="remove")
    a.run("test -e /etc/hamgr/cluster.key; test ! -e /usr/lib/hamgr; ! systemctl is-active hamgr-arbiter")
    output += page.step(machine, containing="purge")
    assert "warning" not in output
    assert a.run(LEFTOVERS) == ""


def test_the_package_leaves_other_installations_alone(deb: Path, machine: Machines) -> None:
    a = machine["a"]
    a.run(f"dpkg --force-depends --unpack /media/neighbours/*.deb; {INSTALL}", timeout=SLOW)
    assert a.run("dpkg --search $(readlink -e $(command -v cl_status))").startswith("heartbeat:")
    a.run(f"cp {CLONE}/contrib/hamgrd.service /etc/systemd/system; systemctl enable hamgrd")
    a.run("hamgr key new /etc/hamgr/cluster.key; dpkg --purge hamgr")
    a.run("test -x /usr/bin/cl_status; test -s /etc/hamgr/cluster.key; systemctl is-enabled hamgrd")


@pytest.mark.manual("docs/install.md", "With pip")
def test_pip_installs_a_clone_a_wheel_and_a_git_address(machine: Machines, page: Reader) -> None:
    a = machine["a"]
    page.run(machine, "Install from a clone", **IN_CLONE)
    for source in ("pip wheel", "git+"):
        a.run("/srv/uv pip uninstall --python /opt/hamgr hamgr; rm /etc/systemd/system/hamgr*")
        page.step(machine, containing=source, fill={"URL": f"file://{CLONE}"}, **IN_CLONE)
        a.run("hamgr install-units; systemctl start hamgr-arbiter")
        assert command_line(a, "hamgr-arbiter")[1] == "/opt/hamgr/bin/hamgr-arbiter"
        a.run("systemctl stop hamgr-arbiter")

    # The arbiter's unit hides /root, but must not hide the arbiter.
    a.run("chmod 700 /root; cp -a /opt/hamgr /root/venv; sed -i 1s,/opt/hamgr,/root/venv, /root/venv/bin/hamgr*")
    a.run("/root/venv/bin/hamgr install-units; systemctl enable --now hamgr-arbiter")
    assert command_line(a, "hamgr-arbiter")[1] == "/root/venv/bin/hamgr-arbiter"
    page.run(machine, "Remove an installation by pip")
    assert a.run("find /opt /usr/local/sbin -mindepth 1; find /etc/systemd -name 'hamgr*.service'") == ""


@pytest.mark.manual("docs/upgrading.md", "Upgrade with pip", "Move from pip to the package", "Restart the daemons")
def test_a_cluster_of_the_release_is_upgraded_while_its_services_run(
    deb: Path, shared: Path, machines: Callable[..., Machines], page: Reader
) -> None:
    if not (shared / "released").exists():
        pytest.skip(f"the git history lacks the released commit {supplies.RELEASED}")
    site = machines()
    a, b, arbiter = site["a"], site["b"], site.arbiter
    at_once([a, b, arbiter], INSTALL_RELEASED)
    a.run("sed -i '/^ExecStart=/s/$/ --node a/' /etc/systemd/system/hamgrd.service")
    assert a.run("hamgr --version") == "hamgr 0.1.0\n"
    start_cluster(site, arbiter=True)
    before = services(site)

    assert "hide the package" in page.run(site, "Move from pip to the package", on="a and the arbiter", **IN_CLONE)
    assert a.run("hamgr --version") == f"hamgr {__version__}\n"
    a.run(f"test -x {command_line(a)[1]}")  # after a push, the old daemon executes this path again
    page.run(site, "Upgrade with pip", on="b", **IN_CLONE)
    page.step(site, containing="maintenance on")
    restart = page.take(containing="restart hamgrd")
    for name in "ab":
        page.follow(site, restart, on=name)
        office.settle(site)
    page.run(site, "Restart the daemons", retry=["hamgr maintenance off"])
    at_once([a, b, arbiter], "rm -r /opt/hamgr")
    a.insist("hamgr status --check")

    assert services(site) == before
    assert runs_the_current_package(a)
    assert runs_the_current_package(arbiter, "hamgr-arbiter")
    assert command_line(a)[-2:] == ["--node", "a"]
    assert command_line(b)[1] == f"/opt/hamgr-{__version__}/bin/hamgrd"
    a.run("test -e /etc/systemd/system/multi-user.target.wants/hamgrd.service")

    a.run("rm /usr/local/sbin/*; apt-get purge -y hamgr")
    site.wait_until_runs(web="b")
    site.wait_for_event("b", "node-left")
    assert a.run(LEFTOVERS) == ""
    assert "fence-asked" not in [event.kind for event in site.events("b")]


@pytest.mark.manual("docs/upgrading.md", "Upgrade the package")
def test_the_package_is_upgraded_over_itself_while_its_services_run(
    deb: Path, machines: Callable[..., Machines], page: Reader
) -> None:
    site = machines()
    a, b = nodes = site.nodes
    at_once(nodes, INSTALL)
    a.run(LATER_VERSIONS, timeout=SLOW)
    start_cluster(site, arbiter=False)
    before, daemons = services(site), [pid_of(node, "hamgrd") for node in nodes]

    upgrade = f"cd {CLONE}; cp /srv/next.deb dist/hamgr_*.deb\n{page.take().text}"
    assert all("hamgrd keeps running the previous version" in output for output in at_once(nodes, upgrade))
    assert not site.status("a")["maintenance"]

    # An upgrade fails half way, during an administrator's maintenance. hamgrd can still start.
    a.run("hamgr maintenance on")
    assert "does not run on this machine" in a.run("dpkg -i /srv/broken.deb", code=1, timeout=SLOW)
    assert a.run("hamgr --version") == "hamgr 99\n"
    assert [pid_of(node, "hamgrd") for node in nodes] == daemons
    a.run("systemctl restart hamgrd")
    office.settle(site)
    assert runs_the_current_package(a)
    at_once(nodes, "dpkg -i /srv/next.deb")
    assert site.status("a")["maintenance"]
    a.insist("hamgr maintenance off")
    office.settle(site)
    assert services(site) == before

    # Two upgrades later, b still has the files of its daemon. It can start a guard, fence a, and take over.
    assert [len(node.run("ls -d /usr/lib/hamgr/copy-*").split()) for node in nodes] == [2, 3]
    guard = site.status("b")["guard"]["pid"]
    assert guard
    b.run(f"kill -KILL {guard}")
    site.wait(lambda: site.status("b")["guard"]["pid"] not in (0, guard), PATIENCE, "a new guard")
    a.power_off()
    site.wait_until_runs(web="b")
    assert pid_of(b, "hamgrd") == daemons[1]
