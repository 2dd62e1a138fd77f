"""The hamgr.toml that a rehearsal runs, written key by key from the user's.

This is an allow-list: a key that is not named here does not reach the rehearsal. No path, program or secret of the
user's is named here.
"""

from __future__ import annotations

import enum
from collections.abc import Iterator, Mapping
from typing import Any

import tomlkit

from hamgr.config import known_agents
from hamgr.config.addresses import with_port
from hamgr.config.model import Config, FenceDeviceConfig, GroupConfig, LinkConfig
from hamgr.config.tables import fabric_fence
from hamgr.config.tables.links import LINK_KINDS
from hamgr.core.cluster import NodeSpec
from hamgr.faults import agents
from hamgr.lab.files import BMC_USER
from hamgr.rehearsal import places
from hamgr.rehearsal.stand_ins import Cast, Table
from hamgr.rehearsal.wiring import Wiring

_CLUSTER = (
    *("name", "two_node", "wait_for_all", "on_quorum_loss", "mode", "takeover_delay", "health_delay"),
    *("fence_delay", "fence_delay_random", "fence_limit", "fence_limit_all", "fence_retry"),
)
_GROUP = (
    *("nodes", "auto_failback", "failback_delay", "priority", "restarts", "failure_timeout", "stickiness", "enabled"),
    *("together_with", "apart_from", "after", "mode", "takeover_delay", "placement"),
)
_LOGIN = 0.05
"""Seconds that the agent needs for a simulated BMC."""

ARBITERS_DISK = "arbiter"


def disk_of(link: LinkConfig) -> str:
    return f"link.{link.name}"


def hamgr_toml(config: Config, wiring: Wiring, casts: Mapping[str, Cast], fence_times: Mapping[str, float]) -> str:
    """fence_times: seconds that each BMC takes."""
    spec = config.spec
    tables = {
        "cluster": _cluster(config),
        "timing": _keys(spec.timing, "keepalive", "warntime", "deadtime", "initdead", "lease"),
        "arbiter": _arbiter(config),
        "quorum": _quorum(config),
        "tls": _tls() if config.tls else {},
        "drill": {"interval": 0},
        "link": {link.name: _link(link) for link in config.links},
        "node": {node.name: _node(config, node) for node in spec.nodes},
        "fence": dict(_devices(config, wiring, fence_times)),
        "ping": {one.name: _keys(one, "targets", "weight", "interval", "deadtime") for one in config.pings},
        "health": {
            one.name: {
                "command": ["/bin/true"],
                **_keys(one, "weight", "interval", "timeout", "fall", "rise", "groups"),
            }
            for one in config.health_checks
        },
        "group": {group.name: _group(config, group, casts[group.name]) for group in config.groups},
    }
    return tomlkit.dumps({name: table for name, table in tables.items() if table})


def arbiter_toml(config: Config) -> str:
    """One process serves all addresses of the arbiter."""
    assert config.arbiter is not None
    everywhere = "::" if any(":" in address for address, _ in config.arbiter.places) else "0.0.0.0"
    return tomlkit.dumps(
        {
            "listen": with_port(everywhere, config.arbiter.port),
            "state_dir": str(places.HERE / places.STATE),
            "cluster": {config.spec.name: {"key_file": str(places.KEY)}},
        }
    )


def _keys(source: object, *names: str) -> Table:
    """Without those that are empty, since the file has no way to say that."""
    found = {name: getattr(source, name) for name in names}
    return {name: _plain(value) for name, value in found.items() if value not in ((), "")}


def _plain(value: Any) -> Any:
    return value.value if isinstance(value, enum.Enum) else list(value) if isinstance(value, tuple) else value


def _cluster(config: Config) -> Table:
    return {
        **_keys(config.spec, *_CLUSTER),
        **_keys(config, "self_fence", "fence_check_interval"),
        "fence_action": "reboot" if config.fence_reboots else "off",
        "key_file": str(places.KEY),
        "state_dir": str(places.HERE / places.STATE),
        "admin_socket": str(places.HERE / places.SOCKET),
        "sysrq_trigger": str(places.HERE / places.RESET),
        "realtime": False,
    }


