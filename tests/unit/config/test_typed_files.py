"""A file as people type and save it means the same as the clean file, or gets one message with its line."""

from __future__ import annotations

import importlib
import os
import re
from dataclasses import replace
from pathlib import Path

import pytest
import tomlkit
from hypothesis import given, settings
from hypothesis import strategies as st

from arbiter import config as arbiter
from hamgr.config import toml, toml_text
from hamgr.config.advice.warnings import warnings
from hamgr.config.local import examine_warnings
from hamgr.config.model import Config
from hamgr.config.portable import portable
from hamgr.config.problems import ConfigError
from hamgr.config.tables.fence_devices import OWN_CHOICES
from hamgr.fencing.trial import bad_files
from hamgr.resources.kinds import RESOURCE_KINDS

FILE = Path("f")
CLEAN = """\
cluster = { name = "office", key_file = "/k", mode = "ask", syslog = "local0", wait_for_all = false }
timing.deadtime = "2 s"
link.lan.kind = "udp"  # Büro “1”
node.a.address.lan = "10.0.0.1"
node.b.address.lan = "10.0.0.2"
fence.a = { node = "a", agent = "fence_hamgr_ipmi", options = { method = "cycle", password = "Sesame" } }
alert.ops = { program = "/bin/true", events = ["default", "node-dead"] }
route.out = { to = { a = "default" }, via = "10.0.0.9" }
health.disk.command = ["/bin/true", "-q"]
[[group.web.resource]]
kind = "vip"
address = "10.0.0.100"
conflict = "alert"
probe = "10ms"
"""
WORDS = r'"(ask|local0|udp|cycle|default|node-dead|vip|alert|10ms)"|false'
FORMS = {
    "clean": CLEAN.encode(),
    "mark": CLEAN.encode("utf-8-sig"),
    "utf-16": CLEAN.encode("utf-16"),
    "latin-1": CLEAN.encode("cp1252"),
    "spaces": CLEAN.replace(" = ", "\u00a0=\u00a0").replace("2 s", "2\u00a0Seconds").encode(),
    "curly": re.sub('"(.*?)"', r"“\1”", CLEAN).encode(),
    "curly, Windows": re.sub('"(.*?)"', r"„\1“", CLEAN).encode("cp1252"),
    "capitals": re.sub(WORDS, lambda word: word[0].upper(), CLEAN).encode(),
}


def meaning(content: bytes) -> Config:
    return replace(toml.parse(content, FILE, RESOURCE_KINDS), digest="")


def refusal(text: str, encoding: str = "utf-8") -> str:
    with pytest.raises(ConfigError) as refused:
        meaning(text.encode(encoding))
    return str(refused.value)


def questions(old: str, new: str) -> list[str]:
    return [str(one) for one in warnings(meaning(CLEAN.replace(old, new).encode())) if "?" in one.text]


@pytest.mark.parametrize("form", FORMS)
def test_each_form_means_the_clean_file_and_is_pushed_as_that(form: str) -> None:
    assert meaning(FORMS[form]) == meaning(CLEAN.encode())
    pushed, config = portable(FORMS[form], FILE, RESOURCE_KINDS)
    assert pushed.decode() == CLEAN
    assert (config.digest, config.doubts) == (toml.digest(pushed), ())


_TEXTS = st.lists(st.sampled_from([*"\"'\\#\n“”‘’\u00a0–a", "= True", "[" * 40])).map("".join)


@settings(deadline=None, derandomize=True)
@given(_TEXTS, _TEXTS)
def test_valid_toml_is_never_changed(one: str, other: str) -> None:
    literal = one.replace("'", "' ")
    text = tomlkit.dumps({"k": one, "m": tomlkit.string(other, multiline=True)}) + f"l = '''{literal}''' # “\r\n"
    assert toml_text.text_of(text.encode(), FILE) == text


@pytest.mark.parametrize(
    ("old", "new", "said"),
    [
        ('"Sesame"', '"Sesame”', 'a curly quote (U+201D) in line 6, allowed a straight quote (")'),
        ('"Sesame"', "Sesame", "a value without quotes in line 6"),
        ('"Sesame"', '"\\Sesame"', "a backslash between double quotes in line 6"),
        ('"Sesame"', '"Sesame', "without its closing quote in line 6"),
        ('"Sesame"', '"Sesame\u00a0"', "space (U+00A0) in line 6"),
        ('password = "Sesame"', 'PASSWORD = ["Sesame"]', "not shown"),
        ('program = "/bin/true"', 'webhook = "http://x", token_file = "Sesame"', "not shown"),
        ('"2 s"', "2s", "a value without quotes in line 2"),
        ('"2 s"', '"2s"\ntiming.deadtime = 3', "for the second time in line 3"),
        ('"10.0.0.2"', '"10.0.0.2\u200b"', "an invisible character (U+200B) in line 5"),
        ('"udp"', '"udp."', 'did you mean "udp"?'),
        ("false", '"false"', "true or false, without quotes"),
        ("cluster =", "```toml\ncluster =", "code fence (```) in line 1"),
        ("timing.deadtime", "timing.DEADTIME", 'did you mean "deadtime"?'),
    ],
)
def test_one_message_names_the_cause_and_no_password(old: str, new: str, said: str) -> None:
    (message,) = refusal(CLEAN.replace(old, new)).splitlines()
    assert said in message
    assert "esame" not in message


