"""The file of each node, with its VRRP instances."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from hamgr.config.keepalived.blocks import Entry, tree
from hamgr.config.keepalived.lines import HOME, Lines
from hamgr.config.keepalived.reading import Reading
from hamgr.config.problems import ConfigError

ADDRESSES = ("virtual_ipaddress", "virtual_ipaddress_excluded")


@dataclass(frozen=True, slots=True, eq=False)
class Node:
    """settings: all global_defs. is_guessed: it has another node's file, so its priority and address are unknown."""

    name: str
    root: Entry
    settings: Entry
    is_guessed: bool


@dataclass(frozen=True, slots=True, eq=False)
class Instance:
    """router: the router id and the IP version. sync: its vrrp_sync_group."""

    node: Node
    entry: Entry
    router: tuple[int, int]
    priority: int
    interface: str
    addresses: frozenset[str]
    starts_as_master: bool
    sync: Entry | None

    def setting(self, word: str) -> Entry | None:
        """A setting whose default is in global_defs."""
        default = self.node.settings.one(f"vrrp_{word}")
        return self.entry.one(word) or default


def read_nodes(reading: Reading, files: Mapping[str, Path | None]) -> list[Node]:
    """The nodes whose files can be understood. A node without a file gets the first one."""
    first = next(file for file in files.values() if file)
    nodes = []
    included: dict[str, Path] = {}
    for name, own in files.items():
        file = own or first
        lines = Lines(reading, name, file)
        try:
            root = tree(reading, file, lines.read(file))
        except ConfigError as error:
            reading.problems += error.problems
            continue
        is_named = bool(lines.own_names & set(lines.hosts))
        if lines.hosts and not any({node, node.partition(".")[0]} & set(lines.hosts) for node in files):
            allowed = f"the host name of a node ({', '.join(files)}), also if keepalived runs with --config-id"
            for host, line in lines.hosts.items():
                reading.wrong(line, f"@{host}", allowed)
            continue
        for host, line in lines.hosts.items():
            if not any(host in (node, node.partition(".")[0]) for node in files):
                text = f"no node is named {host}. If it stands for one, write that host name after @ and import again"
                (reading.note if is_named else reading.mark)(line, text)
        for path, line in lines.included.items():
            if included.setdefault(path, file) != file:
                reading.note(line, f"{path} was read for several nodes. Give each node its own copy of {HOME}")
        settings = Entry(root.line, "", block=[one for block in root.all("global_defs") for one in block.block])
        nodes.append(Node(name, root, settings, own is None and not lines.hosts))
    return nodes


def instances_of(reading: Reading, node: Node) -> list[Instance]:
    entries = node.root.all("vrrp_instance")
    if not entries:
        reading.wrong(node.root.line, "no vrrp_instance", "a keepalived.conf that moves an address")
    syncs: dict[str, Entry] = {}
    for sync in node.root.all("vrrp_sync_group"):
        for item in sync.items("group"):
            for name in (item.word, *item.args):
                if syncs.setdefault(name, sync) is not sync:
                    reading.note(item.line, f"{name} is in two sync groups. The first one counts")
                if all(entry.value != name for entry in entries):
                    reading.note(item.line, f"there is no vrrp_instance {name}, so the group does not have it")
        for bare in (one for one in sync.block if any(one.word == entry.value for entry in entries)):
            bare.taken = True
            reading.mark(bare.line, f"{bare.word} is outside `group {{ }}`, so it does not move with {sync.value}")
    return [_instance(reading, node, entry, syncs.get(entry.value)) for entry in entries]


def _instance(reading: Reading, node: Node, entry: Entry, sync: Entry | None) -> Instance:
    if not (router := entry.one("virtual_router_id")):
        reading.wrong(entry.line, "no virtual_router_id", "an instance with a virtual_router_id")
    telling = entry.items("virtual_ipaddress") or entry.items("unicast_peer")
    is_ipv6 = entry.one("native_ipv6") or (telling and ":" in telling[0].word)
    return Instance(
        node,
        entry,
        (int(reading.number(router, 0, 1, 255)), 6 if is_ipv6 else 4),
        int(reading.number(entry.one("priority"), 100, 1, 255)),
        entry.text("interface"),
        frozenset(item.word.partition("/")[0].lower() for item in entry.items(*ADDRESSES)),
        entry.text("state") == "MASTER",
        sync,
    )
