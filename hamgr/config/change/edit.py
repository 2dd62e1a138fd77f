"""Adds a node to the text of a configuration, or takes one out; comments, order and all else stay as they are."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator, Mapping, MutableMapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import tomlkit
from tomlkit.exceptions import ParseError
from tomlkit.items import InlineTable, Table

from hamgr.config.change.node_settings import DEFAULT_SITE, leave_sites, with_site

TWO = 2
"""Nodes: what a link joins at least, and what two_node is for."""


class EditError(Exception):
    """The text can't be changed like that; the error says why, in a sentence."""


@dataclass(frozen=True, slots=True)
class NewNode:
    """addresses, interfaces: by link. agent: of its fence device, "" for none; options: of that."""

    name: str
    addresses: Mapping[str, str] = field(default_factory=dict)
    interfaces: Mapping[str, str] = field(default_factory=dict)
    agent: str = ""
    options: Mapping[str, str] = field(default_factory=dict)


def with_node(text: str, new: NewNode) -> str:
    """The text with one more node, which has the last rank. Raises EditError."""
    root = _parse(text)
    nodes = _table(root, "node")
    if new.name in nodes:
        raise EditError(f"node {new.name} is in the file already")
    links = _table(root, "link")
    for link in (*new.addresses, *new.interfaces):
        if link not in links:
            raise EditError(f"there is no link {link!r}; there are {', '.join(links)}")
    before = list(nodes)
    for name in {**new.addresses, **new.interfaces}:
        link = links[name]
        if "nodes" in link and new.name not in link["nodes"]:
            link["nodes"].append(new.name)
    for name, interface in new.interfaces.items():
        _give_interface(links[name], before, new.name, interface)
    _forget_two_node(root, len(before) + 1)
    table = tomlkit.table()
    if new.addresses:
        table["address"] = _inline(new.addresses)
    text = _with_table(tomlkit.dumps(root), "node", new.name, table)
    text = with_site(text, new.name, DEFAULT_SITE) if root.get("site") else text
    return _with_table(text, "fence", _free_name(root, new.name), _device(new)) if new.agent else text


def _with_table(text: str, kind: str, name: str, table: Table) -> str:
    """The text with this table behind the others of its kind, in their style; at the end if it has no place there."""
    wanted = tomllib.loads(text)
    wanted.setdefault(kind, {})[name] = table.unwrap()
    for dotted in _with_dotted_lines(text, kind, name, table.unwrap()):
        if _same(_read(dotted), wanted, kind):
            return dotted
    root = _parse(text)
    if kind not in root:
        root[kind] = tomlkit.table(is_super_table=True)
    parent = root[kind]
    parent[name] = _inline(table.unwrap()) if isinstance(parent, InlineTable) else table
    if not isinstance(parent, InlineTable) and list(root)[-1] != kind:
        table.add(tomlkit.nl())  # a blank line before the next header
    beside = tomlkit.dumps(root)
    if _read(beside) == wanted:
        return beside
    end = tomlkit.document()
    end[kind] = tomlkit.table(is_super_table=True).append(name, table)
    behind = text.rstrip("\n") + "\n\n" + tomlkit.dumps(end).lstrip("\n")
    if _read(behind) == wanted:
        return behind
    raise EditError(f"[{kind}.{name}] has no place in this file: first give each table of [{kind}] its own header")


def _with_dotted_lines(text: str, kind: str, name: str, values: Mapping[str, Any]) -> Iterator[str]:
    """Candidates for a file with lines such as `node.a.address.lan = "10.0.0.1"` or `fence.a = { ... }`.

    tomlkit would put a header between them, and all lines below a header belong to its table.
    """
    key = tomlkit.key([kind, name]).as_string()
    for sibling in reversed(list(re.finditer(rf"(?m)^{kind}\.([^=\n]+)=.*?(\r?)$", text))):
        lines = _dotted(key, values) if "." in sibling[1] else [f"{key} = {_one_line(values)}"]
        yield text[: sibling.end()] + "".join(f"\n{line}{sibling[2]}" for line in lines) + text[sibling.end() :]


def _dotted(key: str, value: Any) -> list[str]:
    if not isinstance(value, Mapping) or not value:
        return [f"{key} = {_one_line(value)}"]
    return [line for name, one in value.items() for line in _dotted(f"{key}.{tomlkit.key(name).as_string()}", one)]


def _one_line(value: Any) -> str:
    if not isinstance(value, Mapping):
        return str(tomlkit.item(value).as_string())
    pairs = ", ".join(f"{tomlkit.key(name).as_string()} = {_one_line(one)}" for name, one in value.items())
    return f"{{ {pairs} }}" if pairs else "{}"


def _read(text: str) -> dict[str, Any] | None:
    """None if it is no TOML."""
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        return None


