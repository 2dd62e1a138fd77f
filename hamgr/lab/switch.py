"""The lab's switch: one bridge a network, a port a network card, and rules that drop what is cut.

Runs in the world's network namespace. A cut is a drop rule at the bridge and not an unplugged cable: the
carrier stays up, so the daemons must find it out by themselves, which is the harder case.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from hamgr.lab.devices import Devices, inside
from hamgr.lab.namespaces import run_tool
from hamgr.lab.plan import NODE_NAMES, Port


@dataclass(slots=True)
class Faults:
    """What is cut: (machine, network) for all traffic of a card, and pairs of machines that don't reach each
    other.
    """

    cuts: set[tuple[str, str]] = field(default_factory=set)
    separated: set[frozenset[str]] = field(default_factory=set)
    loss: dict[str, int] = field(default_factory=dict)
    """Network -> percent of the frames that it loses, each by itself."""

    def heal(self, machine: str = "", network: str = "") -> None:
        """Forget the cuts of this machine and network ("" for any), and with no network the separations as
        well.
        """
        self.cuts = {
            (cut, link) for cut, link in self.cuts if (machine and cut != machine) or (network and link != network)
        }
        if not machine:
            self.loss = {lossy: percent for lossy, percent in self.loss.items() if network and lossy != network}
        if not network:
            self.separated = {pair for pair in self.separated if machine and machine not in pair}

    def ruleset(self) -> str:
        """The rules for nft(8), bridge family; applied as one transaction."""
        incoming = [f"iifname {name!r} drop".replace("'", '"') for name in self._cut_ports()]
        outgoing = [f"oifname {name!r} drop".replace("'", '"') for name in self._cut_ports()]
        incoming += [
            f'iifname "{node}-{network}" numgen random mod 100 < {percent} drop'
            for network, percent in sorted(self.loss.items())
            for node in NODE_NAMES
        ]
        between = []
        for pair in sorted(sorted(pair) for pair in self.separated):
            one, other = pair
            between += [
                f'iifname "{one}-*" oifname "{other}-*" drop',
                f'iifname "{other}-*" oifname "{one}-*" drop',
            ]
        return "\n".join(
            [
                "add table bridge lab",
                "delete table bridge lab",
                "table bridge lab {",
                *_chain("prerouting", incoming),
                *_chain("forward", between),
                *_chain("postrouting", outgoing),
                "}",
                "",
            ]
        )

    def _cut_ports(self) -> list[str]:
        return sorted(f"{machine}-{network}" for machine, network in self.cuts)


def _chain(hook: str, rules: list[str]) -> list[str]:
    head = f"type filter hook {hook} priority 0; policy accept;"
    return [f"  chain {hook} {{", f"    {head}", *(f"    {rule}" for rule in rules), "  }"]


class Switch:
    """Builds the bridges at once; then plugs machines in and applies faults."""

    def __init__(self, networks: Sequence[str], addresses: Iterable[tuple[str, str]]) -> None:
        """addresses: those of the world itself, as for its BMCs; each is a network and an address with its prefix."""
        self.faults = Faults()
        self._devices = devices = Devices()
        devices.set_up("lo")
        for number, network in enumerate(networks):
            devices.add_bridge(f"br-{network}", _bridge_mac(number))
        for network, address in addresses:
            devices.add_address(f"br-{network}", address)

    def plug(self, ports: tuple[Port, ...], pid: int) -> None:
        """Give the machine whose PID 1 is `pid` its network cards, each with its addresses and a cable to here."""
        for port in ports:
            # The kernel takes a dead machine's cables away when it finds the time; the name must be free now.
            self._devices.remove(port.name)
            self._devices.add_cable(port, pid)
        with inside(pid) as machine:
            machine.set_up("lo")
            for port in ports:
                for address in port.addresses:
                    machine.add_address(port.interface, address)
                machine.set_up(port.interface)

    def darken(self, ports: tuple[Port, ...]) -> None:
        """No frame passes any of these ports from now on."""
        for port in ports:
            self._devices.set_down(port.name)

    def light(self, port: Port) -> None:
        """Undo `darken` for one port."""
        self._devices.set_up(port.name)

    def apply(self) -> None:
        run_tool(["nft", "-f", "-"], self.faults.ruleset())


def _bridge_mac(number: int) -> str:
    """A fixed hardware address: left alone, a bridge takes its lowest port's, so that the BMCs, which live on it, would
    move to another one in their neighbours' eyes whenever a machine is switched on or off.
    """
    return f"02:77:00:01:{number >> 8:02x}:{number & 255:02x}"
