"""The manual's cluster `office` on fresh machines, at the default paths, with times for a busy machine.

site = machines(nodes=3, shared_disk="64M")
start(site, merged(configuration("abc"), page.toml("A disk as a link")))
push(site, merged(site["a"].read(FILE), page.toml("Mail")))
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Sequence
from typing import Any

import tomlkit

from manual.machines import BMC_PASSWORD, Machines
from manual.terminal import PATIENCE

FILE = "/etc/hamgr/hamgr.toml"
KEY = "/etc/hamgr/cluster.key"

_CLUSTER = f"""\
[cluster]
name = "office"
key_file = "{KEY}"

[timing]
keepalive = "200ms"
deadtime = "DEADTIME"

[link.lan]
kind = "grpc"
port = 5411

[link.cable]
kind = "udp"
interface = "eth1"
"""
_ARBITER = """
[arbiter]
address = "10.0.9.10"
identity = "/etc/hamgr/arbiter.identity"
tie_breaker = "a"
"""
_NODE = """
[node.{name}]
address = {{ lan = "10.0.0.{number}", cable = "10.0.1.{number}" }}
"""
_FENCE = """
[fence.bmc-{name}]
node = "{name}"
agent = "fence_hamgr_ipmi"
options = {{ ip = "10.0.9.2{number}", username = "hamgr", password_file = "/etc/hamgr/bmc.password" }}
"""
WEB = """
[group.web]
nodes = ["a", "b"]

[[group.web.resource]]
kind = "vip"
address = "10.0.0.100/24"
interface = "eth0"

[[group.web.resource]]
kind = "systemd"
unit = "nginx"
"""


def configuration(nodes: Sequence[str] = "ab", arbiter: bool = True, groups: str = WEB, deadtime: str = "6s") -> str:
    tables = [one.format(name=name, number=at) for one in (_NODE, _FENCE) for at, name in enumerate(nodes, 1)]
    return _CLUSTER.replace("DEADTIME", deadtime) + (_ARBITER if arbiter else "") + "".join(tables) + f"\n{groups}"


def merged(base: str, *blocks: str) -> str:
    """The file after a reader has typed these blocks into it.

    Tables merge key by key, and arrays replace arrays. A table with another `kind` or `agent` replaces the old one.
    """
    tables = tomllib.loads(base)
    for block in blocks:
        tables = _merge(tables, tomllib.loads(block))
    return tomlkit.dumps(tables)


def _merge(old: Any, new: Any) -> Any:
    if not (isinstance(old, dict) and isinstance(new, dict)):
        return new
    if any(key in new and new[key] != old.get(key) for key in ("kind", "agent")):
        return new
    return old | {key: _merge(old.get(key), value) for key, value in new.items()}


def install(site: Machines, text: str = "") -> None:
    """Give the nodes that are on the file, a key and the BMCs' password. Nothing starts."""
    nodes = site.nodes
    text = text or configuration(site.options.node_names)
    key = nodes[0].run(f"mkdir -p /etc/hamgr; [ -e {KEY} ] || hamgr key new {KEY} >/dev/null 2>&1; cat {KEY}")
    for node in nodes:
        node.write(FILE, text)
        node.write(KEY, key, 0o600)
        node.write("/etc/hamgr/bmc.password", f"{BMC_PASSWORD}\n", 0o600)


def start(site: Machines, text: str = "") -> None:
    """Install and start the cluster, with the arbiter if the file has an `identity`. Returns when all groups run."""
    install(site, text)
    tables = tomllib.loads(site.nodes[0].read(FILE))
    nodes = [node for node in site.nodes if node.name in tables["node"]]
    if "identity" in tables.get("arbiter", {}):
        site.arbiter.run("systemctl enable --now hamgr-arbiter")
        (token, *_) = re.findall(r"hamgr-join-[^\s`]+", site.arbiter.run("hamgr-arbiter enroll office"))
        for node in nodes:
            node.run(f"hamgr join {token}")
    for script in ("hamgr init; systemctl enable hamgrd", "systemctl start hamgrd"):
        for node in nodes:
            node.run(script)
    settle(site, arbiter="identity" in tables.get("arbiter", {}))


def push(site: Machines, text: str) -> None:
    """Change the running cluster to this file. Returns when all groups run."""
    node = site.nodes[0]
    same_arbiter = tomllib.loads(text).get("arbiter") == tomllib.loads(node.read(FILE)).get("arbiter")
    votes = _arbiter_votes(site.status(node.name))
    node.write("/root/pushed.toml", text)
    node.run("hamgr config push /root/pushed.toml")
    settle(site, arbiter=same_arbiter and votes)


def _arbiter_votes(status: dict[str, Any]) -> bool:
    return status["arbiter"]["connected"] and status["arbiter"]["voter"]


def settle(site: Machines, arbiter: bool = False) -> None:
    """Wait until the nodes that are on see each other as members, and all groups as started.

    arbiter: also until it answers them. A daemon that has just started hears the nodes first.
    """
    tables = tomllib.loads(site.nodes[0].read(FILE))
    names = {node.name for node in site.nodes} & set(tables["node"])

    def settled(name: str) -> bool:
        status = site.status(name)
        if arbiter and not _arbiter_votes(status):
            return False
        members = {one["name"] for one in status["nodes"] if one["state"] in ("self", "online")}
        started = {one["name"] for one in status["groups"] if one["state"] == "started"}
        return bool(status["coordinator"]) and names <= members and started == set(tables.get("group", ()))

    site.wait(lambda: all(map(settled, names)), PATIENCE, "all nodes to be members, and all groups to run")
