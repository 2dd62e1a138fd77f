"""The registry: every kind of resource by its name.

A module here says which keys a kind has, and is loaded with every configuration; the kind's own module, which may be
large, is loaded when the first resource of the kind is built.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from hamgr.resources.address import kind as vip
from hamgr.resources.check import kind as checks
from hamgr.resources.filesystem import kind as filesystem
from hamgr.resources.ocf import kind as ocf
from hamgr.resources.program import command_kind as command
from hamgr.resources.program import linuxha_kind as heartbeat
from hamgr.resources.program import lsb_kind as lsb
from hamgr.resources.program import process_kind as process
from hamgr.resources.resource import ResourceKind
from hamgr.resources.route import kind as route
from hamgr.resources.systemd import kind as systemd

RESOURCE_KINDS: Mapping[str, ResourceKind] = MappingProxyType(
    {
        "vip": vip.KIND,
        "route": route.KIND,
        "lsb": lsb.KIND,
        "ocf": ocf.KIND,
        "heartbeat": heartbeat.KIND,
        "command": command.KIND,
        "process": process.KIND,
        "filesystem": filesystem.KIND,
        "systemd": systemd.KIND,
        "tcp": checks.TCP,
        "http": checks.HTTP,
        "check": checks.COMMAND,
    }
)
