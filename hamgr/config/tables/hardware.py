"""What fails together: `[switch.NAME]` and `[power.NAME]`. They change no decision; `hamgr what-if` goes by them."""

from __future__ import annotations

import ipaddress
from collections.abc import Collection, Sequence

from hamgr.config.addresses import check_name
from hamgr.config.model import LinkConfig, PowerConfig, SwitchConfig
from hamgr.config.problems import describe
from hamgr.config.table import Table, did_you_mean, either

NETWORKS = 'an array of links and subnets, such as ["lan", "10.0.9.0/24"]'


def read_switches(root: Table, links: Sequence[LinkConfig]) -> tuple[SwitchConfig, ...]:
    """Notes every mistake."""
    names = [link.name for link in links if not link.devices]
    found = []
    seen: dict[str, str] = {}
    for name, table in _named(root, "switch"):
        words = table.texts("networks", (), NETWORKS)
        if not table.values.get("networks"):
            table.wrong("networks", NETWORKS)
        networks = [word if word in names else _subnet(table, word, names) for word in words]
        for network in filter(None, networks):
            if (other := seen.setdefault(network, name)) != name:
                where = f"{describe(network)}, which is on switch {other}"
                table.mistakes.note(table.key("networks"), where, "one switch each")
        subnets = tuple(one for one in networks if one and one not in names)
        found.append(SwitchConfig(name, tuple(one for one in networks if one in names), subnets))
        table.finish()
    return tuple(found)


def read_power(
    root: Table, nodes: Collection[str], devices: Collection[str], switches: Collection[str], has_arbiter: bool
) -> tuple[PowerConfig, ...]:
    """Notes every mistake."""
    found = []
    for name, table in _named(root, "power"):
        if name in nodes:
            root.mistakes.note(table.path, describe(name), "a name that no node has")
        feed = PowerConfig(
            name,
            nodes=_some_of(table, "nodes", nodes),
            devices=_some_of(table, "devices", devices),
            switches=_some_of(table, "switches", switches),
            arbiter=table.flag("arbiter", False),
        )
        if feed.arbiter and not has_arbiter:
            table.wrong("arbiter", "this key only with [arbiter]")
        found.append(feed)
        table.finish()
    return tuple(found)


def _named(root: Table, key: str) -> list[tuple[str, Table]]:
    tables = root.tables(key)
    for name, table in tables.items():
        if allowed := check_name(name):
            root.mistakes.note(table.path, describe(name), allowed)
    return list(tables.items())


def _subnet(table: Table, word: str, links: Collection[str]) -> str:
    try:
        if "/" in word:
            return str(ipaddress.ip_network(word, strict=False))
    except ValueError:
        pass
    allowed = " or ".join(filter(None, (either(links), 'a subnet such as "10.0.9.0/24"')))
    table.mistakes.note(table.key("networks"), describe(word), allowed + did_you_mean(word, links))
    return ""


def _some_of(table: Table, key: str, known: Collection[str]) -> tuple[str, ...]:
    words = table.texts(key, (), f"an array of {key}")
    for word in words:
        if word not in known:
            allowed = either(known) if known else "nothing, the file names none"
            table.mistakes.note(table.key(key), describe(word), allowed + did_you_mean(word, known))
    return words
