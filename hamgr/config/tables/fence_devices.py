"""The fence devices of a configuration: `[fence.NAME]`."""

from __future__ import annotations

from collections.abc import Collection

from hamgr.config import addresses, known_agents
from hamgr.config.model import (
    FenceDeviceConfig,
)
from hamgr.config.problems import describe
from hamgr.config.table import Table
from hamgr.config.tables import (
    fabric_fence,
)

MOST_ATTEMPTS = 100

HIGHEST_LEVEL = 9

DISK_TIMEOUT = 30.0
"""Seconds for an answer to a pill, and then the proven time of the disk, which is up to 20 s on older ones."""

OWN_CHOICES = ("auth", "method", "privlvl")
"""Options of hamgr's agents that take one of a few words, all in lower case."""

_RESERVED_OPTIONS = ("action", "nodename")


def read(root: Table, nodes: Collection[str]) -> tuple[FenceDeviceConfig, ...]:
    devices: list[FenceDeviceConfig] = []
    for name, table in root.tables("fence").items():
        if allowed := addresses.check_name(name):
            root.mistakes.note(table.path, describe(name), allowed)
        agent = table.text("agent", required="a fence agent, by name or absolute path", check=_agent)
        said = "unfence" in table.values or agent.rpartition("/")[2] in known_agents.KEYS
        unfence = table.flag("unfence", True) if said else None
        devices.append(
            FenceDeviceConfig(
                name=name,
                node=table.choice("node", "", nodes, required=True),
                agent=agent,
                level=table.number("level", 1, 1, HIGHEST_LEVEL),
                timeout=table.duration("timeout", DISK_TIMEOUT if agent == "fence_hamgr_disk" else 20.0),
                timeout_given="timeout" in table.values,
                attempts=table.number("attempts", 3, 1, MOST_ATTEMPTS),
                options=_fence_options(table.table("options"), agent),
                unfence=unfence,
                unfence_check=fabric_fence.read_check(table, unfence),
                delay=table.duration("delay", 0.0, 0.0),
            )
        )
        table.finish()
    return tuple(devices)


def delays(devices: Collection[FenceDeviceConfig], node: str) -> tuple[float, ...]:
    """Of each fence level of the node: the longest of its devices, which are all to wait."""
    own = [device for device in devices if device.node == node]
    levels = sorted({device.level for device in own})
    return tuple(max(device.delay for device in own if device.level == level) for level in levels)


def _agent(value: str) -> str:
    return "" if "/" not in value or value.startswith("/") else "a fence agent, by name or absolute path"


def _fence_options(table: Table, agent: str) -> dict[str, str]:
    """As the agent reads them on stdin, a line `name=value` each (ClusterLabs fence agent API)."""
    options: dict[str, str] = {}
    for name in OWN_CHOICES if agent.rpartition("/")[2].startswith("fence_hamgr_") else ():
        table.respell(name, [str(table.values.get(name)).lower()])
    for name, value in table.values.items():
        if name in _RESERVED_OPTIONS:
            table.wrong(name, f"any option but {' and '.join(_RESERVED_OPTIONS)}, which hamgr itself hands over")
        elif not name.isprintable() or not name or "=" in name or name.startswith("#"):
            table.wrong(name, 'an option name without "=" and control characters')
        elif isinstance(value, bool):
            options[name] = "1" if value else "0"
        elif isinstance(value, (str, int, float)) and _fits_a_line(value):
            options[name] = str(value)
        else:
            table.wrong(name, "a text of one line, a number, true or false")
    return options


def _fits_a_line(value: str | int | float) -> bool:
    return value.isprintable() if isinstance(value, str) else abs(value) < 10**20
