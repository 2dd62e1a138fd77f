"""Asks for the fence device of a node, and tries it at once."""

from __future__ import annotations

import argparse
import asyncio
import re
import shlex
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import count
from pathlib import Path

from hamgr.cli.setup.checks import MANUAL, try_devices
from hamgr.cli.setup.dialogue import NONE, Dialogue, or_none, say
from hamgr.cli.setup.errors import Failed, WrongUsage
from hamgr.cli.setup.progress import Progress
from hamgr.config.addresses import free_name
from hamgr.config.local import find_agent
from hamgr.config.model import Config, FenceDeviceConfig
from hamgr.config.secrets import is_secret
from hamgr.fencing import metadata
from hamgr.fencing.calls import METADATA_TIMEOUT
from hamgr.fencing.process import AgentNotRun, run_process
from hamgr.fencing.trial import Hearing
from hamgr.machine.agent_xml import MetadataError
from hamgr.machine.text import read_password

IPMI = "fence_hamgr_ipmi"
SHORT_NAMES = {"ipmi": IPMI, "manual": MANUAL, "ssh": "fence_hamgr_ssh"}
_LOGIN = re.compile("username|login|pass.*|identity_file|known_hosts|ipport|lanplus|cipher|privlvl|auth|ssl.*")
"""Options that a new device inherits. None of them says which machine is switched."""


