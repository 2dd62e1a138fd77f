"""`stonith` and `stonith_host` become fence devices: hamgr's own for IPMI, Cluster Glue's plug-in for any other."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from functools import partial
from types import MappingProxyType

from hamgr.config.addresses import free_name
from hamgr.config.linuxha.draft import nowhere
from hamgr.config.linuxha.lines import Line, lines_of
from hamgr.config.linuxha.reading import Reading
from hamgr.config.linuxha.values import table_name
from hamgr.config.problems import ConfigError, describe
from hamgr.config.table import did_you_mean, either
from hamgr.config.tables.fence_devices import HIGHEST_LEVEL

_IPMI = "external/ipmi NODE ADDRESS USER PASSWORD INTERFACE"
_NULL = "null NODE NODE"
_NO_DEVICE = (
    "no stonith device. Unlike Heartbeat, hamgr takes over only from a node that is known to be off. If a node dies, "
    "its groups stay down until you check that it is off and run `hamgr fence ack NODE`. Give each node a device: "
    f"`stonith_host * {_IPMI}`, or [fence.NAME] in hamgr.toml (docs/fence-devices.md). "
    f"`stonith_host * {_NULL}` takes over without fencing, which can destroy data on a shared disk"
)


def put_devices(reading: Reading) -> None:
    """All of them, now that the nodes are known."""
    for line in reading.stonith:
        try:
            _take(reading, line)
        except ValueError as error:
            reading.draft.wrong(line, describe(line.public_rest), str(error))
    if not reading.stonith:
        reading.note(nowhere(reading.directory / "ha.cf", "stonith"), _NO_DEVICE)


def _take(reading: Reading, line: Line) -> None:
    words = line.rest.split(None, 2)
    if line.word == "stonith_host":
        if len(words) < 2:
            raise ValueError(f"`stonith_host HOST TYPE PARAMETERS`, such as `stonith_host * {_IPMI}`")
        host, kind, parameters = words[0], words[1], "".join(words[2:])
        if host != "*" and host.lower() not in reading.nodes:
            raise ValueError(f'"*" or one of {either(reading.nodes)} as HOST' + did_you_mean(host, reading.nodes))
    else:
        if len(words) != 2:
            raise ValueError("`stonith TYPE FILE`")
        kind, parameters = words
    take = _KINDS.get(kind) or partial(_plugin, kind)
    if line.word == "stonith":
        try:
            parameters = _parameters(reading, parameters)
        except ValueError as error:
            if kind in _KINDS:
                raise
            reading.note(line, f"this device fences no node, so groups stay down when a node dies. It needs {error}")
            return
    elif words[0] != "*":
        reading.note(line, f"any node may use this device, not only {words[0]}. Check with `fence-test` on each node")
    take(reading, line, parameters)


def _parameters(reading: Reading, file: str) -> str:
    """The first line of the device's own file."""
    try:
        found = next(lines_of(reading.directory / file), None)
    except ConfigError as error:
        raise ValueError(f"a file that can be read in place of {file} ({error.problems[0].found})") from None
    if found is None:
        raise ValueError(f"a line of parameters in {file}")
    if (sign := found.odd_sign) and not found.is_readable:
        raise ValueError(f"{sign[1]} in line {found.number} of {file}, which has {sign[0]}")
    return found.text


def _victim(reading: Reading, word: str) -> str:
    if word.lower() not in reading.nodes:
        raise ValueError(
            f"{either(reading.nodes)} as the node that is switched off" + did_you_mean(word, reading.nodes)
        )
    return word.lower()


def _ipmi(reading: Reading, line: Line, parameters: str) -> None:
    if len(parameters.split()) not in (4, 5):
        raise ValueError(_IPMI)
    victim, address, user, password, *interface = parameters.split()
    if interface not in ([], ["lan"], ["lanplus"]):
        raise ValueError(f"{_IPMI}, with lan or lanplus as INTERFACE")
    options = {"ip": address, "username": user, "password": password}
    if interface == ["lan"]:
        reading.note(line, "`lan` is IPMI 1.5, which encrypts nothing. Use lanplus if the BMC has it")
        options["lanplus"] = "0"
    _put(reading, line, "ipmi", _victim(reading, victim), "fence_hamgr_ipmi", options)


def _null(reading: Reading, line: Line, parameters: str) -> None:
    if not parameters:
        raise ValueError(_NULL)
    for victim in parameters.replace(",", " ").split():
        _put(reading, line, "null", _victim(reading, victim), "fence_hamgr_null", {})


def _meatware(reading: Reading, line: Line, parameters: str) -> None:
    reading.note(line, "not needed: when hamgr can't fence a node, it waits for `hamgr fence ack NODE`")


def _plugin(kind: str, reading: Reading, line: Line, parameters: str) -> None:
    """Of any kind that stonith(8) has. Its victims are the nodes that its parameters name: only it knows its hosts."""
    named = {name.lower() for word in parameters.split() for name in word.split(",")}
    victims = [node for node in reading.nodes if node in named]
    for victim in victims:
        # Heartbeat resets; many plug-ins can do nothing else. Blanks stay: they may be part of the last parameter.
        options = {"plugin": kind, "positional": re.sub(r"\s", " ", parameters), "method": "reset"}
        _put(reading, line, kind.rpartition("/")[2], victim, "fence_hamgr_stonith", options)
    if not victims:
        reading.note(
            line,
            f"the parameters of {kind} name no node, so it fences no node, and groups stay down when a node dies. "
            f"Add [fence.NAME] for each node to {reading.directory / 'hamgr.toml'} (docs/fence-devices.md; Debian's "
            "fence-agents has an agent for most devices)",
        )


def _put(reading: Reading, line: Line, kind: str, victim: str, agent: str, options: dict[str, str]) -> None:
    """A second device of a node is tried when the first has failed, as in Heartbeat: it is another level."""
    devices = reading.draft.tables.get("fence", {})
    level = 1 + sum(device["node"] == victim for device in devices.values())
    if level > HIGHEST_LEVEL:
        raise ValueError(f"up to {HIGHEST_LEVEL} devices for {describe(victim)}")
    table: dict[str, object] = {"node": victim, "agent": agent}
    table |= {"level": level} if level > 1 else {}
    table |= {"options": options} if options else {}
    name = free_name(table_name(f"{kind}-{victim}", kind), devices)
    reading.draft.put(line, "fence", name, value=table)


_KINDS: Mapping[str, Callable[[Reading, Line, str], None]] = MappingProxyType(
    {"external/ipmi": _ipmi, "null": _null, "meatware": _meatware}
)
