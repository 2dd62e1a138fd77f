"""`hamgr import NODE=FILE ...` with files as people write them."""

import io
import os
import re
import shlex
import shutil
import subprocess
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from hamgr.cli.main import main

ANSWERS = "--cluster office --fence manual"
BOTH = "a=a/keepalived.conf b=b"


def instance(more: str = "", name: str = "web", router: int = 7, address: str = "10.0.0.100/24") -> str:
    """`more` starts in line 6."""
    head = f"vrrp_instance {name} {{\ninterface eth0\nvirtual_router_id {router}\npriority PRIORITY\n"
    return f"{head}virtual_ipaddress {{ {address} }}\n{more}\n}}\n"


def tracked(script: str, more: str = "") -> str:
    return f"vrrp_script chk {{\n{script}\n}}\n" + instance(f"track_script {{ chk }}\n{more}")


@dataclass
class Importer:
    capsys: pytest.CaptureFixture[str]
    text: str = ""
    said: str = ""

    def __call__(self, a: str, b: str = "", words: str = f"{BOTH} {ANSWERS}", code: int = 0) -> dict[str, Any]:
        Path("a/keepalived.conf").write_text(a.replace("PRIORITY", "110"))
        Path("b/keepalived.conf").write_text((b or a).replace("PRIORITY", "100"))
        ended = main(["import", *shlex.split(words)])
        self.text, self.said = self.capsys.readouterr()
        assert ended == code, self.said
        return tomllib.loads(self.text)

    def loads(self) -> bool:
        Path("new.toml").write_text(self.text)
        code = main(["check", "new.toml"])
        self.said += self.capsys.readouterr().err
        return code == 0


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Importer:
    monkeypatch.chdir(tmp_path)
    for node in "ab":
        Path(node, "conf.d").mkdir(parents=True)
    return Importer(capsys)


def on_both(name: str, text: str) -> None:
    for node in "ab":
        Path(node, name).write_text(text)


def passes(check: dict[str, Any]) -> bool:
    return subprocess.run(check["command"], capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize(
    "text",
    [
        instance().replace(" {", "{"),
        instance().replace(" {", "\n{\n"),
        instance().replace("\n", " ! it's {{ old }\n").replace("eth0", '"eth0"#x'),
        instance().replace("\n", " // a remark\n"),
        "\ufeff" + instance().replace("\n", "\r\n").replace(" ", "\u00a0"),
        instance('authentication { auth_type PASS auth_pass a"}#${b }'),
        "$NET=10.0.${N}\n$N=0\n" + instance(address="${NET}.100/24"),
        "$ALL= \\\n" + instance("@^a priority 9").strip().replace("\n", " \\\n") + "\n$ALL\n",
        instance(address="\n~SEQ(N, 100, 100) ~LST({A, B}, {10, 24}) ${A}.0.0.${N}/${B}\n"),
        instance(address="\ninclude /etc/keepalived/conf.d/*.{conf,cfg}\n"),
        instance("use_vmac\ntrack_interface { eth0 }", address="10.0.0.100/24 dev vrrp.7 scope global"),
    ],
)
def test_other_spellings_mean_the_same(run: Importer, text: str) -> None:
    on_both("conf.d/web.conf", "include address")
    on_both("conf.d/address", "10.0.0.100/24")
    assert run(text) == run(instance())


@pytest.mark.parametrize(
    ("line", "found"),
    [
        ("priority {{ rank }}", "a template"),
        ("priority ${RANK}", "a template"),
        ("priority <%= @rank %>", "a template"),
        ("include *.conf", "a loop"),
        ("include lost.conf", "no file"),
        ("} }", "a `}`"),
        ("~SEQ(N, 999999999) debug", "too much"),
        ("@main priority 120", "@main"),
        ('notify "/bin/true', "a quote"),
        ("track_script chk", "words after"),
        ("virtual_routes { 10.1.0.0/16 via gateway }", '"gateway"'),
    ],
)
def test_a_mistake_is_told_with_its_line(run: Importer, line: str, found: str) -> None:
    assert run(instance(), instance(line), code=2) == {}
    assert re.search(rf"b/keepalived.conf: line 6\b.*found {re.escape(found)}", run.said)


def test_the_mistakes_of_all_files_come_at_once(run: Importer) -> None:
    run(instance("advert_int soon", address="10.0.0.300"), "$A=x $A\n$A\n", code=2)
    assert sorted(re.findall(r"(\w)/keepalived.conf: line (\d)", run.said)) == [("a", "5"), ("a", "6"), ("b", "2")]


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("priority 110", "priorities do not say"),
        ("virtual_ipaddress { 10.0.0.101 }", "a did not have 10.0.0.101"),
        ("virtual_routes { blackhole 10.1.0.0/16 }", "blackhole"),
        ("virtual_ipadress { 10.0.0.101 }", "unknown at this place"),
        ("unicast_peer { 10.0.0.1 }", "fill in the address of b"),
        ("notify_master /bin/true", "differs on a"),
        ("notify_master /bin/echo master", "is its user"),
        ("track_interface { eth3 }", "a did not track eth3"),
        ("}\nstatic_ipaddress { 10.0.0.2/24", "ends with keepalived"),
        ("}\nvirtual_server 10.0.0.100 80 { lb_kind DR", "on lo"),
        ("smtp_alert }\nglobal_defs { smtp_server ::1 2525\nnotification_email { root }", "whole mail address"),
    ],
)
def test_a_doubt_is_marked_and_the_file_does_not_load(run: Importer, line: str, said: str) -> None:
    run(instance(), instance(line))
    assert re.search(f"^TODO.*{said}", run.text, re.MULTILINE)
    assert not run.loads()
    assert "an open question of `hamgr import`" in run.said


