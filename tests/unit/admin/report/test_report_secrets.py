"""`hamgr report` on a node without hamgrd. Each planted secret has the letters zq, and stands in the log too."""

from __future__ import annotations

import re
import tarfile
import tomllib
from pathlib import Path

import pytest

from hamgr.cli.main import main

PLACES = """
[cluster]
state_dir = "HERE/state"
admin_socket = "HERE/admin.sock"
log_file = "HERE/log"
"""

TOML = (
    PLACES
    + r"""name = "office"  # the old password was zQcomment
key_file = "HERE/key"
[link.lan]
kind = "udp"
[node.a]
address = { lan = "10.0.0.1" }
[node.b]
address = { lan = "10.0.0.2" }
[fence.a]
node = "a"
agent = "fence_apc_snmp"
options = { ip = "10.0.9.21", password = "zq1", community = 'zqcommunity', odd_name = "zqoddname" }
[fence.b]
node = "b"
agent = "fence_hamgr_ipmi"
options = { ip = "10.0.9.22", username = "hamgr", password_file = "HERE/password" }
[alert.chat]
webhook = "https://chat.example.org/services/T0/zqPath9?sig=zqquery"
headers = { Authorization = "Bearer zqheader", X-Team = "zqotherheader" }
[alert.sms]
program = "/usr/local/bin/sms"
recipient = "zqrecipient"
environment = { ACCOUNT = "zqenvironment" }
[[group.db.resource]]
kind = "ocf"
agent = "ocf:heartbeat:mysql"
parameters = { test_passwd = "a\"b\\zQ", extra = "host=db password=zq2", dsn = "pg://u:zqdsnword@db" }
[[group.db.resource]]
kind = "command"
start = ["/usr/bin/mysql", "-pzqglued", "--password=zq3", "-a", "zq4", "zqpositional"]
stop = ["/bin/sh", "-c", "curl -u me:zqinshell x"]
check = ["/bin/true", "status", "office"]
[[group.db.resource]]
kind = "filesystem"
device = "//nas/share"
directory = "/mnt/share"
fstype = "cifs"
options = "noatime,password=zqmount"
"""
)

HEARTBEAT = {
    "ha.cf": """node a b  # zQcomment
mcast lo 239.0.0.1 694 1 0
stonith_host * external/ipmi a 10.0.9.21 admin zqstonith lanplus
stonith external/ipmi device
respawn root /usr/bin/agent --token zq5
env ACCOUNT=zqenvironment
""",
    "device": "b 10.0.9.22 admin zqdevicefile lanplus\n",
    "haresources": "a IPaddr::10.0.0.100/24/eth0 \\\n db::zqargument::password=zq6 nginx # zQcomment\n",
    "authkeys": "auth 1\n1 sha1 zq7\n",
    "hamgr.toml": PLACES,
}

UNNAMED = "PGPASSWORD=zQ8 mysql://me:zQ9@db Bearer zQbearertoken https://example.org/zQ\n"
ORDINARY = "hamgrd: a of cluster office is up; see `hamgr status` at 10.0.9.21\n"


def report(here: Path, config: str, files: dict[str, str], logged: str = "") -> dict[str, str]:
    for name, text in files.items():
        (here / name).write_text(text.replace("HERE", str(here)))
        (here / name).chmod(0o600)
    planted = re.findall(r"zq\w+", "\n".join(files.values()))
    (here / "log").write_text("".join(f"it said {one}!\n" for one in planted) + logged + UNNAMED + ORDINARY)
    assert main(["--config", str(here / config), "report", str(here / "report.tgz")]) == 0
    with tarfile.open(here / "report.tgz") as tar:
        found = {Path(one.name).name: tar.extractfile(one).read().decode() for one in tar}
    assert re.findall(r".*z[qQ].*", "".join(found.values()).replace(str(here), "")) == []
    assert found["hamgrd.log"].count("it said ***") == len(planted)
    return found


@pytest.fixture(autouse=True)
def on_node_a(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("socket.gethostname", lambda: "a")


def test_no_secret_of_a_toml_file_is_in_the_report(tmp_path: Path) -> None:
    files = {"hamgr.toml": TOML, "key": "1 hmac-sha256 zqclusterkey\n", "password": "zqinfile\n"}
    files["hamgr.toml.previous"] = TOML.replace("zq1", "zqprevious")
    found = report(tmp_path, "hamgr.toml", files, logged=r'a"b\zQ "a\"b\\zQ" a%22b%5CzQ ')
    assert tomllib.loads(found["hamgr.toml"])["fence"]["a"]["options"]["ip"] == "10.0.9.21"
    assert ORDINARY in found["hamgrd.log"]
    assert "a: status.json: hamgrd does not answer" in found["CONTENTS.txt"]
    assert (tmp_path / "report.tgz").stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("mistake", ['pasword = "zqmisspelt"', 'password = "zqunclosed'])
def test_a_file_with_a_mistake_is_left_out_and_its_secrets_too(tmp_path: Path, mistake: str) -> None:
    found = report(tmp_path, "hamgr.toml", {"hamgr.toml": f"{TOML}{mistake}\n", "password": "zqinfile\n"})
    assert "hamgr.toml: it has mistakes" in found["CONTENTS.txt"]
    assert ORDINARY in found["hamgrd.log"]


@pytest.mark.parametrize("mistake", ["", "stonith_hots * apc zqmisspelt\n"])
def test_no_secret_of_heartbeats_files_is_in_the_report(tmp_path: Path, mistake: str) -> None:
    found = report(tmp_path, ".", HEARTBEAT | {"ha.cf": HEARTBEAT["ha.cf"] + mistake})
    assert "a IPaddr::10.0.0.100/24/eth0 db::***::password=*** nginx" in found["haresources"]
    assert "stonith_host * external/ipmi" in found["ha.cf"]
    assert ("hamgr.toml" in found) == (not mistake)


def test_no_file_is_overwritten(tmp_path: Path) -> None:
    (tmp_path / "old").write_text("mine")
    assert main(["--config", str(tmp_path), "report", str(tmp_path / "old")]) == 2
    assert (tmp_path / "old").read_text() == "mine"
