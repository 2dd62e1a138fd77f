"""Answers become a file that loads. A wrong answer is asked again, and a wrong option is named."""

from __future__ import annotations

import io
import socket
from ipaddress import ip_interface
from pathlib import Path
from unittest.mock import Mock

import pytest

from hamgr.cli.parser import parser_for
from hamgr.cli.setup import command, growing, inviting, networks, questions
from hamgr.cli.setup.devices import DeviceQuestions
from hamgr.cli.setup.dialogue import Dialogue
from hamgr.cli.setup.errors import Failed, WrongUsage
from hamgr.cli.setup.progress import Progress
from hamgr.config.addresses import check_address
from hamgr.config.model import Config
from hamgr.config.portable import portable
from hamgr.config.toml import parse
from hamgr.resources.kinds import RESOURCE_KINDS

PAIR = "--node a=10.0.0.1 --node b=10.0.0.2"


@pytest.fixture(autouse=True)
def machine_a(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "a.example")
    addresses = dict.fromkeys(map(ip_interface, ("10.0.0.1/24", "fd00::1/64")), "eth0")
    monkeypatch.setattr(networks, "own_addresses", lambda: addresses)


def answered(options: str, directory: Path) -> Config:
    words = ["setup", "--fence", "manual", "--address", "10.0.0.100", *options.split()]
    args, dialogue = parser_for(words).parse_args(words), Dialogue(True, {})
    plan = questions.ask_cluster(dialogue, args, directory)
    questions.ask_arbiter(dialogue, args, plan)
    draft = parse(plan.text(), directory / "hamgr.toml", RESOURCE_KINDS)
    plan.devices = DeviceQuestions(dialogue, args, Progress(directory), draft, "a").ask(list(plan.nodes))
    return parse(plan.text(), draft.path, RESOURCE_KINDS)


def test_full_host_names_ipv6_and_a_foreign_network(tmp_path: Path) -> None:
    options = "--node b.example=FD00::2 --node a.example=fd00::1 --arbiter fd00::9 --address 10.5.0.1/32"
    config = answered(options, tmp_path)
    assert list(config.links[0].addresses.items()) == [("b.example", "fd00::2"), ("a.example", "fd00::1")]
    assert config.arbiter.places == (("fd00::9", 5412),)
    assert config.groups[0].resources[0].options["interface"] == "eth0"
    assert [device.agent for device in config.fence_devices] == ["fence_hamgr_manual"] * 2


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ("", "--node is missing"),
        (f"{PAIR} --address fd00::1", "this machine has this one now"),
        ("--node b=10.0.0.2 --node c=10.0.0.3", "this machine is missing"),
        ("--node a=10.0.0.7 --node b=10.0.0.2", "an address of this machine"),
        ("--node a=10.0.0.1 --node b=10.0.0.2,10.0.1.2", "every node one address"),
        (f"{PAIR} --address 10.0.0.2", "--address: .* no node has yet"),
        (f"{PAIR} --address 10.5.0.1", "/PREFIX"),
        (f"{PAIR} --arbiter fd00::1", "another machine"),
        (f"{PAIR} --deadtime 2000", "--deadtime"),
        (f"{PAIR} --fence true", "a fence agent that is installed"),
        (f"{PAIR} --fence ipmi", "--fence-address is missing"),
        (f"{PAIR} --fence ipmi --fence-address x=127.0.0.1", "found node 'x'"),
        (f"{PAIR} --fence ipmi --fence-option password=hunter2", "found something else, .* without a password"),
    ],
)
def test_a_wrong_option_is_named(options: str, said: str, tmp_path: Path) -> None:
    with pytest.raises(WrongUsage, match=said):
        answered(options, tmp_path)


def test_a_wrong_answer_is_asked_again_and_a_good_one_is_the_next_default(monkeypatch: pytest.MonkeyPatch) -> None:
    keyboard = io.StringIO("\n10.0.0\n\u00a010.0.0.2\n\n")
    keyboard.isatty = lambda: True
    monkeypatch.setattr("sys.stdin", keyboard)
    earlier: dict[str, str] = {}
    for _ in range(2):
        assert Dialogue(False, earlier).ask("Address", "--node", None, check=check_address) == "10.0.0.2"
    with pytest.raises(EOFError):
        Dialogue(False, earlier).agrees("Stop nginx?")


def test_a_script_must_agree_by_an_option(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.StringIO("y\n"))
    with pytest.raises(WrongUsage, match="--yes"):
        Dialogue(False, {}).agrees("Stop nginx?")


def test_a_password_in_place_of_its_file_is_not_shown(tmp_path: Path) -> None:
    with pytest.raises(WrongUsage, match="No such file") as caught:
        answered(f"{PAIR} --fence ipmi --fence-address 127.0.0.1 --fence-password hunter2", tmp_path)
    assert "hunter2" not in str(caught.value)


def test_this_machine_with_a_domain_is_no_other_node(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(socket, "gethostname", lambda: "A")
    with pytest.raises(WrongUsage, match="without a domain"):
        answered(f"{PAIR} --node a.example=10.0.0.3", tmp_path)


@pytest.mark.parametrize("task", ["--join", "--add", "--replace"])
def test_an_empty_value_creates_no_cluster(task: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command, "_run", lambda _: pytest.fail("setup ran"))
    words = ["setup", "--yes", task, ""]
    assert command.setup(parser_for(words).parse_args(words)) == 2


@pytest.mark.parametrize(("name", "said"), [("B", "b is a node already"), ("10.0.0.3", "`hostname`"), ("c", "invited")])
def test_only_a_new_name_is_invited_and_gets_the_bytes_of_the_push(
    name: str, said: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def invite(_args: object, config: Config, text: bytes, *_: object) -> None:
        assert text == portable(text, config.path, RESOURCE_KINDS)[0]
        raise Failed("invited")

    old = answered(PAIR, tmp_path)
    old.path.write_bytes(old.text.replace(b'"udp"', b'"UDP"'))
    monkeypatch.setattr(growing, "DEFAULT_CONFIG", old.path)
    monkeypatch.setattr(growing, "_status", lambda _: Mock(node="a"))
    monkeypatch.setattr(inviting, "invitation_for", invite)
    words = ["setup", "--add", name, "--node", f"{name}=10.0.0.3"]
    with pytest.raises(Failed, match=said):
        growing.add(parser_for(words).parse_args(words), Dialogue(True, {}), Progress(tmp_path))
