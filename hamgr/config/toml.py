"""Reads hamgr.toml into the one validated model, with all mistakes at once."""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from hamgr.config import addresses, toml_text
from hamgr.config.kinds import Kinds
from hamgr.config.model import (
    DEFAULT_ADMIN_SOCKET,
    DEFAULT_FENCE_DELAY,
    DEFAULT_STATE_DIR,
    DEFAULT_SYSRQ_TRIGGER,
    GUARD_SUFFIX,
    Config,
    GroupConfig,
    LinkConfig,
    SelfFence,
    TlsConfig,
)
from hamgr.config.problems import ConfigError, Problem, describe
from hamgr.config.table import FEW, Mistakes, Table, did_you_mean, either
from hamgr.config.tables import (
    admin,
    alerts,
    arbiter,
    capacity,
    drill,
    events,
    fabric_fence,
    fence_devices,
    groups,
    hardware,
    health_checks,
    links,
    pings,
    quorum,
    routes,
    self_fencing,
    sites,
    timing,
)
from hamgr.core.cluster import MAX_NODES, ClusterSpec, LinkSpec, Mode, NodeSpec, Placement, QuorumLoss

DIGEST_DIGITS = 16
SHORTEST_CHECK_INTERVAL = 1.0
"""Seconds; BMCs are slow machines."""
HIGHEST_PRIORITY = 99
FENCE_LIMIT, FENCE_LIMIT_ALL = 5, 20
"""How often one node, and all together, are fenced within an hour before a human must ask for more."""
MOST_FENCES = 100
LONGEST_SOCKET_PATH = 107 - len(GUARD_SUFFIX)
"""Bytes: `sun_path` without its final zero (unix(7)), and without what the guard's socket beside it has more."""

FACILITIES = (
    *("kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp"),
    *(f"local{number}" for number in range(8)),
)
"""Of syslog(3)."""

_AGENT_DIRS = (Path("/usr/sbin"), Path("/sbin"))
_TLS_FILES = ("ca", "certificate", "key")


def load(path: Path, kinds: Kinds | None = None) -> Config:
    """The configuration in `path`. kinds: the registry of resource kinds; without it, the options of resources
    are taken unchecked. Raises ConfigError with every mistake."""
    return parse(toml_text.read(path), path, kinds)


def parse(text: bytes, path: Path, kinds: Kinds | None = None) -> Config:
    """As `load`, of what is or shall be in `path`."""
    source = toml_text.text_of(text, path)
    if not source.strip():
        raise ConfigError((Problem(path, "the file", "an empty file", "a configuration (`hamgr setup` writes one)"),))
    return replace(build(path, toml_text.tables_of(source, path), kinds, digest(text), source), text=text)


def build(path: Path, tables: dict[str, Any], kinds: Kinds | None, digest_of_text: str, source: str = "") -> Config:
    """As `load`, from the tables of a file, or from tables that were made of files of another form.

    source: the TOML of the tables, for the line numbers of messages. `tables` get the standard spelling of each value.
    """
    mistakes = Mistakes(path, toml_text.odd_texts(source))
    config = _read(Table(mistakes, "", tables), path, kinds, digest_of_text)
    if mistakes.problems:
        raise ConfigError(tuple(mistakes.problems))
    mistakes.doubt_signs("", tables)
    return replace(config, doubts=tuple(mistakes.doubts.items()))


def digest(text: bytes) -> str:
    """By what nodes tell whether they run the same file: the first 16 hexadecimal digits of its SHA-256."""
    return hashlib.sha256(text).hexdigest()[:DIGEST_DIGITS]


def tables_in(path: Path) -> dict[str, Any]:
    """The tables of a TOML file, whatever they are. Raises ConfigError."""
    return toml_text.tables_of(toml_text.text_of(toml_text.read(path), path), path)


