"""The networks of a rehearsal: which machine has which card, with which addresses.

All addresses and interface names of the user's file are used as they are. Routers are left out: each node gets a spare
address in every subnet in which the file gives it none, and so reaches all of them directly.
"""

from __future__ import annotations

import ipaddress
import itertools
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

from hamgr.config import known_agents
from hamgr.config.model import FenceDeviceConfig
from hamgr.faults.agents import LIARS
from hamgr.faults.topology import Network, Topology
from hamgr.lab.plan import Port
from hamgr.rehearsal import places
from hamgr.rehearsal.errors import CannotRehearse

Address = ipaddress.IPv4Address | ipaddress.IPv6Address
Subnet = ipaddress.IPv4Network | ipaddress.IPv6Network

HIDDEN = ""
"""The network of the fence devices whose address the file does not tell. No fault hits it."""

FIRST_BMC_PORT = 62300
"""Each device has a port of its own, because the outlets of a power strip share one address."""

_INVENTED = ipaddress.ip_network("198.18.0.0/15")
"""For networks without a known subnet (RFC 2544)."""


@dataclass(frozen=True, slots=True)
class Wiring:
    """bridges: by the topology's network. machines: by node. ports: by machine. own: the world's addresses, as (bridge,
    address with prefix): of clients, BMCs and ping targets. bmcs: address and port, by device. asked: by group, its
    addresses with their bridges."""

    bridges: Mapping[str, str]
    machines: Mapping[str, str]
    ports: Mapping[str, tuple[Port, ...]]
    own: tuple[tuple[str, str], ...]
    bmcs: Mapping[str, tuple[str, int]]
    asked: Mapping[str, Mapping[str, str]]

    def cables(self, node: str, network: str) -> tuple[Port, ...]:
        return tuple(port for port in self.ports[self.machines[node]] if port.network == self.bridges.get(network))


def wiring_of(topology: Topology) -> Wiring:
    """Raises CannotRehearse for an address that no network card can have."""
    return _Planner(topology).wiring()


def has_bmc(topology: Topology, device: FenceDeviceConfig) -> bool:
    """Whether a simulated BMC takes the place of this device. It must not hide that a device switches nothing."""
    switches = known_agents.name(device) not in {*LIARS, *known_agents.SWITCHES_NOTHING}
    return switches and topology.devices[device.name].kind.confirms


def _address(text: object) -> Address | None:
    try:
        return ipaddress.ip_address(str(text).partition("/")[0].partition("%")[0])
    except ValueError:
        return None


