"""The arbiter of a configuration: `[arbiter]`, a third host or a shared disk."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from hamgr.config import addresses
from hamgr.config.model import (
    DEFAULT_ARBITER_PORT,
    DEFAULT_ARBITER_TLS_PORT,
    ArbiterConfig,
)
from hamgr.config.table import Table
from hamgr.config.tables import (
    links,
)

ARBITER_ADDRESSES = 'IP addresses, with a port if need be: ["10.0.9.10", "10.0.9.11:5411"]'


def read(table: Table, nodes: Collection[str]) -> tuple[ArbiterConfig, str]:
    """The arbiter, and the node that it prefers in a tie."""
    if "disk" not in table.values:
        arbiter = _arbiter_host(table)
    else:
        for key in ("address", "addresses", "port", "identity"):
            table.take(key, None, _not_beside_a_disk)
        arbiter = ArbiterConfig("", disks=links.per_node(table, "disk", tuple(nodes), links.check_device("disk"), True))
    tie_breaker = table.choice("tie_breaker", "", nodes)
    table.finish()
    return arbiter, tie_breaker


def _not_beside_a_disk(value: Any) -> None:
    raise ValueError("a host (address, port) or a disk, not both")


def _arbiter_host(table: Table) -> ArbiterConfig:
    def convert(value: Any) -> tuple[str, int | None]:
        if not isinstance(value, str):
            raise ValueError(addresses.ADDRESS)
        return addresses.split_port(value)

    def convert_all(value: Any) -> list[tuple[str, int | None]]:
        if not isinstance(value, list) or not value:
            raise ValueError(ARBITER_ADDRESSES)
        found = [convert(one) for one in value]
        if len(set(found)) < len(found):
            raise ValueError(f"each address once; {ARBITER_ADDRESSES}")
        return found

    nothing: tuple[str, int | None] = ("", None)
    if "addresses" not in table.values:
        places = [table.take("address", nothing, convert, f"{addresses.ADDRESS}, or a `disk` in its place")]
    else:
        places = table.take("addresses", [nothing], convert_all, ARBITER_ADDRESSES)
        if "address" in table.values:
            table.take("address", nothing, convert)
            table.wrong("address", "address for one, or addresses for several, not both")
    if any(port is not None for _address, port in places) and "port" in table.values:
        table.wrong("port", "a port in the address or as key, not both")
    identity = table.optional_path("identity")
    usual = DEFAULT_ARBITER_PORT if identity is None else DEFAULT_ARBITER_TLS_PORT
    port = table.number("port", usual, 1, addresses.HIGHEST_PORT)
    first, *more = [(address, own or port) for address, own in places]
    return ArbiterConfig(*first, tuple(more), identity)