def _read(root: Table, path: Path, kinds: Kinds | None, digest_of_text: str) -> Config:
    has_arbiter = "arbiter" in root.values
    cluster = root.table("cluster", required="a table [cluster]")
    arbiter_table = root.table("arbiter")
    times = timing.read(root.table("timing"), arbiter_table, has_arbiter)
    link_tables = root.tables("link", required="at least one table [link.NAME]")
    node_tables = root.tables("node", required=f"{links.MIN_NODES} to {MAX_NODES} tables [node.NAME]")
    if len(node_tables) > FEW:
        root.mistakes.stop("node", f"{len(node_tables)} nodes", f"{links.MIN_NODES} to {MAX_NODES} tables [node.NAME]")
    all_links = links.read(root, link_tables, node_tables, times)
    devices = fence_devices.read(root, node_tables)
    cluster_name = cluster.text("name", required=addresses.NAME, check=addresses.check_name)
    mode = Mode(cluster.choice("mode", "automatic", [mode.value for mode in Mode]))
    placement = Placement(cluster.choice("placement", "prefer", [placement.value for placement in Placement]))
    capacities = {name: capacity.read(table, "capacity", 0) for name, table in node_tables.items()}
    group_specs, group_configs = groups.read(root, capacities, kinds, mode, placement)
    quorum_table = root.table("quorum")
    algorithm = quorum.read_algorithm(quorum_table, has_arbiter)
    arbiter_config, tie_breaker = arbiter.read(arbiter_table, node_tables) if has_arbiter else (None, "")
    tie, standing = quorum.read_ties(quorum_table, node_tables, has_arbiter)
    quorum_table.finish()
    on_quorum_loss = QuorumLoss(cluster.choice("on_quorum_loss", "stop", [policy.value for policy in QuorumLoss]))
    watchdogs = self_fencing.read_watchdogs(node_tables, on_quorum_loss)
    votes = quorum.read_votes(node_tables)
    nodes = tuple(
        NodeSpec(
            node,
            fence_levels=len({device.level for device in devices if device.node == node}),
            watchdog_timeout=watchdogs[node].timeout if node in watchdogs else None,
            votes=votes[node],
            fence_delays=fence_devices.delays(devices, node),
            capacity=capacities[node],
        )
        for node in node_tables
    )
    for table in node_tables.values():
        table.finish()
    config = Config(
        path=path,
        digest=digest_of_text,
        spec=ClusterSpec(
            name=cluster_name,
            nodes=nodes,
            groups=group_specs,
            timing=times,
            links=tuple(LinkSpec(link.name, link.nodes) for link in all_links),
            arbiter=has_arbiter,
            two_node=_two_node(cluster, votes, has_arbiter, tie),
            wait_for_all=cluster.flag("wait_for_all", True),
            auto_tie_breaker=tie,
            last_man_standing=standing,
            on_quorum_loss=on_quorum_loss,
            tie_breaker=tie_breaker,
            algorithm=algorithm,
            fence_delay=cluster.duration("fence_delay", DEFAULT_FENCE_DELAY, 0.0),
            fence_delay_random=cluster.duration("fence_delay_random", 0.0, 0.0),
            mode=mode,
            takeover_delay=groups.takeover_delay(cluster, mode),
            fence_limit=cluster.number("fence_limit", FENCE_LIMIT, 0, MOST_FENCES),
            fence_limit_all=cluster.number("fence_limit_all", FENCE_LIMIT_ALL, 0, MOST_FENCES),
            fence_retry=cluster.duration("fence_retry", 5.0),
            health_delay=cluster.duration("health_delay", times.deadtime),
        ),
        key_file=cluster.file_path("key_file", Path(), required="the absolute path of the key file"),
        links=all_links,
        fence_devices=devices,
        groups=group_configs,
        arbiter=arbiter_config,
        state_dir=cluster.file_path("state_dir", DEFAULT_STATE_DIR),
        admin_socket=_socket(cluster),
        agent_dirs=_agent_dirs(cluster),
        pings=pings.read(root, times),
        health_checks=health_checks.read(root, group_specs),
        routes=routes.read(root, node_tables, all_links),
        sites=sites.read(root, node_tables, [device.name for device in devices]),
        switches=(switches := hardware.read_switches(root, all_links)),
        power=hardware.read_power(
            root, node_tables, [one.name for one in devices], [one.name for one in switches], has_arbiter
        ),
        events=events.read(root),
        drill=drill.read(root, group_specs),
        tls=(tls := _tls(root)),
        admin=admin.read(root, node_tables, all_links, tls),
        fence_check_interval=_fence_check_interval(cluster),
        alerts=alerts.read(root),
        fence_reboots=cluster.choice("fence_action", "off", ("off", "reboot")) == "reboot",
        self_fence=SelfFence(cluster.choice("self_fence", "stop", [choice.value for choice in SelfFence])),
        sysrq_trigger=cluster.file_path("sysrq_trigger", DEFAULT_SYSRQ_TRIGGER),
        watchdogs=watchdogs,
        log_file=cluster.optional_path("log_file"),
        syslog=cluster.choice("syslog", "", FACILITIES),
        preferred=(preferred := cluster.flag("realtime", True)),
        realtime=preferred and "realtime" in cluster.values,
        realtime_priority=cluster.number("realtime_priority", 1, 1, HIGHEST_PRIORITY),
    )
    _check_owned_addresses(root, all_links, group_configs)
    fabric_fence.check(config, root.mistakes)
    cluster.finish()
    root.finish()
    return config


