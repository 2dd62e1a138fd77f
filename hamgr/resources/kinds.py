"""The registry: every kind of resource by its name.

To add a kind, make a folder for it, as `filesystem/` is one:

- `kind.py` has `KIND`, a `ResourceKind`: the kind's options, and a function that builds a resource. It is loaded with
  every configuration, so only that function imports the rest, which may be large.
- Another module has the class with the five methods of `Resource`. It does not import `kind.py`.
- One line here gives the kind its name.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from hamgr.resources.address import kind as vip
from hamgr.resources.check import kind as check
from hamgr.resources.filesystem import bind_kind
from hamgr.resources.filesystem import kind as filesystem
from hamgr.resources.hook import kind as hook
from hamgr.resources.ocf import kind as ocf
from hamgr.resources.program import command_kind, linuxha_kind, lsb_kind, process_kind
from hamgr.resources.resource import ResourceKind
from hamgr.resources.route import kind as route
from hamgr.resources.systemd import kind as systemd

RESOURCE_KINDS: Mapping[str, ResourceKind] = MappingProxyType(
    {
        "vip": vip.KIND,
        "route": route.KIND,
        "lsb": lsb_kind.KIND,
        "ocf": ocf.KIND,
        "heartbeat": linuxha_kind.KIND,
        "command": command_kind.KIND,
        "hook": hook.KIND,
        "process": process_kind.KIND,
        "filesystem": filesystem.KIND,
        "bind": bind_kind.KIND,
        "systemd": systemd.KIND,
        "tcp": check.TCP,
        "http": check.HTTP,
        "check": check.COMMAND,
    }
)