class _Planner:
    def __init__(self, topology: Topology) -> None:
        self._topology, self._config = topology, topology.config
        config, self._nodes = topology.config, topology.config.spec.names
        networks = [*topology.networks.values(), Network(HIDDEN, "", (), (), {})]
        self._networks = {network.name: network for network in networks}
        self._bridges = {name: f"k{number}" for number, name in enumerate(self._networks)}
        self._machines = {node: f"n{number}" for number, node in enumerate(self._nodes)}
        self._card_numbers = itertools.count()
        self._subnets = {one.name: [ipaddress.ip_network(text) for text in one.subnets] for one in networks}
        for subnets in self._subnets.values():
            if not any(subnet.version == 4 for subnet in subnets):
                subnets.append(self._invented())  # broadcast and multicast need a sender's address
        self._arbiter = self._usable([host for host, _ in config.arbiter.places] if config.arbiter else [])
        self._of_nodes = self._usable([text for link in config.links for text in link.addresses.values()])
        self._vips = {
            group.name: self._usable([one.options["address"] for one in group.resources if one.kind == "vip"])
            for group in config.groups
        }
        self._pings = self._usable([target for ping in config.pings for target in ping.targets])
        self._devices = {one.name: self._named(one) for one in config.fence_devices if has_bmc(topology, one)}
        self._of_machines = {*self._arbiter, *self._of_nodes, *itertools.chain(*self._vips.values())}
        self._taken = {*self._of_machines, *self._pings, *self._devices.values()}
        if shared := set(self._arbiter) & set(self._of_nodes):
            raise CannotRehearse(f"found the arbiter at {shared.pop()}, the address of a node; allowed a third host")

    def wiring(self) -> Wiring:
        ports = {self._machines[node]: tuple(self._cards(node)) for node in self._nodes}
        if self._arbiter:
            ports[places.ARBITER] = tuple(self._arbiters_cards())
        bmcs = {name: self._bmc(name) for name in self._devices}
        asked = {group: [one for one in found if not one.is_link_local] for group, found in self._vips.items()}
        subnets = dict.fromkeys(self._place(one)[1] for found in asked.values() for one in found)
        clients = [self._spare(subnet) for subnet in subnets]
        targets = [one for one in self._pings if one not in self._of_machines and not one.is_link_local]
        own = dict.fromkeys([*clients, *bmcs.values(), *targets])
        return Wiring(
            self._bridges,
            self._machines,
            ports,
            own=tuple((self._bridge(one), self._with_prefix(one)) for one in own),
            bmcs={name: (str(one), FIRST_BMC_PORT + number) for number, (name, one) in enumerate(bmcs.items())},
            asked={group: {str(one): self._bridge(one) for one in found} for group, found in asked.items()},
        )

    def _cards(self, node: str) -> Iterator[Port]:
        known = {name: self._known_cards(node, network) for name, network in self._networks.items()}
        named = {card for cards in known.values() for card in cards}
        free = (card for number in itertools.count() if (card := f"eth{number}") not in named)
        for name, cards in known.items():
            cards = cards or {next(free): []}
            first = next(iter(cards.values()))
            first += self._links(node, name).get("", [])
            given = [one for addresses in cards.values() for one in addresses]
            first += [self._spare(one) for one in self._subnets[name] if not any(mine in one for mine in given)]
            for card, addresses in cards.items():
                yield self._port(self._machines[node], name, card, addresses or [self._spare(self._subnets[name][0])])

    def _known_cards(self, node: str, network: Network) -> dict[str, list[Address]]:
        """The node's named interfaces there, with the addresses of the links that name them."""
        cards: dict[str, list[Address]] = {card: [] for card in network.interfaces.get(node, ())}
        return cards | {card: found for card, found in self._links(node, network.name).items() if card}

    def _links(self, node: str, network: str) -> dict[str, list[Address]]:
        """By interface; "" for links that name none."""
        found: dict[str, list[Address]] = {}
        seen = set()
        for link in sorted(self._config.links, key=lambda link: node not in link.interfaces):
            text = link.addresses.get(node, "")
            if link.name in self._networks[network].links and (address := _address(text)) and text not in seen:
                seen.add(text)
                found.setdefault(link.interfaces.get(node) or text.partition("%")[2], []).append(address)
        return found

    def _arbiters_cards(self) -> Iterator[Port]:
        for number, network in enumerate(dict.fromkeys(self._place(one)[0] for one in self._arbiter)):
            there = [one for one in self._arbiter if self._place(one)[0] == network]
            yield self._port(places.ARBITER, network, f"eth{number}", there)

    def _port(self, machine: str, network: str, interface: str, addresses: list[Address]) -> Port:
        number = next(self._card_numbers)
        mac = f"02:77:01:00:{number >> 8:02x}:{number & 255:02x}"
        # The number keeps two cards of one machine apart, also in one network.
        return Port(
            f"{machine}.{number}", self._bridges[network], interface, mac, (*map(self._with_prefix, addresses),)
        )

    def _bmc(self, device: str) -> Address:
        """A device that logs in to its victim has the victim's address, so its BMC stands beside that."""
        address = self._devices[device]
        if address is None:
            return self._spare(self._subnets[HIDDEN][0])
        return self._spare(self._place(address)[1]) if address in self._of_machines else address

    def _named(self, device: FenceDeviceConfig) -> Address | None:
        subnets = self._subnets[self._topology.devices[device.name].network]
        found = (_address(device.options.get(key)) for key in ("ip", "ipaddr", "ipaddress"))
        return next((one for one in found if one and not one.is_loopback and any(one in s for s in subnets)), None)

    def _usable(self, texts: Iterable[object]) -> list[Address]:
        found = [address for text in texts if (address := _address(text)) is not None]
        for address in found:
            if address.is_loopback or address.is_unspecified:
                raise CannotRehearse(f"found the address {address}, allowed addresses that other machines can reach")
        return list(dict.fromkeys(found))

    def _place(self, address: Address) -> tuple[str, Subnet]:
        """The network and the subnet that the address is in."""
        found = [(name, one) for name, subnets in self._subnets.items() for one in subnets if address in one]
        if not found:
            raise CannotRehearse(f"found the link-local address {address}, allowed such addresses for nodes and groups")
        return max(found, key=lambda place: place[1].prefixlen)

    def _bridge(self, address: Address) -> str:
        return self._bridges[self._place(address)[0]]

    def _with_prefix(self, address: Address) -> str:
        if address.is_link_local:
            return f"{address}/{64 if address.version == 6 else 16}"
        return f"{address}/{self._place(address)[1].prefixlen}"

    def _spare(self, subnet: Subnet) -> Address:
        for back in range(2, subnet.num_addresses):
            if (address := subnet[-back]) not in self._taken:
                self._taken.add(address)
                return address
        raise CannotRehearse(f"found the subnet {subnet}, allowed one with room for each node and for a client")

    def _invented(self) -> Subnet:
        used = [subnet for subnets in self._subnets.values() for subnet in subnets if subnet.version == 4]
        return next(one for one in _INVENTED.subnets(new_prefix=24) if not any(map(one.overlaps, used)))
