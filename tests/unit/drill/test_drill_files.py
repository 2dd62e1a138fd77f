"""Which files the proof `reserve` finds, and what it makes of their differences, on real directories."""

from __future__ import annotations

import os
import shutil
from collections.abc import Sequence
from pathlib import Path

import pytest

from hamgr.config.model import DrillGroupConfig, OptionValue, ResourceConfig
from hamgr.drill import survey
from hamgr.drill.listing import differences
from hamgr.drill.named_files import Named, drbd_resources, named_by, of_unit, shared_directories
from hamgr.drill.reserve import differing_files, old_data, own_files
from hamgr.drill.results import Voice
from hamgr.drill.survey import Survey, TooMuch
from hamgr.drill.surveyor import Findings

AGENT = """#!/bin/sh
cat <<X
<resource-agent name="db"><parameters>
<parameter name="config"><content type="string" default="/etc/db.cnf"/></parameter>
<parameter name="pid"><content type="string" default="/run/db.pid"/></parameter>
</parameters><actions/></resource-agent>
X
"""


def resource(kind: str, **options: OptionValue) -> ResourceConfig:
    return ResourceConfig(kind, kind, options)


def write(path: Path, text: str = "", mode: int = 0o644) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(mode)


def listed(root: Path, *more: Named, exclude: Sequence[str] = (), key: bytes = b"key") -> dict[str, str]:
    return Survey(key, [f"{root}/shared"]).listing([Named(str(root)), *more], exclude)


def differing(root: Path, on_a: dict[str, str], on_b: dict[str, str]) -> list[str]:
    return [text.replace(f"{root}/", "") for _, text in differences("a", on_a, "b", on_b)]


def test_a_command_names_its_program_and_its_configuration_but_not_its_logs() -> None:
    words = ["/opt/web/run", "-c", "/opt/web.yaml", "--rules=/etc/web/rules", "--log", "/var/log/web", "/run/web.conf"]
    found = named_by(resource("process", command=[*words, "https://example.org/etc/x.conf"]))
    assert list(found) == [Named("/opt/web/run", program=True), Named("/opt/web.yaml"), Named("/etc/web/rules")]


def test_an_init_script_names_its_daemon_and_its_defaults(tmp_path: Path) -> None:
    script = tmp_path / "init.d" / "web"
    write(script, 'PATH=/usr/local/bin/x:/bin\nDAEMON="/usr/sbin/webd"\nNAME=/etc/hostname\nX=/usr/bin/$NAME\n', 0o755)
    found = [one.path for one in named_by(resource("lsb", script=str(script)))]
    assert found == [str(script), "/etc/default/web", "/etc/sysconfig/web", "/usr/sbin/webd"]


def test_an_agent_names_its_configuration_also_by_default(tmp_path: Path) -> None:
    write(tmp_path / "resource.d/own/db", AGENT, 0o755)

    def named(**parameters: str) -> set[str]:
        found = named_by(resource("ocf", agent="ocf:own:db", ocf_root=str(tmp_path), parameters=parameters))
        return {one.path.removeprefix(str(tmp_path)) for one in found}

    assert named(datadir="/srv/db") == {"/resource.d/own/db", "/etc/db.cnf"}
    assert named(config="/srv/my", binary="/usr/sbin/db") == {"/resource.d/own/db", "/srv/my", "/usr/sbin/db"}


def test_a_drop_in_on_one_node_alone_is_a_difference(tmp_path: Path) -> None:
    def look() -> dict[str, str]:
        return Survey(b"key", ()).listing(list(of_unit("db@1.service", [str(tmp_path)])), ())

    write(tmp_path / "db@.service", f"[Service]\nEnvironmentFile=-{tmp_path}/etc/db\nExecStart=/bin/true \\\n -c %i\n")
    write(tmp_path / "etc/db", "PORT=1")
    on_a = look()
    assert "/bin/true" in on_a
    write(tmp_path / "etc/db", "PORT=2")
    write(tmp_path / "db@1.service.d/limits.conf", "[Service]\n")
    assert differing(tmp_path, on_a, look()) == [
        "db@1.service.d/limits.conf is missing on a, but b has it",
        "etc/db differs between a and b",
    ]


def test_each_way_to_mount_a_shared_disk_is_known() -> None:
    resources = [
        resource("ocf", agent="ocf:linbit:drbd", parameters={"drbd_resource": "r0"}),
        resource("heartbeat", script="drbddisk", args=["r1"]),
        resource("filesystem", directory="/one/"),
        resource("ocf", agent="ocf:heartbeat:Filesystem", parameters={"directory": "/two"}),
        resource("heartbeat", script="Filesystem", args=["/dev/drbd0", "/three", "ext4"]),
        resource("systemd", unit="srv-my\\x2ddata.mount"),
    ]
    assert list(shared_directories(resources)) == ["/one", "/two", "/three", "/srv/my-data"]
    assert list(drbd_resources(resources)) == ["r0", "r1"]


def test_a_file_on_the_shared_disk_is_not_missing_on_the_reserve_but_the_link_to_it_can_be(tmp_path: Path) -> None:
    write(tmp_path / "shared/db/my.cnf", "x")
    (tmp_path / "db").symlink_to("shared/db")
    named = (Named(f"{tmp_path}/shared/db/my.cnf"), Named(f"{tmp_path}/db/my.cnf"))
    on_a = listed(tmp_path, *named)
    shutil.rmtree(tmp_path / "shared/db")
    assert differing(tmp_path, on_a, listed(tmp_path, *named)) == []
    (tmp_path / "db").unlink()
    assert "db is missing on b, but a has it" in differing(tmp_path, on_a, listed(tmp_path, *named))