def _two_node(cluster: Table, votes: Mapping[str, int], has_arbiter: bool, tie: str) -> bool:
    """Implied by two nodes without an arbiter: who comes from Heartbeat expects two nodes to just work."""
    weighted = any(number != 1 for number in votes.values())
    possible = len(votes) == links.MIN_NODES and not has_arbiter and not weighted and not tie
    two_node = cluster.flag("two_node", possible)
    if two_node and not possible:
        why = "with an arbiter" if has_arbiter else f"with {len(votes)} nodes"
        if weighted:
            why = f"with {sum(votes.values())} votes"
        if tie:
            why = "with quorum.auto_tie_breaker"
        cluster.mistakes.note(
            cluster.key("two_node"),
            f"true {why}",
            "true only with exactly two nodes, of one vote each, and neither [arbiter] nor auto_tie_breaker",
        )
    return two_node


def _fence_check_interval(cluster: Table) -> float:
    interval = cluster.duration("fence_check_interval", 3600.0, 0.0)
    if 0 < interval < SHORTEST_CHECK_INTERVAL:
        cluster.wrong("fence_check_interval", f"{SHORTEST_CHECK_INTERVAL:g} s or more, or 0 for never")
    return interval


def _socket(cluster: Table) -> Path:
    path = cluster.file_path("admin_socket", DEFAULT_ADMIN_SOCKET)
    if len(str(path).encode()) > LONGEST_SOCKET_PATH:
        cluster.wrong("admin_socket", f"a path of up to {LONGEST_SOCKET_PATH} bytes (unix(7))")
    return path


def _agent_dirs(cluster: Table) -> tuple[Path, ...]:
    allowed = "an array of absolute paths"
    found = cluster.texts("agent_dirs", tuple(map(str, _AGENT_DIRS)), allowed)
    if not all(directory.startswith("/") for directory in found):
        cluster.wrong("agent_dirs", allowed)
    return tuple(map(Path, found))


def _tls(root: Table) -> TlsConfig | None:
    if "tls" not in root.values:
        return None
    table = root.table("tls")
    files = {key: table.file_path(key, Path(), required="the absolute path of a PEM file") for key in _TLS_FILES}
    table.finish()
    return TlsConfig(**files)


def _check_owned_addresses(root: Table, links: tuple[LinkConfig, ...], all_groups: tuple[GroupConfig, ...]) -> None:
    """An address that a group carries belongs to that group alone, and to no node."""
    owner = {address: f"node {node}" for link in links for node, address in link.addresses.items()}
    for group in all_groups:
        for resource in group.resources:
            option = resource.options.get("address")
            if resource.kind != "vip" or not isinstance(option, str):
                continue
            address = option.partition("/")[0]
            if addresses.check_address(address):
                continue
            address = addresses.normal(address)
            here = f"resource {group.name}/{resource.name}"
            if (other := owner.setdefault(address, here)) != here:
                root.mistakes.note(
                    f"group.{group.name}.resource.{resource.name}.address",
                    f"{describe(option)}, which {other} has",
                    "an address that nobody else has",
                )


def known_node(config: Config, node: str) -> Problem | None:
    """The mistake that `node` isn't in the file, or None."""
    names = config.spec.names
    if node in names:
        return None
    return Problem(config.path, "node", f"no [node.{node}]", either(names) + did_you_mean(node, names))