def test_deleting_the_marks_gives_no_unfenced_cluster(run: Importer) -> None:
    run(instance(), words=BOTH)
    run.text = re.sub("TODO.*", "", run.text)
    assert not run.loads()
    assert "fence.a.agent" in run.said


def test_two_nodes_with_watchdogs_need_an_arbiter(run: Importer) -> None:
    words = f"{BOTH} --cluster office --fence watchdog --key-file key"
    run(instance(), words=words)
    assert not run.loads()
    key = Path("key").read_bytes()
    assert run(instance(), words=f"{words} --arbiter 10.0.9.10")["node"]["b"]["watchdog"] == "/dev/watchdog"
    assert run.loads()
    assert Path("key").read_bytes() == key


def test_a_terminal_is_asked_and_only_the_file_is_printed(run: Importer, monkeypatch: pytest.MonkeyPatch) -> None:
    typed = io.StringIO("b\noffice\nb\nb,a\nipmi\n10.0.9.21\nadmin\n/etc/pw\n10.0.9.22\nadmin\n/etc/pw\n\n\n")
    monkeypatch.setattr(typed, "isatty", lambda: True)
    monkeypatch.setattr("sys.stdin", typed)
    tables = run(instance("unicast_src_ip 10.0.0.1\nunicast_peer { 10.0.0.2 }"), words="a=a")
    assert tables["group"]["web"]["nodes"] == ["b", "a"]
    assert tables["node"]["b"]["address"] == {"lan": "10.0.0.2"}
    assert tables["fence"]["b"]["options"]["ip"] == "10.0.9.22"
    assert run.loads()


@pytest.mark.parametrize("words", ["a=a", "a/keepalived.conf", "a=a a=b", f"{BOTH} --force -o b/keepalived.conf"])
def test_a_wrong_command_line_is_refused(run: Importer, words: str) -> None:
    run(instance(), words=words, code=2)
    assert run.said.startswith("hamgr import: ")


@pytest.mark.parametrize(("more", "nodes"), [("state MASTER", ["a", "b"]), ("@b priority 200", ["b", "a"])])
def test_one_file_serves_two_nodes(run: Importer, more: str, nodes: list[str]) -> None:
    assert run(instance(more), words=f"a=a b {ANSWERS}")["group"]["web"]["nodes"] == nodes
    assert run.loads()


def test_peers_give_the_addresses_and_show_a_forgotten_node(run: Importer) -> None:
    tables = run(instance("unicast_peer { 10.0.0.2\n10.0.0.3 }"), instance("unicast_peer { 10.0.0.1\n10.0.0.3 }"))
    assert [node["address"]["lan"] for node in tables["node"].values()] == ["10.0.0.1", "10.0.0.2"]
    assert "10.0.0.3" in tables["cluster"]["TODO"]


