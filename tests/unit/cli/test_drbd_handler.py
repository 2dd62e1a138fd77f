"""hamgr-drbd-fence as a program, and how it reads the states of the copies here."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from hamgr.cli.drbd_disks import of_events, of_proc

BIN = Path(sys.executable).parent

PROC = """version: 8.4.11 (api:1/proto:86-101)
srcversion: 211FB288A383ED945B83420

 0: cs:WFConnection ro:Secondary/Unknown ds:Consistent/DUnknown C r-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
 1: cs:Unconfigured
10: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
    ns:4 nr:0 dw:4 dr:8 al:1 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
"""


@pytest.mark.parametrize(
    ("minors", "disks"),
    [
        (["0"], ["Consistent"]),
        (["10"], ["UpToDate"]),
        (["10", "0"], ["UpToDate", "Consistent"]),
        (["1"], [""]),
        (["7"], [""]),
        ([], []),
    ],
)
def test_drbd_8_lists_its_devices_in_proc(minors: list[str], disks: list[str]) -> None:
    assert of_proc(PROC, minors) == disks


def events(*devices: str) -> str:
    return "\n".join(["exists resource name:r0 role:Primary suspended:no", *devices, "exists -", ""])


@pytest.mark.parametrize(
    ("told", "disks"),
    [
        (events("exists device name:r0 volume:0 minor:0 disk:UpToDate client:no quorum:yes"), ["UpToDate"]),
        (
            events(
                "exists device name:r0 volume:0 minor:0 disk:UpToDate client:no quorum:yes",
                "exists device name:r0 volume:1 minor:1 disk:Consistent client:no quorum:yes",
                "exists peer-device name:r0 peer-node-id:1 conn-name:b volume:1 peer-disk:UpToDate peer-client:no",
            ),
            ["UpToDate", "Consistent"],
        ),
        (events(), []),
        ("", []),
    ],
)
def test_drbd_9_tells_them_by_drbdsetup(told: str, disks: list[str]) -> None:
    assert of_events(told) == disks


@pytest.mark.parametrize(("peer", "disk"), [("UpToDate", "UpToDate"), ("DUnknown", "Diskless")])
def test_a_client_without_a_disk_is_as_good_as_the_copy_that_it_reaches(peer: str, disk: str) -> None:
    told = events(
        "exists device name:r0 volume:0 minor:0 disk:Diskless client:yes quorum:yes",
        f"exists peer-device name:r0 peer-node-id:1 conn-name:b volume:0 peer-disk:{peer} peer-client:no",
        "exists peer-device name:r0 peer-node-id:2 conn-name:c volume:0 peer-disk:DUnknown peer-client:no",
    )
    assert of_events(told) == [disk]


def test_with_data_that_may_be_old_nobody_is_asked_and_the_log_says_what_is_awaited(tmp_path: Path) -> None:
    """No hamgrd is there, and the handler would wait for one."""
    drbdsetup = tmp_path / "drbdsetup"
    drbdsetup.write_text("#!/bin/sh\necho exists device name:r0 volume:0 minor:0 disk:Consistent client:no\n")
    drbdsetup.chmod(0o755)
    of_drbd = {"DRBD_RESOURCE": "r0", "DRBD_PEER": "a", "UP_TO_DATE_NODES": "0x00000002"}
    done = subprocess.run(
        [BIN / "hamgr-drbd-fence", "--socket", str(tmp_path / "none")],
        env={**os.environ, **of_drbd, "PATH": f"{tmp_path}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        timeout=30,
        check=False,
    )
    assert done.returncode == 1
    assert done.stderr == (
        "hamgr-drbd-fence: r0 here is Consistent, not UpToDate, so a may have newer data. This node does not write"
        " to r0 until DRBD reconnects to a. If the data there is lost forever, run: drbdadm primary --force r0 (1)\n"
    )