def test_the_bytes_of_a_password_are_not_guessed() -> None:
    assert "not UTF-8 in password in line 6" in refusal(CLEAN.replace("Sesame", "Süd"), "cp1252")
    (device,) = meaning(CLEAN.replace("Sesame", "“S–d”").encode()).fence_devices
    assert device.options["password"] == "“S–d”"


@pytest.mark.parametrize(
    ("content", "said"),
    [(b"Sesame \n", "a blank"), (b"\nSesame", "is empty"), ("“Sesame”".encode(), "typographic"), (b"\xfc", "UTF-8")],
)
def test_the_check_of_a_node_looks_into_a_password_file(tmp_path: Path, content: bytes, said: str) -> None:
    (file := tmp_path / "bmc").write_bytes(content)
    file.chmod(0o600)
    text = CLEAN.partition("[[")[0].replace('password = "Sesame"', f'password_file = "{file}"')
    config = meaning(text.encode())
    (message,) = [*bad_files(config.fence_devices[0]), *map(str, examine_warnings(config, "a", RESOURCE_KINDS))]
    assert said in message
    assert "line 1" in message
    assert "Sesame" not in message.replace(str(file), "")


def test_a_dash_in_an_argument_is_asked_about_unless_it_is_escaped() -> None:
    (question,) = questions("-q", "–q")
    assert "health.disk.command[2]: warning: line 9 has a typographic dash (U+2013)" in question
    assert questions("-q", "\\u2013q") == []


def test_an_unlikely_time_without_a_unit_is_asked_about_and_still_loads() -> None:
    assert meaning(CLEAN.replace('"2 s"', "2000").encode()).spec.timing.deadtime == 2000
    assert questions('"2 s"', "2000") == [
        "f: timing.deadtime: warning: 2000 has no unit, so it means 2000 seconds (33 minutes). "
        'Did you mean "2000ms"? If not, write "2000s"'
    ]
    assert questions('"2 s"', '"2000s"') == questions('"2 s"', "120") == []
    assert questions("probe", "stop_timeout = 20000\nprobe")
    assert not questions("probe", "stop_timeout = 3600\nprobe")
    assert 'Did you mean "200ms"?' in refusal("timing.keepalive = 200\n" + CLEAN)


def test_the_configuration_knows_each_choice_of_our_agents() -> None:
    agents = [importlib.import_module(f"fence_agents.{name}").AGENT for name in ("ipmi", "ssh", "stonith", "scsi")]
    options = [option for agent in agents for option in agent.options if option.choices]
    assert {option.name for option in options} == set(OWN_CHOICES)
    assert all(word == word.lower() for option in options for word in option.choices)


@pytest.mark.parametrize(
    ("start", "part", "times", "limit"),
    [
        ("a = ", "[", 5000, "32 levels"),
        ("a = ", "{a = ", 5000, "32 levels"),
        ("a", '."a"', 50_000, "32 levels"),
        ("a = ", "9", 5000, "1000 characters"),
        ("", "[node.nN]\n", 100_000, "nodes, allowed at most 16"),
        ("nodes = [", '"nN",', 100_000, "fewer than 100,000"),
        ("", "\n", 200_001, "at most 200,000"),
        ("", "'", 400_001, "at most 400,000"),
        ("", "kN = 1\n", 2000, "more than 1000 mistakes"),
        ("", "#" * 1024, 4097, "4 MiB"),
    ],
    ids=lambda value: str(value)[:12],
)
def test_a_node_and_the_arbiter_name_the_limit(tmp_path: Path, start: str, part: str, times: int, limit: str) -> None:
    (file := tmp_path / "f").write_text(start + "".join(part.replace("N", str(n)) for n in range(times)))
    for load in (toml.load, arbiter.load):
        with pytest.raises(ConfigError, match=limit):
            load(file)


def test_a_thousand_nodes_are_one_mistake() -> None:
    many = CLEAN + "".join(f"[node.n{n}]\n" for n in range(998))
    assert refusal(many) == "f: node: found 1000 nodes, allowed 2 to 16 tables [node.NAME]"


def test_the_arbiter_reads_utf16_and_refuses_a_fifo(tmp_path: Path) -> None:
    (tmp_path / "f").write_text("state_dir = “/x”\r\n", "utf-16")
    assert arbiter.load(tmp_path / "f").state_dir == Path("/x")
    os.mkfifo(tmp_path / "fifo")
    with pytest.raises(ConfigError, match="does not end"):
        arbiter.load(tmp_path / "fifo")