def test_router_id_and_family_make_a_group_and_a_sync_group_joins_them(run: Importer) -> None:
    four, six = tracked("script /bin/true"), instance(name="six", address="fd00::64")
    tables = run(four + six, six + four.replace("web", "other").replace("eth0", "ens3"))
    assert tables["group"]["web"]["resource"][0]["interface"] == {"a": "eth0", "b": "ens3"}
    assert tables["group"]["six"]["resource"][0]["address"] == "fd00::64/128"
    assert tables["health"]["chk"]["groups"] == ["web"]
    assert run.loads()
    groups = run("vrrp_sync_group both { group { web\nsix } }\n" + four + six)["group"]
    assert {name: len(group["resource"]) for name, group in groups.items()} == {"both": 2}
    assert run(six)["link"]["eth0"]["kind"] == "multicast"


def test_preempt_delay_counts_unless_the_node_starts_as_master(run: Importer) -> None:
    assert run(instance("preempt_delay 30"))["group"]["web"]["failback_delay"] == "30s"
    assert "failback_delay" not in run(instance("preempt_delay 30\nstate MASTER"))["group"]["web"]


@pytest.mark.parametrize("line", ["use_vmac", "virtual_rules { from 10.0.0.0/24 table 1 }", "no_accept", "colour red"])
def test_a_setting_without_an_equal_is_listed_at_each_line(run: Importer, line: str) -> None:
    run(instance(line) + instance(line, "mail", 8, "10.0.0.101"))
    assert re.findall(rf"# - a/keepalived.conf line (\d+) \({line.split()[0]}\)", run.text) == ["6", "13"]


@pytest.mark.parametrize(("weight", "moved"), [(-10, False), (-11, True), (10, False), (11, True)])
def test_a_weight_that_never_moved_the_address_is_named(run: Importer, weight: int, moved: bool) -> None:
    health = run(tracked(f"script /bin/true\nweight {weight}", "track_interface { eth3 }"))["health"]
    assert ("never moved" not in run.said) == moved
    assert abs(weight) == health["chk"]["weight"] < health["eth3"]["weight"]


@pytest.mark.parametrize("command", ["/etc/keepalived/check 80", "/bin/bash /opt/check", "timeout 2 /opt/check"])
@pytest.mark.parametrize(
    ("row", "marked"),
    [
        ("pidof nginx || killall keepalived", True),
        ("echo down; /etc/init.d/keepalived stop", True),
        ("kill $(cat /run/keepalived.pid)", True),
        ("UNIT=keepalived", True),
        ("exit 1 # systemctl stop keepalived", False),
        ('echo "stop keepalived" >>/var/log/keepalived.log', False),
        ('cd /etc/keepalived; mail -s "keepalived says hello" root', False),
    ],
)
def test_a_script_that_stops_keepalived_is_marked(run: Importer, command: str, row: str, marked: bool) -> None:
    Path("a/check").write_text("#!/bin/sh\n")
    Path("b/check").write_text(f"#!/bin/sh\nexit 0\n{row}\n")
    check = run(tracked(f'script "{command}"'))["health"]["chk"]
    assert bool(re.search("line 3 of b/check.*exit 1", check.get("TODO", ""))) == marked
    assert run.loads() != marked


def test_no_script_runs_and_no_message_has_a_password(run: Importer) -> None:
    script = Path("check").absolute()
    script.write_text("#!/bin/sh\ntouch ran; exit\nmysql -ps3cret || pkill keepalived\n")
    script.chmod(0o755)
    more = f'notify "{script} s3cret"\nauthentication {{ auth_pass\ns3cret }}\nauth_pass=s3cret\nautp_pass s3cret'
    run(tracked(f'script "{script} -ps3cret"', more))
    assert not Path("ran").exists()
    assert "s3cret" not in run.said + "".join(re.findall("(?:#|TODO).*", run.text))


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can become another user")
@pytest.mark.parametrize(
    ("own", "general", "option"),
    [("user nobody", "script_user root", ""), ("", "script_user nobody", ""), ("", "", "--script-user nobody")],
)
def test_a_script_keeps_its_user(run: Importer, own: str, general: str, option: str) -> None:
    text = tracked(f"script id\n{own}", f"notify_master id {own[5:]}") + f"global_defs {{ {general} }}"
    tables = run(text, words=f"{BOTH} {ANSWERS} {option}")
    for command in (tables["health"]["chk"]["command"], tables["group"]["web"]["resource"][1]["start"]):
        assert subprocess.check_output(command) == subprocess.check_output(["id", "nobody"])


