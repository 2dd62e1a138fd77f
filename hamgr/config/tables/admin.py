"""Administration over the network: `[admin]`."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Collection
from pathlib import Path
from typing import Any

from hamgr.config import addresses
from hamgr.config.model import DEFAULT_ADMIN_PORT, AdminConfig, LinkConfig, Role, TlsConfig
from hamgr.config.problems import describe
from hamgr.config.table import Table

_LISTEN = f'an IP address with a port, such as "0.0.0.0:{DEFAULT_ADMIN_PORT}"'
_SERIAL = "serial="
"""As `openssl x509 -serial` prints it."""


def read(
    root: Table, nodes: Collection[str], links: Collection[LinkConfig], tls: TlsConfig | None
) -> AdminConfig | None:
    table = root.table("admin")
    if "admin" not in root.values:
        return None
    listen = _listen(table, nodes)
    _check_port(table, listen, links)
    found = AdminConfig(listen, _files(table, tls), _roles(table, nodes), *_revoked(table))
    table.finish()
    return found


def _listen(table: Table, nodes: Collection[str]) -> dict[str, tuple[str, int]]:
    if isinstance(table.values.get("listen"), dict):
        each = table.table("listen")
        places = {node: place for node in nodes if (place := each.take(node, None, _place))}
        each.finish()
        return places
    if (place := table.take("listen", None, _place, _LISTEN)) is None:
        return {}
    address = ipaddress.ip_address(place[0])
    if not address.is_unspecified and not address.is_loopback:
        by_node = ", ".join(f'{node} = "..."' for node in nodes)
        table.wrong("listen", f'"0.0.0.0:{place[1]}", or an address for each node: {{ {by_node} }}')
    return dict.fromkeys(nodes, place)


def _place(value: Any) -> tuple[str, int]:
    try:
        address, port = addresses.split_port(str(value), anywhere=("0.0.0.0", "::"))
    except ValueError:
        raise ValueError(_LISTEN) from None
    return address, port or DEFAULT_ADMIN_PORT


def _check_port(table: Table, listen: dict[str, tuple[str, int]], links: Collection[LinkConfig]) -> None:
    for link in links:
        if link.kind == "grpc" and any(port == link.port for _, port in listen.values()):
            table.mistakes.note(table.key("listen"), f"port {link.port}, which link {link.name} has", "another port")


def _files(table: Table, tls: TlsConfig | None) -> TlsConfig:
    required = "" if tls else "the absolute path of a PEM file, here or in [tls]"
    keys = ("ca", "certificate", "key")
    return TlsConfig(*(table.file_path(key, getattr(tls, key, Path()), required=required) for key in keys))


def _roles(table: Table, nodes: Collection[str]) -> dict[str, Role]:
    found: dict[str, Role] = {}
    for role in Role:
        key = f"{role}s"
        for name in table.texts(key, (), "an array of names, as the certificates have them"):
            if name.lower() in map(str.lower, nodes):
                table.mistakes.note(table.key(key), f"{describe(name)}, which is a node", "the name of a person")
            elif (other := found.setdefault(name.lower(), role)) is not role:
                table.mistakes.note(table.key(key), f"{describe(name)}, who is in {other}s too", "one role for a name")
    return found


def _revoked(table: Table) -> tuple[frozenset[str], frozenset[int]]:
    """A mistyped serial number must not pass as a name, for it would revoke nothing."""
    allowed = f'an array of names and serial numbers, such as ["alice", "{_SERIAL}3FA9"]'
    names, serials = set(), set()
    for typed in table.texts("revoked", (), allowed):
        word = typed.strip().lower()
        if number := re.fullmatch(_SERIAL + "([0-9a-f][0-9a-f:]*)", word):
            serials.add(int(number[1].replace(":", ""), 16))
        elif re.fullmatch(r"(serial|cn)\s*[=: ].*|[0-9a-f:]{16,}", word):
            table.mistakes.note(table.key("revoked"), describe(typed), allowed)
        else:
            names.add(word)
    return frozenset(names), frozenset(serials)
