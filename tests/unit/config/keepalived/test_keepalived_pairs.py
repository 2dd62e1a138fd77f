"""Eight typical clusters. Each import means the same as an expected.toml that was written by hand."""

import shlex
import tomllib
from pathlib import Path
from typing import Any

import pytest

from hamgr.cli.main import main
from hamgr.config import toml
from hamgr.config.model import Config
from hamgr.resources.kinds import RESOURCE_KINDS

PAIRS = Path(__file__).with_name("pairs")
CASES = {
    "haproxy-pair": ("", ["password is not kept"]),
    "nginx-check-stops-keepalived": (
        "--check 'chk_nginx=/usr/bin/pgrep -x nginx'",
        ["weight -5 never moved the address", "ignores this with state MASTER"],
    ),
    "kubernetes-api-three": ("--fence-action reboot", ["check_apiserver.sh could not be read"]),
    "lvs-direct-routing": ("--on-loopback no", ["(virtual_server)", "ipvsadm --start-daemon"]),
    "redis-roles": ("", ["(notify_fault)", "(notify_stop)", "before the addresses"]),
    "notify-starts-service": ("", ["systemctl disable squid"]),
    "two-networks-routes": ("--mail-from root@mx.example.org", ["no vrrp_script chk_postfix", "(garp_master_delay)"]),
    "cloud-address": ("--fence-action reboot --fence-timeout 120s", ["OCF agent"]),
}
"""The answers besides names and fence devices, and what the import must say."""

HOOKS = {
    "redis-roles": {
        "start": ["/etc/keepalived/scripts/redis_master.sh"],
        "stop": ["/etc/keepalived/scripts/redis_backup.sh"],
        "reserve": ["/etc/keepalived/scripts/redis_backup.sh"],
        "stop_timeout": "60s",
    },
    "cloud-address": {"start": ["/etc/keepalived/assign-ip.sh", "203.0.113.60"]},
}
"""These expected files imitate a hook with kind "command" and a file in /run. The import writes a real hook.

Unlike the imitation, and like keepalived, it lets the group start when the script fails.
"""


def meaning(tables: dict[str, Any]) -> Config:
    """Without the names of resources, which a person made up."""
    for group in tables["group"].values():
        for resource in group["resource"]:
            resource.pop("name", None)
    return toml.build(Path("hamgr.toml"), tables, RESOURCE_KINDS, "")


@pytest.mark.parametrize("case", sorted(one.name for one in PAIRS.iterdir()))
def test_the_import_means_the_expected_file(case: str, capsys: pytest.CaptureFixture[str]) -> None:
    expected = tomllib.loads((PAIRS / case / "expected.toml").read_text())
    if case in HOOKS:
        (group,) = expected["group"].values()
        group["resource"][0] = {"kind": "hook", "start_timeout": "60s", **HOOKS[case]}
    answers, remarks = CASES[case]
    files = sorted((PAIRS / case).glob("*.conf"))
    words = [f"{node}={file}" for node, file in zip(expected["node"], files, strict=True)]
    for node, device in expected["fence"].items():
        words += ["--fence", device["agent"]]
        words += [f"--fence-option={node}:{name}={value}" for name, value in device["options"].items()]

    code = main(["import", *words, "--cluster", expected["cluster"]["name"], *shlex.split(answers)])

    text, said = capsys.readouterr()
    assert code == 0, said
    assert meaning(tomllib.loads(text)) == meaning(expected)
    assert [remark for remark in remarks if remark not in said] == []
    assert "does not know" not in said
