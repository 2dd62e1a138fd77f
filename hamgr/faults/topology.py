"""The hardware behind a configuration: what `[switch]`, `[power]` and `[site]` say, and else what addresses suggest.

Links, addresses and devices are in one network if they share a subnet, or an interface of a node. A network that no
table names has a switch of its own. A node that no table names has a power feed of its own.
"""

from __future__ import annotations

import enum
import ipaddress
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from hamgr.config import known_agents
from hamgr.config.advice.networks import usual_network
from hamgr.config.model import Config, FenceDeviceConfig, GroupConfig, PowerConfig, ResourceConfig

_ADDRESS_OPTIONS = ("ip", "ipaddr", "ipaddress")
_ON_BOARD = ("ipmi", "redfish", "ilo", "drac", "imm", "amt", "rsa", "irmc", "rsb", "alom")

Clue = tuple[str, ...]
"""Something that is in one network: ("link", name), ("subnet", text) or ("card", node, interface)."""


class DeviceKind(enum.Enum):
    """What a fence device needs in order to confirm *off*, beside its network."""

    ON_BOARD = "the power of its node"
    ASKS_VICTIM = "a node that still works"
    HUMAN = "an administrator"
    APART = "nothing of its node"
    REFUSED = "another plug-in"

    @property
    def confirms(self) -> bool:
        """By itself, while all is well."""
        return self not in (DeviceKind.HUMAN, DeviceKind.REFUSED)


@dataclass(frozen=True, slots=True)
class Network:
    """name: of its first link, else an interface, else its subnet. interfaces: node -> its cards there, if known."""

    name: str
    switch: str
    links: tuple[str, ...]
    subnets: tuple[str, ...]
    interfaces: Mapping[str, tuple[str, ...]]


@dataclass(frozen=True, slots=True)
class Device:
    """network, site: "" if there is none, or if the file does not tell. by_name: it has a host name, so it is in
    some network."""

    name: str
    node: str
    kind: DeviceKind
    network: str
    site: str
    by_name: bool


@dataclass(frozen=True, slots=True)
class Topology:
    """Each node has a cable into each network. All mappings are by name, in the order of the file.

    link_networks: serial lines and disks are missing. arbiter_networks: one for each of its addresses. group_networks:
    where clients reach the group's addresses. on_shared_disk: the groups that mount a block device.
    """

    config: Config
    networks: Mapping[str, Network]
    devices: Mapping[str, Device]
    feeds: Mapping[str, PowerConfig]
    link_networks: Mapping[str, str]
    arbiter_networks: tuple[str, ...]
    group_networks: Mapping[str, tuple[str, ...]]
    ping_networks: Mapping[str, tuple[str, ...]]
    on_shared_disk: frozenset[str]

    @property
    def switches(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(network.switch for network in self.networks.values()))

    @property
    def has_shared_disk(self) -> bool:
        arbiter, links = self.config.arbiter, self.config.links
        return bool(self.on_shared_disk or (arbiter and arbiter.disks) or any(one.kind == "disk" for one in links))

    def site_of(self, node: str) -> str:
        return next((site.name for site in self.config.sites if node in site.nodes), "")


def topology_of(config: Config) -> Topology:
    clues = _Clues(config)
    networks: dict[str, Network] = {}
    where: dict[Clue, str] = {}
    for together in _joined(clues.all()):
        network = _network(config, together, networks)
        networks[network.name] = network
        where |= dict.fromkeys(together, network.name)

    def of(found: Iterable[list[Clue]]) -> tuple[str, ...]:
        return tuple(dict.fromkeys(where[some[0]] for some in found if some))

    def device(one: FenceDeviceConfig) -> Device:
        network = "".join(of([clues.of_device(one)]))
        return Device(one.name, one.node, _kind(one), network, _site(config, one), bool(_host(one)) and not network)

    devices = {one.name: device(one) for one in config.fence_devices}
    fed = {node for feed in config.power for node in feed.nodes}
    own_feeds = {node: PowerConfig(node, (node,)) for node in config.spec.names if node not in fed}
    return Topology(
        config,
        networks,
        devices,
        feeds={feed.name: feed for feed in config.power} | own_feeds,
        link_networks={link: network.name for network in networks.values() for link in network.links},
        arbiter_networks=of(clues.of_arbiter()),
        group_networks={group.name: of(clues.of_group(group)) for group in config.groups},
        ping_networks={ping.name: of(map(clues.of_address, ping.targets)) for ping in config.pings},
        on_shared_disk=frozenset(group.name for group in config.groups if any(map(_mounts_a_disk, group.resources))),
    )