@pytest.mark.parametrize(
    ("script", "good"),
    [
        ('script "[[ -d a ]] && exit 1 || exit 0"', False),
        ("script \"test 'a #!' = 'a #!'\"", True),
        ('script "false http://localhost/?a=1&b=2"', False),
        ("script false\nweight 0 reverse", True),
    ],
)
def test_a_command_keeps_its_meaning(run: Importer, script: str, good: bool) -> None:
    assert passes(run(tracked(script))["health"]["chk"]) == good


def test_a_tracked_file_fails_when_it_is_not_zero(run: Importer) -> None:
    text = f"track_file f {{ file {Path('flag').absolute()} }}\n" + instance("track_file { f weight 0 }")
    check = run(text)["health"]["f"]
    assert passes(check)
    Path("flag").write_text("1")
    assert not passes(check)


@pytest.mark.parametrize(
    ("how", "good"),
    [("NAME", True), ("NAME\nquorum 2", False), ("./NAME 60", False), ("./NAME 60\nparam_match initial", True)],
)
def test_a_tracked_process_is_found(run: Importer, how: str, good: bool) -> None:
    name = f"p+{os.getpid()}"
    text = f"vrrp_track_process p {{ process {how.replace('NAME', name)} }}\n" + instance("track_process { p }")
    check = run(text)["health"]["p"]
    shutil.copy("/bin/sleep", name)
    with subprocess.Popen([f"./{name}", "600"]) as process:
        try:
            assert passes(check) == good
        finally:
            process.kill()
    assert not passes(check)


@pytest.mark.parametrize(("more", "kind"), [("", "systemd"), ("; touch /run/active", "hook")])
def test_only_a_pure_start_and_stop_becomes_a_unit(run: Importer, more: str, kind: str) -> None:
    on_both("n", f'#!/bin/sh\nS=$3\ncase "$S" in\n"MASTER") systemctl start x{more};;\n*) systemctl stop x;;\nesac\n')
    resource = run(instance("notify /etc/keepalived/n"))["group"]["web"]["resource"][1]
    assert resource["kind"] == kind
    assert resource.get("unit") == "x" or resource["reserve"][1:] == ["INSTANCE", "web", "BACKUP", "110"]


@pytest.mark.parametrize("row", ["systemctl stop \\\n  keepalived", "pkill -9 keepalive", "docker stop lb-keepalived"])
def test_rarer_ways_to_stop_keepalived_are_marked(run: Importer, row: str) -> None:
    on_both("check.sh", f"#!/bin/sh\n{row}\n")
    assert "line 2 of a/check.sh stops" in run(tracked("script /etc/keepalived/check.sh"))["health"]["chk"]["TODO"]


def test_notify_with_a_redirection_gets_its_arguments(run: Importer) -> None:
    hook = run(instance('notify "/bin/echo >>told 2>&1"'))["group"]["web"]["resource"][1]
    subprocess.run(hook["start"], check=True)
    assert Path("told").read_text() == "INSTANCE web MASTER 110\n"


@pytest.mark.parametrize(("script", "code"), [('"/bin/db\n-pSECRET ping"', 2), ("/bin/db -a \\\nSECRET ping", 0)])
def test_a_password_on_the_second_line_of_a_command_is_not_shown(run: Importer, script: str, code: int) -> None:
    run(tracked(f"script {script}"), code=code)
    assert "SECRET" not in run.said


def test_a_route_without_a_gateway_keeps_each_nodes_interface(run: Importer) -> None:
    text = instance("virtual_routes { 10.9.0.0/16 dev eth0 }")
    route = run(text, text.replace("eth0", "ens3"))["group"]["web"]["resource"][1]
    assert route["interface"] == {"a": "eth0", "b": "ens3"}
    assert run.loads()


@pytest.mark.parametrize(
    ("row", "said", "code"),
    [
        ("notify_fault /sbin/reboot", "TODO: hamgr runs notify_fault whenever", 0),
        ("notify_stop /bin/true", "warning: hamgr runs notify_stop whenever", 0),
        ("notify_master /bin/role 10.0.0.2 6379", "TODO: the word after the script", 0),
        ('notify_master "sh role.sh"', "TODO: role.sh was not read", 0),
        ("state BACKUP nopreempt", "the words after the value are left out", 0),
        ("interface $IFACE", "a template", 2),
    ],
)
def test_a_line_that_would_surprise_is_reported(run: Importer, row: str, said: str, code: int) -> None:
    run(instance(row), code=code)
    assert said in run.said