class DeviceQuestions:
    """config: has the nodes, and the devices that exist already. me: this node."""

    def __init__(
        self, dialogue: Dialogue, args: argparse.Namespace, progress: Progress, config: Config, me: str
    ) -> None:
        self._dialogue, self._progress, self._config, self._me = dialogue, progress, config, me
        self._kind: str | None = args.fence
        names = config.spec.names
        self._addresses = _by_node(args.fence_address, "--fence-address", "=", names)
        self._users = _by_node(args.fence_user, "--fence-user", "=", names)
        self._password_files = _by_node(args.fence_password_file, "--fence-password-file", "=", names)
        self._more = _by_node(args.fence_option, "--fence-option", ":", names)
        self._devices = list(config.fence_devices)
        self._user = self._password = ""

    def ask(self, nodes: Sequence[str]) -> list[FenceDeviceConfig]:
        """One device for each node. Raises Failed."""
        self._dialogue.explain(
            "Before a node takes over, it switches the lost node off. This is called fencing. Answer ipmi for servers"
            " with a BMC (iLO, iDRAC), or name an installed agent such as fence_virsh. With manual, a takeover waits"
            " until you confirm that the lost node is off."
        )
        usual = min(self._devices, key=lambda one: one.level).agent if self._devices else IPMI
        default = next((short for short, agent in SHORT_NAMES.items() if agent == usual), usual)
        kind = self._dialogue.ask("Fence devices", "--fence", self._kind, default, self._check_agent)
        agent = SHORT_NAMES.get(kind.lower(), kind)
        parameters = self._parameters(agent)
        # This node's own device may not answer it. It comes last, when the login is known to work.
        for node in sorted(nodes, key=lambda name: name == self._me):
            self._devices.append(self._working_device(node, agent, parameters))
        return [device for node in nodes for device in self._devices if device.node == node]

    def _check_agent(self, kind: str) -> str:
        found = find_agent(self._config, SHORT_NAMES.get(kind.lower(), kind))
        # Setup runs the agent, and "reboot" is a program too.
        is_agent = found is not None and (found.name.startswith("fence") or kind.startswith("/"))
        return "" if is_agent else "ipmi, manual, or a fence agent that is installed here"

    def _parameters(self, agent: str) -> Collection[str]:
        command = [str(find_agent(self._config, agent))]
        try:
            return metadata.parse(
                asyncio.run(run_process(command, "action=metadata\n", METADATA_TIMEOUT)).stdout
            ).parameters
        except (AgentNotRun, MetadataError) as error:
            raise Failed(f"{agent} does not work as a fence agent: {error}") from None

    def _working_device(self, node: str, agent: str, parameters: Collection[str]) -> FenceDeviceConfig:
        name = f"{'bmc' if agent == IPMI else 'fence'}-{node.replace('.', '-')}"[:60]
        device = FenceDeviceConfig(free_name(name, [one.name for one in self._devices]), node, agent)
        if agent == MANUAL:
            return replace(device, attempts=1)
        failed = False
        while True:
            device = replace(device, options=self._options(device, parameters, agent != IPMI or failed))
            try:
                self._try(device)
                return device
            except Failed as error:
                if not self._dialogue.interactive:
                    raise
                say(f"  {error}\n  Correct the answers, or press Ctrl-C.")
            failed = True
            for given in (self._addresses, self._users, self._password_files, self._more):
                given[node] = []

    def _try(self, device: FenceDeviceConfig) -> None:
        for other in self._devices:
            places = [(one.agent, one.options.get("ip"), one.options.get("ipport", "623")) for one in (device, other)]
            if device.agent == IPMI and places[0] == places[1]:
                raise Failed(f"{device.options['ip']} is the BMC of {other.node}. Each node has its own")
        try_devices(replace(self._config, fence_devices=(device,)), self._me, [device.node], Hearing.UNKNOWN)

    def _options(self, device: FenceDeviceConfig, parameters: Collection[str], ask_more: bool) -> dict[str, str]:
        node, ask = device.node, self._dialogue.ask
        what = f"the {'BMC' if device.agent == IPMI else 'fence device'} of {node}"
        more = shlex.join(self._more[node])
        if more or ask_more:
            question = f"Options for {what} besides address and login, as NAME=VALUE"
            more = ask(question, "--fence-option", more, NONE, or_none(check_options))
        like = next((one.options for one in self._config.fence_devices if one.agent == device.agent), {})
        options = {name: value for name, value in like.items() if _LOGIN.fullmatch(name)}
        options |= dict(word.split("=", 1) for word in shlex.split(more) if word != NONE)
        if "ip" in parameters and not {"ip", "ipaddr"} & set(options):
            options = {"ip": ask(f"Address of {what}", "--fence-address", _last(self._addresses[node])), **options}
        if "username" in parameters and not {"username", "login"} & set(options):
            default = self._user or ("admin" if device.agent == IPMI else "root")
            options["username"] = self._user = ask(f"User of {what}", "--fence-user", _last(self._users[node]), default)
        if "password" in parameters and not any(name.startswith(("pass", "identity_file")) for name in options):
            options |= self._password_option(device, what, parameters)
        return options

    def _password_option(self, device: FenceDeviceConfig, what: str, parameters: Collection[str]) -> dict[str, str]:
        option = "password_file" if "password_file" in parameters else "password_script"
        if self._config.fence_devices:
            raise WrongUsage(f"{what} needs a password. Put it on every node, and add --fence-option {option}=FILE")
        if file := _last(self._password_files[device.node]):
            try:
                self._password = read_password(Path(file))
            except OSError as error:  # without the file's name: people put the password itself there
                raise WrongUsage(f"--fence-password-file: can't read the file for {what}: {error.strerror}") from None
        else:
            self._password = self._dialogue.password(f"Password of {what}", "--fence-password-file", self._password)
        if option == "password_file":
            text, mode = f"{self._password}\n", 0o600
        else:
            text, mode = f"#!/bin/sh\nprintf '%s\\n' {shlex.quote(self._password)}\n", 0o700
        content = text.encode(errors="surrogateescape")
        path = self._place_for(content, device.name.partition("-")[0])
        self._progress.write(path, content, mode)
        path.chmod(mode)  # the same file may have been there already
        return {option: str(path)}

    def _place_for(self, content: bytes, stem: str) -> Path:
        """Devices with the same password share a file."""
        used = {Path(value) for one in self._devices for value in one.options.values()}
        paths = (self._progress.directory / f"{stem}{f'-{at}' if at > 1 else ''}.password" for at in count(1))
        return next(
            path
            for path in paths
            if (path.read_bytes() == content if path in used else self._progress.may_write(path, content))
        )


def _by_node(words: list[str] | None, option: str, sign: str, nodes: Collection[str]) -> dict[str, list[str]]:
    """Node -> the values for all nodes, then its own. sign: stands between a node and its value."""
    found: dict[str, list[str]] = {node: [] for node in ("", *nodes)}
    for word in words or ():
        node = named[1] if (named := re.match(rf"([\w.-]+){sign}", word)) else ""
        if node not in found:
            raise WrongUsage(f"{option}: found node {node!r}, allowed {', '.join(nodes)}")
        found[node].append(word[named.end() :] if named else word)
    return {node: found[""] + found[node] for node in nodes}


def _last(values: list[str]) -> str:
    return values[-1] if values else ""


def check_options(answer: str) -> str:
    with suppress(ValueError):
        options = dict(word.split("=", 1) for word in shlex.split(answer))
        if any("pass" in name and is_secret(name) for name in options):
            return "options without a password (setup asks for it, or reads --fence-password-file)"
        if {"action", "option"} & {name.strip().lower() for name in options}:
            return "options without an action"
        if all(re.fullmatch(r"[\w-]+", name) for name in options):
            return ""
    return "NAME=VALUE, with spaces between several options"
