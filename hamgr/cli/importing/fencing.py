"""Asks how the imported nodes are fenced. No device is contacted, so the import can run on any machine."""

from __future__ import annotations

import os
import shlex

from hamgr.cli.importing.answers import LATER, Answers
from hamgr.cli.setup.checks import MANUAL
from hamgr.cli.setup.devices import IPMI, SHORT_NAMES, check_options
from hamgr.cli.setup.dialogue import NONE, or_none
from hamgr.cli.setup.errors import WrongUsage
from hamgr.config import durations
from hamgr.config.addresses import check_address
from hamgr.config.keepalived.reading import Question, Reading, Values, name_for
from hamgr.config.linuxha.lines import Line
from hamgr.config.model import DEFAULT_CONFIG

WATCHDOG = "watchdog"
WATCHDOG_TIMEOUT = "10s"


def ask(reading: Reading, answers: Answers, line: Line) -> None:
    answers.dialogue.explain(
        "Before a node takes over, the lost node must be off, with everything else that runs on it. Answer ipmi for"
        " servers with a BMC (iLO, iDRAC), or name an agent such as fence_virsh. With watchdog, a lost node resets"
        " itself. With manual, a takeover waits until you confirm that the lost node is off."
    )
    kind = answers.ask(Question("Fence devices", "--fence", _check_kind))
    timeout = answers.option(Question("Time limit", "--fence-timeout", _check_time))
    nodes = reading.tables["node"]
    for node, table in nodes.items():
        if kind.lower() == WATCHDOG:
            table |= {"watchdog": "/dev/watchdog", "watchdog_timeout": timeout or WATCHDOG_TIMEOUT}
        else:
            device = _device(reading, answers, line, node, SHORT_NAMES.get(kind.lower(), kind))
            name = name_for(node, reading.tables.get("fence", ()))
            reading.put(line, "fence", name, value=device | ({"timeout": timeout} if timeout else {}))
    if kind.lower() not in (WATCHDOG, "manual"):
        question = Question("Does a fenced node stay off, or reboot", "--fence-action", _check_action)
        if (answers.ask(question, "off") if kind else answers.option(question)) == "reboot":
            reading.tables["cluster"]["fence_action"] = "reboot"
    needed = kind.lower() == WATCHDOG and len(nodes) == 2
    question = Question(
        "Address of the arbiter's host", "--arbiter", check_address if needed else or_none(check_address)
    )
    if (address := answers.ask(question, LATER if needed else NONE)) not in ("", NONE):
        identity = str(DEFAULT_CONFIG.with_name("arbiter.identity"))
        reading.put(line, "arbiter", value={"address": address, "identity": identity})
        reading.note(line, f"each node needs its own {identity}. `hamgr join` creates it")
    elif needed:
        reading.mark(line, "two nodes with watchdogs need an [arbiter] (--arbiter)")


def _device(reading: Reading, answers: Answers, line: Line, node: str, agent: str) -> Values:
    device: Values = {"node": node}
    if not agent:
        # Without `agent`, the file does not load even if somebody only deletes the mark.
        reading.mark(line, f"add the `agent` and `options` that switch {node} off, or use watchdogs (--fence)", device)
        return device
    device["agent"] = agent
    if agent == MANUAL:
        return device | {"attempts": 1}
    options = device["options"] = _options(answers, node, agent)
    if lacking := [name for name, value in options.items() if not value] if options else ["options"]:
        reading.mark(line, f"fill in {', '.join(lacking)} for the fence device of {node}", device)
    return device


def _options(answers: Answers, node: str, agent: str) -> dict[str, str]:
    more = shlex.join(answers.given("--fence-option", node, ":"))
    if more or agent != IPMI:
        text = f"Options for the fence device of {node}, as NAME=VALUE"
        more = answers.dialogue.ask(text, "--fence-option", more, NONE, or_none(check_options))
    options = dict(word.split("=", 1) for word in shlex.split(more) if word != NONE)
    for name, text, option in (
        ("ip", "Address", "--fence-address"),
        ("username", "User", "--fence-user"),
        ("password_file", "Path of the file with the password", "--fence-password-file"),
    ):
        if name not in options and (agent == IPMI or answers.given(option, node)):
            options[name] = answers.ask(Question(f"{text} of the BMC of {node}", option, lambda _: "", node))
    if file := options.get("password_file"):
        if not os.path.isabs(file):  # not repeated: people put the password itself here
            raise WrongUsage("--fence-password-file: give the absolute path that the file has on the nodes")
        if not os.path.basename(agent).startswith("fence_hamgr_"):
            options["password_script"] = shlex.join(["/bin/cat", options.pop("password_file")])
    return options


def _check_kind(answer: str) -> str:
    is_known = answer.lower() in (*SHORT_NAMES, WATCHDOG) or answer.startswith(("fence", "/"))
    return "" if is_known else "ipmi, watchdog, manual, or a fence agent such as fence_virsh"


def _check_action(answer: str) -> str:
    return "" if answer in ("off", "reboot") else "off or reboot"


def _check_time(answer: str) -> str:
    try:
        durations.parse(answer)
    except ValueError as error:
        return str(error)
    return ""
