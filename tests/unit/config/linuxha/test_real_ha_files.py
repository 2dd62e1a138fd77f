"""Files as real Heartbeat clusters have them, and messages that name the line that somebody wrote."""

from __future__ import annotations

from pathlib import Path

import pytest
from hadir import TWO_NODES, ha_dir, machine, mistakes, notes, read

from hamgr.cli.invocation import load


def test_node_names_may_have_underscores(tmp_path: Path) -> None:
    config, _ = read(ha_dir(tmp_path, "bcast eth0\nnode DB_1 db_2.my_lan\n", "db_1 10.5.5.9"), machine("db_1"))
    assert config.spec.groups[0].nodes == ("db_1", "db_2.my_lan")


@pytest.mark.parametrize("warntime", ["0", "1", "2", "10", "60"])
def test_a_warntime_outside_keepalive_and_deadtime_is_ignored(tmp_path: Path, warntime: str) -> None:
    config, draft = read(ha_dir(tmp_path, f"keepalive 2\nwarntime {warntime}\ndeadtime 10\n{TWO_NODES}"))
    assert config.spec.timing.warntime == 5
    (note,) = notes(draft)
    assert note.startswith("line 2 (warntime): ignored")


def test_a_warntime_is_judged_by_the_deadtime_of_hamgr_toml(tmp_path: Path) -> None:
    config, _ = read(ha_dir(tmp_path, f"warntime 31\n{TWO_NODES}", more='[timing]\ndeadtime = "40s"'))
    assert config.spec.timing.warntime == 31


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("respawn hacluster /usr/lib/heartbeat/dopd", "not needed: use hamgr-drbd-fence"),
        ("respawn root /usr/lib64/heartbeat/pingd -m 100 -d 5s", "not needed: hamgr itself moves groups"),
        ("respawn root /usr/lib/heartbeat/ifcheckd", "not needed: hamgr watches its links"),
        ("deadtime 2000", "Did you mean 2000ms?"),
    ],
)
def test_advice(tmp_path: Path, line: str, advice: str) -> None:
    (note,) = notes(read(ha_dir(tmp_path, TWO_NODES + line))[1])
    assert advice in note


@pytest.mark.parametrize("line", ["udpport 694", "deadtime 2000s", "initdead 600"])
def test_a_harmless_line_gets_no_warning(tmp_path: Path, line: str) -> None:
    assert notes(read(ha_dir(tmp_path, TWO_NODES + line))[1]) == []


@pytest.mark.parametrize("link", ["bcast eth0", "ucast eth0 10.5.5.2"])
@pytest.mark.parametrize("nodes", ["node a b!", "node a", ""])
def test_a_mistake_in_the_nodes_is_one_message(tmp_path: Path, link: str, nodes: str) -> None:
    directory = ha_dir(tmp_path, f"{link}\n{nodes}\nstonith_host * null a\n", "a 10.5.5.9")
    (found,) = mistakes(directory, machine(interfaces={"eth0": "10.5.5.1"}))
    assert found.startswith(("ha.cf: line 2 (node)", "ha.cf: node"))


def test_an_address_in_two_groups_names_both_lines(tmp_path: Path) -> None:
    (found,) = mistakes(ha_dir(tmp_path, TWO_NODES, "a IPaddr2::10.5.5.9\na 10.5.5.9 httpd\n"))
    assert found.startswith("haresources: line 2")
    assert "line 1" in found
    assert "ip-10" not in found


def test_a_warning_about_a_fence_device_names_its_line(tmp_path: Path) -> None:
    assert "line 4 (stonith_host)" in [one.key for one in load(ha_dir(tmp_path, TWO_NODES), "a").warnings]


def test_the_last_parameter_of_a_plugin_keeps_its_blanks(tmp_path: Path) -> None:
    config, _ = read(ha_dir(tmp_path, TWO_NODES + "stonith_host * external/thing b me two  words\n"))
    assert config.fence_devices[-1].options["positional"] == "b me two  words"


def test_an_unreadable_stonith_line_does_not_show_its_password(tmp_path: Path) -> None:
    (found,) = mistakes(ha_dir(tmp_path, TWO_NODES + "stonith_host * external/ipmi a 10.0.9.21 me hunter\x012 lan\n"))
    assert "line 5" in found
    assert "hunter" not in found


def test_nodes_of_the_first_release_get_the_same_digest_from_the_same_files(tmp_path: Path) -> None:
    ha_cf = f"udpport 694\n{TWO_NODES}stonith_host * rps10 /dev/ttyS1  b 0\n"
    ha_dir(tmp_path, ha_cf, "a 10.5.5.9/24 10.5.5.8/24/eth0:web", more='cluster.key_file = "/k"')
    assert read(tmp_path)[0].digest == "27ebcaf719fcd803"


def test_any_white_space_separates_the_parameters_of_a_plugin(tmp_path: Path) -> None:
    config, _ = read(ha_dir(tmp_path, TWO_NODES + "stonith_host * external/thing b\fme\tword\n"))
    assert config.fence_devices[-1].options["positional"] == "b me word"
