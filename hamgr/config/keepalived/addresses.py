"""virtual_ipaddress and virtual_routes as resources, and static_routes as [route.NAME]."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterator, Mapping, Sequence

from hamgr.config.durations import show
from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.groups import Group
from hamgr.config.keepalived.nodes import ADDRESSES, Instance, Node
from hamgr.config.keepalived.reading import Reading, Values, name_for
from hamgr.config.linuxha.lines import Line
from hamgr.config.problems import describe

Resource = tuple[Line, Values]

_OF_AN_ADDRESS = {"dev": "interface", "label": "label", "brd": "broadcast", "broadcast": "broadcast"}
_OF_A_ROUTE = {
    **{word: word for word in ("to", "via", "metric", "table")},
    "gw": "via",
    "dev": "interface",
    "oif": "interface",
    "src": "source",
    "priority": "metric",
}


def resources(reading: Reading, group: Group) -> Iterator[Resource]:
    """All addresses come first, because a route may need any of them."""
    for blocks, convert in ((ADDRESSES, _vip), (("virtual_routes",), _virtual_route)):
        found: dict[object, dict[str, Resource]] = {}
        for one in group.instances:
            for item in one.entry.items(*blocks):
                if values := convert(reading, one, item):
                    key = values.get("address", "").partition("/")[0] or _identity(values)
                    if found.setdefault(key, {}).setdefault(one.node.name, (item.line, values))[1] != values:
                        reading.mark(item.line, f"{item.word} is there twice, and only the first is kept", group.table)
        yield from (_merged(reading, group, by_node) for by_node in found.values())


def _identity(route: Values) -> tuple[object, ...]:
    return route["to"], ":" in route.get("via", ""), route.get("metric"), route.get("table")


def _merged(reading: Reading, group: Group, by_node: Mapping[str, Resource]) -> Resource:
    first = next(iter(by_node))
    line, values = by_node[first]
    merged, what = dict(values), values.get("address") or f"the route to {values['to']}"
    for key in dict.fromkeys(key for _, one in by_node.values() for key in one):
        each = {node: one.get(key) for node, (_, one) in by_node.items()}
        if len(set(each.values())) == 1:
            continue
        if key == "interface" and "via" not in values and all(each.values()):
            merged[key] = {node: each.get(node, each[first]) for node in group.table["nodes"]}
        elif key == "label" or (key == "interface" and "via" in values):
            merged.pop(key, None)
            reading.note(line, f"the {key} of {what} differs between the nodes, so it is left out")
        else:
            told = ", ".join(f"{node} has {value or 'none'}" for node, value in each.items())
            reading.mark(line, f"choose one `{key}` for {what}: {told}", group.table)
    if lacking := [node for node in group.table["nodes"] if node not in by_node]:
        reading.mark(line, f"{', '.join(lacking)} did not have {what}. Check that every node may have it", group.table)
    return line, merged


def _options(words: Sequence[str], keys: Mapping[str, str]) -> tuple[Values, list[str]]:
    """The options that hamgr has, and the other words."""
    values, rest, left = {}, [], list(words)
    while left:
        word = left.pop(0)
        if word in keys and keys[word] not in values and left:
            values[keys[word]] = left.pop(0)
        elif word == "scope" and left[:1] == ["global"]:
            left.pop(0)
        else:
            rest.append(word)
    return values, rest


def real_interface(node: Node, name: str) -> str:
    """keepalived deletes its virtual interfaces when it ends."""
    for entry in node.root.all("vrrp_instance"):
        for virtual in (one for one in entry.block if one.word in ("use_vmac", "use_ipvlan")):
            if name in (virtual.value, f"vrrp.{entry.text('virtual_router_id')}"):
                return entry.text("interface")
    return name.partition(":")[0]


def _vip(reading: Reading, one: Instance, item: Entry) -> Values:
    try:
        address = ipaddress.ip_interface(item.word)
    except ValueError:
        reading.wrong(item.line, describe(item.line.word), "an IPv4 or IPv6 address, with or without /PREFIX")
        return {}
    options, rest = _options(item.args, _OF_AN_ADDRESS)
    interface = options.pop("interface", "") or one.interface or one.node.settings.text("default_interface") or "eth0"
    values = {"kind": "vip", "address": str(address), "interface": real_interface(one.node, interface), **options}
    if "label" in values and (address.version == 6 or not values["label"].startswith(f"{values['interface']}:")):
        reading.note(item.line, f"the label {values.pop('label')} is left out. hamgr allows INTERFACE:WORD, for IPv4")
    if (sign := values.get("broadcast")) in ("+", "-"):
        values["broadcast"] = str(address.network[-1 if sign == "+" else 0])
    if rest and rest[0][:1].isdigit():
        reading.wrong(item.line, f"{describe(rest[0])} after the address", "one address on each line")
    elif rest:
        reading.note(item.line, f"hamgr adds this address without `{' '.join(rest)}`")
    if repeat := one.setting("garp_master_repeat"):
        values["announcements"] = int(reading.number(repeat, 5, 0, 1000))
    if seconds := reading.number(one.setting("garp_master_refresh"), 0, 0, 86400):
        values["announce_interval"] = show(seconds)
    return values


def _virtual_route(reading: Reading, one: Instance, item: Entry) -> Values:
    values = _route(reading, one.node, item)
    return values and {"kind": "route", **values}


def _route(reading: Reading, node: Node, item: Entry) -> Values:
    words = [item.word, *item.args]
    values, rest = _options([word for word in words if word not in ("inet", "inet6", "unicast")], _OF_A_ROUTE)
    values = {"to": rest.pop(0) if rest and "to" not in values else "", **values}
    if values["to"] == "default6" or (values["to"] == "default" and "inet6" in words):
        values["to"] = "::/0"
    if values.get("table") == "main":
        del values["table"]
    numbers = [key for key in ("metric", "table") if key in values]
    if set(rest) - {"no_track", "scope", "link"} or not all(values[key].isdecimal() for key in numbers):
        text = "A route has only to, via, interface, source, metric and a table's number. Add it with a hook"
        reading.mark(item.line, f"the route `{' '.join(words)}` is left out. {text}")
        return {}
    if rest:
        reading.note(item.line, f"hamgr adds this route without `{' '.join(rest)}`")
    if values["to"] in ("default", "0.0.0.0/0", "::/0") and not numbers:
        reading.note(item.line, "if the nodes have their own default route, add `replace = true` or a `metric`")
    if "interface" in values:
        values["interface"] = real_interface(node, values["interface"])
    return values | {key: int(values[key][:20]) for key in numbers}


def static_routes(reading: Reading, nodes: Sequence[Node]) -> None:
    found: dict[str, Values] = {}
    for node in nodes:
        for item in node.root.items("static_routes"):
            if not (values := _route(reading, node, item)):
                continue
            if (key := str(sorted(values.items()))) not in found:
                found[key] = values | {"nodes": []}
                reading.put(item.line, "route", name_for("static", reading.tables.get("route", ())), value=found[key])
            found[key]["nodes"].append(node.name)