def _same(found: dict[str, Any] | None, wanted: dict[str, Any], kind: str) -> bool:
    """Also in the order of one kind's tables: that is the rank of nodes."""
    return found is not None and found == wanted and list(found[kind]) == list(wanted[kind])


def _inline(values: Mapping[str, Any]) -> InlineTable:
    table = tomlkit.inline_table()
    table.update(values)
    return table


def _give_interface(link: MutableMapping[str, Any], before: list[str], node: str, interface: str) -> None:
    found = link.get("interface")
    if found == interface:
        return
    if isinstance(found, Mapping):
        link["interface"][node] = interface
        return
    joined = [name for name in link.get("nodes", before) if name != node]
    each = _inline(dict.fromkeys(joined, found) if found is not None else {})
    each[node] = interface
    link["interface"] = each


def _free_name(root: Mapping[str, Any], node: str) -> str:
    """For its fence device."""
    devices = root.get("fence", {})
    return next(name for name in (node, f"fence-{node}", f"fence-of-{node}") if name not in devices)


def _device(new: NewNode) -> Table:
    device = tomlkit.table()
    device["node"] = new.name
    device["agent"] = new.agent
    if new.options:
        device["options"] = _inline(new.options)
    return device


def without_node(text: str, node: str) -> str:
    """The text without the node, wherever it is named. Raises EditError."""
    root = _parse(text)
    nodes = _table(root, "node")
    if node not in nodes:
        raise EditError(f"there is no node {node!r}; there are {', '.join(nodes)}")
    if len(nodes) <= TWO:
        raise EditError(f"{node} is one of the last two nodes: a cluster has two at least")
    del nodes[node]
    for group, name in _naming(root, "group", "nodes", node):
        if len(group["nodes"]) == 1:
            raise EditError(f"group {name} may run on {node} alone: first give it another node, or take it out")
        group["nodes"].remove(node)
    _take_off_links(root, node)
    _take_off_resources(root, node)
    if isinstance(listen := root.get("admin", {}).get("listen"), MutableMapping):
        listen.pop(node, None)
    for name in [name for name, device in root.get("fence", {}).items() if device.get("node") == node]:
        del root["fence"][name]
        leave_sites(root, "devices", name)
    leave_sites(root, "nodes", node)
    if root.get("arbiter", {}).get("tie_breaker") == node:
        del root["arbiter"]["tie_breaker"]
    _forget_two_node(root, len(nodes))
    return tomlkit.dumps(root)


def _take_off_links(root: Any, node: str) -> None:
    for link, name in _naming(root, "link", "nodes", node):
        link["nodes"].remove(node)
        if len(link["nodes"]) < TWO:
            del root["link"][name]
    for table in root.get("link", {}).values():
        for key in ("interface", "device"):
            if isinstance(table.get(key), Mapping) and node in table[key]:
                del table[key][node]


def _take_off_resources(root: Any, node: str) -> None:
    for group in root.get("group", {}).values():
        for resource in group.get("resource", ()):
            if isinstance(resource.get("interface"), Mapping) and node in resource["interface"]:
                del resource["interface"][node]


def with_arbiter(text: str, addresses: Sequence[str], identity: str) -> str:
    """The text with this arbiter in the place of any other. Raises EditError."""
    root = _parse(text)
    if "arbiter" not in root:
        root["arbiter"] = tomlkit.table()
    table = root["arbiter"]
    one = len(addresses) == 1
    for key in ("port", "addresses" if one else "address"):
        table.pop(key, None)
    table["address" if one else "addresses"] = addresses[0] if one else list(addresses)
    table["identity"] = identity
    if root.get("cluster", {}).get("two_node") is True:
        del root["cluster"]["two_node"]
    return tomlkit.dumps(root)


def _naming(root: Mapping[str, Any], kind: str, key: str, node: str) -> Iterator[tuple[Any, str]]:
    """The tables of a kind whose list has this node, with their names."""
    for name, table in list(root.get(kind, {}).items()):
        if node in table.get(key, ()):
            yield table, name


def _forget_two_node(root: MutableMapping[str, Any], nodes: int) -> None:
    """A `two_node = true` is right for two nodes only, and they imply it."""
    cluster = root.get("cluster", {})
    if nodes != TWO and cluster.get("two_node") is True:
        del cluster["two_node"]


def _parse(text: str) -> Any:
    try:
        return tomlkit.parse(text)
    except ParseError as error:
        raise EditError(f"the file is not valid TOML: {error}") from None


def _table(root: Mapping[str, Any], key: str) -> Any:
    found = root.get(key)
    if not isinstance(found, Mapping):
        raise EditError(f"the file has no tables [{key}.NAME]")
    return found
