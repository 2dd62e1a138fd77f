"""The client of a rehearsal: it asks every address of every group, and looks for a second machine that has one."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import socket
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path

from hamgr.lab.plan import RESPONDER_PORT
from hamgr.lab.prober import ArpWitness
from hamgr.rehearsal.plan import Plan
from hamgr.rehearsal.services import Services
from hamgr.rehearsal.track import Track

INTERVAL = 0.01
"""Seconds between two questions to an address. It grows by `PER_GROUP` where there are many."""
PER_GROUP = 0.002
LOOK_EVERY = 3
"""Questions between two looks for a second owner."""


class Witness:
    """first_processes: of the nodes that are on. tracks: by group. two_owners: groups of which two had an address."""

    def __init__(self, plan: Plan, services: Services, first_processes: Callable[[], Mapping[str, int]]) -> None:
        wiring = plan.wiring
        self._services, self._first_processes, self._asked = services, first_processes, wiring.asked
        self._loop = asyncio.get_running_loop()
        self._nodes = {machine: node for node, machine in wiring.machines.items()}
        self._cards = {port.mac: node for machine, node in self._nodes.items() for port in wiring.ports[machine]}
        self._groups = {address: group for group, found in wiring.asked.items() for address in found}
        bridges = {bridge for found in wiring.asked.values() for bridge in found.values()}
        self._arp = {bridge: ArpWitness(f"br-{bridge}") for bridge in bridges}
        # A socket each: questions to an address that nobody has wait in the kernel, and fill their socket.
        self._clients = {address: self._client(address) for address in self._groups}
        self.tracks = {group: Track(addresses) for group, addresses in wiring.asked.items()}
        self.two_owners: set[str] = set()

    async def run(self) -> None:
        interval = max(INTERVAL, PER_GROUP * max(len(self.tracks), len(self._clients)))
        for number in itertools.count():
            self._services.read()
            for group, track in self.tracks.items():
                track.ask(number, self._loop.time(), self._services.whole(group))
            for address, client in self._clients.items():
                with contextlib.suppress(OSError):  # the missing answer tells
                    client.sendto(b"%d" % number, (address, RESPONDER_PORT))
            if number % LOOK_EVERY == 0:
                self.two_owners.update(self._groups[address] for address in (*self._by_arp(), *self._of_ipv6()))
            await asyncio.sleep(interval)

    def _client(self, address: str) -> socket.socket:
        client = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
        client.setblocking(False)
        self._loop.add_reader(client, self._read, client, address)
        return client

    def _read(self, client: socket.socket, address: str) -> None:
        with contextlib.suppress(OSError):
            while True:
                number, machine, *_ = client.recv(256).decode().split()
                self.tracks[self._groups[address]].answer(int(number), self._loop.time(), address, self._nodes[machine])

    def _by_arp(self) -> Iterator[str]:
        """The IPv4 addresses for which two nodes answer one question. Kernels answer while the question is sent."""
        for address, bridge in (place for found in self._asked.values() for place in found.items()):
            if ":" not in address and all(len(self._answering(self._arp[bridge], address)) > 1 for _ in range(2)):
                yield address

    def _answering(self, witness: ArpWitness, address: str) -> set[str]:
        nodes = set()
        with contextlib.suppress(OSError):
            witness.ask(address)
            while True:
                if (answer := witness.read()) is not None and answer[0] == address:
                    nodes.add(self._cards[answer[1]])
        return nodes

    def _of_ipv6(self) -> Iterator[str]:
        """The IPv6 addresses that two nodes have, twice in a row: it may have moved between the looks at two nodes."""
        wanted = {socket.inet_pton(socket.AF_INET6, one).hex(): one for one in self._groups if ":" in one}
        for _ in range(2):
            if wanted:
                tables = [Path(f"/proc/{pid}/net/if_inet6").read_text() for pid in self._first_processes().values()]
                wanted = {code: one for code, one in wanted.items() if sum(code in table for table in tables) > 1}
        return iter(wanted.values())