def test_a_compiled_program_may_differ_but_must_be_executable(tmp_path: Path) -> None:
    program = Named(str(tmp_path / "webd"), program=True)
    shutil.copy("/bin/true", program.path)
    on_a = listed(tmp_path, program)
    shutil.copy("/bin/sh", program.path)
    assert differing(tmp_path, on_a, listed(tmp_path, program)) == []
    os.chmod(program.path, 0o644)
    assert differing(tmp_path, on_a, listed(tmp_path, program)) == ["webd is a program on a, but not executable on b"]


def test_what_is_excluded_left_over_or_no_file_hinders_nothing(tmp_path: Path) -> None:
    exclude = (f"{tmp_path}/own", "*.old")
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "circle").symlink_to(".")
    (tmp_path / "knot").symlink_to("knot")
    write(tmp_path / os.fsdecode(b"caf\xe9"))
    on_a = listed(tmp_path, exclude=exclude)
    assert f"{tmp_path}/caf\\xe9" in on_a
    for name in ("own/address", "web.old", "web.conf~", "web.dpkg-dist", ".git/HEAD"):
        write(tmp_path / name)
    (tmp_path / "empty").mkdir()
    assert differing(tmp_path, on_a, listed(tmp_path, exclude=exclude)) == []


def test_a_digest_depends_on_the_key(tmp_path: Path) -> None:
    write(tmp_path / "password", "hunter2")
    assert listed(tmp_path) == listed(tmp_path) != listed(tmp_path, key=b"another")


def test_too_many_files_and_too_many_bytes_are_refused_with_their_place(tmp_path: Path) -> None:
    with (tmp_path / "huge").open("wb") as file:
        file.truncate(1 << 40)
    with pytest.raises(TooMuch, match=f"64 MiB .* {tmp_path}/huge"):
        listed(tmp_path)
    for number in range(survey.MOST_FILES):
        (tmp_path / str(number)).touch()
    with pytest.raises(TooMuch, match=f"{tmp_path} has more than 2000 files"):
        listed(tmp_path)


def test_reading_that_hangs_is_given_up_and_named(tmp_path: Path) -> None:
    gate = tmp_path / "gate"
    os.mkfifo(gate)
    write(tmp_path / "resource.d/own/db", f"#!/bin/sh\nread line <{gate}\n", 0o755)
    resources = {"db": [("slow", "ocf", {"agent": "ocf:own:db", "ocf_root": str(tmp_path)})]}
    groups = {"db": {"files": [], "exclude": [], "fresh": {}}}
    found = survey.carry_out({"key": "00", "patience": 1.0, "resources": resources, "groups": groups})
    gate.write_text("\n")
    assert found == {"groups": {}, "hangs": "the files of resource slow"}
    (fault,) = own_files("db", DrillGroupConfig(), "b", Findings(hangs=found["hangs"]))
    assert fault.text.endswith("it waited for the files of resource slow")


def test_only_a_difference_in_a_file_that_nobody_has_named_may_be_meant() -> None:
    wanted = DrillGroupConfig(files=("/etc/web", "/etc/gone"))
    on_a = {"/etc/web/x": "1", "/etc/found": "1", "/etc/gone": "1"}
    on_b = {"/etc/web/x": "2", "/etc/found": "2", "/etc/gone": "missing"}
    faults = [*differing_files("web", wanted, "a", on_a, "b", on_b), *own_files("web", wanted, "b", Findings(on_b))]
    assert [(one.key, one.voice) for one in faults] == [
        ("/etc/found", Voice.DOUBT),
        ("/etc/web/x", Voice.ALERT),
        ("/etc/gone", Voice.ALERT),
    ]


@pytest.mark.parametrize(
    ("found", "said"),
    [
        (Findings(ages={"/stamp": 59}, drbd={"r0": ["UpToDate/UpToDate", "UpToDate/DUnknown/UpToDate"]}), ""),
        (Findings(ages={"/stamp": 600}), "/stamp on b is 10 minutes old, allowed 1min"),
        (Findings(ages={"/stamp": None}), "/stamp is missing on b"),
        (Findings(ages={"/stamp": -600}), "/stamp on b is dated 10 minutes ahead"),
        (Findings(drbd={"r0": ["Inconsistent/UpToDate"]}), "the data of DRBD resource r0 on b may be old"),
        (Findings(drbd={"r0": ["UpToDate/DUnknown"]}), "the data of DRBD resource r0 on b may be old"),
    ],
)
def test_data_is_fresh_by_its_age_and_by_the_word_of_drbd(found: Findings, said: str) -> None:
    texts = [fault.text for fault in old_data(DrillGroupConfig(fresh={"/stamp": 60}), "b", found)]
    assert [text[: len(said)] for text in texts] == ([said] if said else [])


@pytest.mark.parametrize(("disks", "voice"), [("Diskless/UpToDate", Voice.DOUBT), ("Diskless/DUnknown", Voice.ALERT)])
def test_a_drbd_node_may_be_meant_to_have_no_disk(disks: str, voice: Voice) -> None:
    assert [fault.voice for fault in old_data(DrillGroupConfig(), "b", Findings(drbd={"r0": [disks]}))] == [voice]