class _Clues:
    """Each list that it gives has things that are in one network."""

    def __init__(self, config: Config) -> None:
        self._config = config
        told = [subnet for switch in config.switches for subnet in switch.subnets]
        told += [str(one.options.get("address", "")) for group in config.groups for one in _addresses(group)]
        self._subnets = [subnet for text in told for subnet in _subnet(text) if subnet.num_addresses > 1]

    def all(self) -> Iterator[list[Clue]]:
        config = self._config
        for link in config.links:
            if not link.devices:
                subnets = [clue for address in link.addresses.values() for clue in self.of_address(address)]
                yield [("link", link.name), *subnets, *(("card", *card) for card in link.interfaces.items())]
        for group in config.groups:
            yield from self.of_group(group)
        yield from self.of_arbiter()
        yield from map(self.of_device, config.fence_devices)
        yield from (self.of_address(target) for ping in config.pings for target in ping.targets)

    def of_address(self, text: str) -> list[Clue]:
        """Nothing for a host name. Every link has the same link-local subnet, so that tells nothing either."""
        try:
            address = ipaddress.ip_address(text.partition("/")[0].partition("%")[0])
        except ValueError:
            return []
        if address.is_link_local:
            return []
        subnet = next((str(one) for one in self._subnets if address in one), usual_network(str(address)))
        return [("subnet", subnet)]

    def of_group(self, group: GroupConfig) -> Iterator[list[Clue]]:
        for resource in _addresses(group):
            cards = ((node, resource.on(node).options.get("interface")) for node in self._config.spec.names)
            named: list[Clue] = [("card", node, str(card)) for node, card in cards if card]
            yield [*self.of_address(str(resource.options.get("address", ""))), *named]

    def of_arbiter(self) -> list[list[Clue]]:
        arbiter = self._config.arbiter
        return [self.of_address(address) for address, _port in arbiter.places] if arbiter else []

    def of_device(self, device: FenceDeviceConfig) -> list[Clue]:
        return self.of_address(_host(device))


def _host(device: FenceDeviceConfig) -> str:
    return next((device.options[key] for key in _ADDRESS_OPTIONS if key in device.options), "")


def _subnet(text: str) -> list[ipaddress.IPv4Network | ipaddress.IPv6Network]:
    """None for a mistake: hamgr-client does not check the options of resources."""
    try:
        return [ipaddress.ip_network(text, strict=False)]
    except ValueError:
        return []


def _joined(lists: Iterable[list[Clue]]) -> list[list[Clue]]:
    """Lists that share a clue become one, in the place of the first of them."""
    found: list[dict[Clue, None]] = []
    for some in filter(None, lists):
        meeting = [known for known in found if not known.keys().isdisjoint(some)]
        if not meeting:
            found.append(dict.fromkeys(some))
            continue
        for other in meeting[1:]:
            meeting[0] |= other
            found.remove(other)
        meeting[0] |= dict.fromkeys(some)
    return [list(known) for known in found]


def _network(config: Config, clues: list[Clue], taken: Mapping[str, Network]) -> Network:
    links = tuple(link.name for link in config.links if ("link", link.name) in clues)
    subnets = tuple(clue[1] for clue in clues if clue[0] == "subnet")
    cards = [clue[1:] for clue in clues if clue[0] == "card"]
    others = {*taken, *(link.name for link in config.links if link.name not in links)}
    names = [*links, *(card for _, card in cards), *subnets, f"network{len(taken) + 1}"]
    name = next(one for one in names if one not in others)
    switch = next((one.name for one in config.switches if {*one.links, *one.subnets} & {*links, *subnets}), name)
    interfaces = {node: tuple(card for owner, card in cards if owner == node) for node, _ in cards}
    return Network(name, switch, links, subnets, interfaces)


def _addresses(group: GroupConfig) -> list[ResourceConfig]:
    return [resource for resource in group.resources if resource.kind == "vip"]


def _mounts_a_disk(resource: ResourceConfig) -> bool:
    """DRBD is a disk of each node's own."""
    device = str(resource.options.get("device", ""))
    is_block_device = device.startswith(("/dev/", "LABEL=", "UUID=", "PART", "-")) and "/drbd" not in device
    return resource.kind == "filesystem" and is_block_device


def _kind(device: FenceDeviceConfig) -> DeviceKind:
    agent = known_agents.name(device).removeprefix("fence_")
    if agent == "hamgr_manual":
        return DeviceKind.HUMAN
    if agent in ("hamgr_ssh", "hamgr_disk"):
        return DeviceKind.ASKS_VICTIM
    model = device.options.get("plugin", "") if agent == "hamgr_stonith" else agent
    if model in known_agents.UNBELIEVABLE_PLUGINS:
        return DeviceKind.REFUSED
    return DeviceKind.ON_BOARD if any(word in model for word in _ON_BOARD) else DeviceKind.APART


def _site(config: Config, device: FenceDeviceConfig) -> str:
    named = (site.name for site in config.sites if device.name in site.devices)
    return next(named, next((site.name for site in config.sites if device.node in site.nodes), ""))