def _arbiter(config: Config) -> Table:
    arbiter = config.arbiter
    if arbiter is None:
        return {}
    addresses = dict.fromkeys(with_port(address, arbiter.port) for address, _ in arbiter.places)
    where: Table = {"disk": str(places.DISKS / ARBITERS_DISK)} if arbiter.disks else {"addresses": list(addresses)}
    return where | _keys(config.spec.timing, "settle") | _keys(config.spec, "tie_breaker")


def _quorum(config: Config) -> Table:
    spec = config.spec
    table = _keys(spec, "algorithm" if spec.arbiter else "auto_tie_breaker")
    if spec.last_man_standing is not None:
        table |= {"last_man_standing": True, "last_man_standing_window": spec.last_man_standing}
    return table


def _tls() -> Table:
    own = places.HERE / "node"
    return {"ca": str(places.AUTHORITY / "ca.pem"), "certificate": f"{own}.pem", "key": f"{own}.key"}


def _link(link: LinkConfig) -> Table:
    has = LINK_KINDS[link.kind]
    table = _keys(
        link, "kind", "nodes", *(key for key in ("port", "group", "ttl", "loop", "baud", "poll") if key in has)
    )
    if link.interfaces:
        table["interface"] = dict(link.interfaces)
    if link.kind == "serial":
        table["device"] = {node: str(places.wire(link.name) / end) for node, end in zip(link.nodes, "ab", strict=True)}
    elif link.kind == "disk":
        table["device"] = str(places.DISKS / disk_of(link))
    return table


def _node(config: Config, node: NodeSpec) -> Table:
    table: Table = {"votes": node.votes}
    if addresses := {link.name: link.addresses[node.name] for link in config.links if node.name in link.addresses}:
        table["address"] = addresses
    if node.capacity:
        table["capacity"] = dict(node.capacity)
    if node.watchdog_timeout is not None:
        watchdog = str(places.HERE / places.WATCHDOG)
        table |= {"watchdog": watchdog, "watchdog_timeout": node.watchdog_timeout, "watchdog_ioctl": False}
    return table


def _devices(config: Config, wiring: Wiring, seconds: Mapping[str, float]) -> Iterator[tuple[str, Table]]:
    switching = {(one.node, one.level) for one in config.fence_devices if one.name in wiring.bmcs}
    for device in config.fence_devices:
        table = _keys(device, "node", "level", "attempts", "delay")
        if device.name in wiring.bmcs:
            yield device.name, table | _bmc(config, device, *wiring.bmcs[device.name], seconds[device.name])
        elif known_agents.name(device) in agents.LIARS:
            yield device.name, table | {"agent": "fence_hamgr_null"}
        elif (
            known_agents.name(device) not in known_agents.SWITCHES_NOTHING
            or (device.node, device.level) not in switching
        ):
            yield device.name, table | {"agent": "fence_hamgr_manual"}


def _bmc(config: Config, device: FenceDeviceConfig, address: str, port: int, seconds: float) -> Table:
    """The agent takes as long as the real one: to succeed, and to give up."""
    level = [one for one in config.fence_devices if (one.node, one.level) == (device.node, device.level)]
    outlives = fabric_fence.outlives(config, level)
    options = {
        "ip": address,
        "ipport": port,
        "username": BMC_USER,
        "password_file": str(places.BMC_PASSWORD),
        "login_timeout": agents.gives_up_after(device),
        "power_wait": round(max(0.0, agents.takes(device, seconds) + outlives - _LOGIN), 3),
    }
    timeout = {"timeout": device.timeout + outlives} if device.timeout_given else {}
    return {"agent": "fence_hamgr_ipmi", "options": options, **timeout}


def _group(config: Config, group: GroupConfig, cast: Cast) -> Table:
    spec = config.spec.group(group.name)
    table = _keys(spec, *_GROUP)
    if spec.needs:
        table["needs"] = dict(spec.needs)
    if group.failback_window is not None:
        table["failback_window"] = "-".join(f"{one // 60:02d}:{one % 60:02d}" for one in group.failback_window)
    return table | {"resource": list(cast.tables)}
