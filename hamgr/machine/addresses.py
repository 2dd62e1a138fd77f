"""The addresses and interfaces of this machine, as the kernel has them now: one view for the links and resources."""

from __future__ import annotations

import asyncio
import logging
import socket
from collections import deque
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from hamgr.machine.interface import Interface, Interfaces
from hamgr.machine.network import IFA_F_NODAD, IFA_F_TENTATIVE, Card, Extra, Held, IPAddress, IPInterface
from hamgr.machine.per_loop import Shared
from hamgr.machine.spawn import our_turn

if TYPE_CHECKING:
    from hamgr.machine.netlink import Message

log = logging.getLogger(__name__)

MESSAGES_A_TURN = 16
"""Messages that are decoded before others get their turn in the loop, while nobody asks the view."""


class Kernel(Shared):
    """A view that is exact whenever it is asked."""

    def __init__(self) -> None:
        """Raises OSError when the machine has no sockets left."""
        from hamgr.machine import netlink  # not before the first heartbeat: see `hamgr.machine.loading`

        self._loop = asyncio.get_running_loop()
        self._events = netlink.Netlink(netlink.ADDRESS_EVENTS)
        self._asking = netlink.Netlink()
        self._backlog: deque[Message] = deque()
        self._filled = asyncio.Event()
        self.removing = asyncio.Lock()
        """For those who take turns to remove addresses."""
        self._any_watchers: list[Callable[[], None]] = []
        self._cards: dict[int, Card] = {}
        self._held: dict[IPAddress, dict[tuple[int, IPInterface], Held]] = {}
        self._watchers: dict[IPAddress, list[Callable[[], None]]] = {}
        self._card_watchers: list[Callable[[], None]] = []
        self._own_watchers: list[Callable[[], None]] = []
        self._ordered: list[Held] | None = None
        self._touched: set[IPAddress] = set()
        self._cards_touched = False
        self._own_touched = False
        self._notice: asyncio.Handle | None = None
        self._stale = True
        """Events were lost, and no reading of everything has succeeded since."""
        self._read_all()
        self._next_turn = self._loop.call_soon(self._take_some)
        self._loop.add_reader(self._events.socket, self._take_some)

    async def filled(self) -> None:
        """Wait for the first reading. A question before that is answered too, but holds the loop up for all of it."""
        if not self._filled.is_set():
            await self._filled.wait()
            await our_turn()  # hundreds may have waited

    def close(self) -> None:
        self._next_turn.cancel()
        if self._notice is not None:
            self._notice.cancel()
        self._loop.remove_reader(self._events.socket)
        self._events.close()
        self._asking.close()

    # -- what there is ------------------------------------------------------------------------------------------

    def cards(self) -> list[Card]:
        """Every interface."""
        self._catch_up()
        return list(self._cards.values())

    def card(self, name: str) -> Card | None:
        return next((card for card in self.cards() if card.name == name), None)

    def held(self, address: IPAddress) -> list[Held]:
        """Every place where the machine has the address."""
        self._catch_up()
        return list(self._held.get(address, {}).values())

    def everything(self) -> Iterator[Held]:
        """Every address of the machine. To be read to its end at once."""
        self._catch_up()
        for places in self._held.values():
            yield from places.values()

    def ordered(self) -> list[Held]:
        """The IPv4 addresses in the kernel's order, which no event tells. Raises OSError."""
        self._catch_up()
        if self._ordered is None:
            known = {held.raw: held for held in self.everything()}
            found = (known.get(message.body) or message.decode() for message in self._asking.addresses(socket.AF_INET))
            self._ordered = [held for held in found if isinstance(held, Held)]
        return self._ordered

    def interfaces(self) -> Interfaces:
        """Every interface with its usable addresses. Raises OSError."""
        broadcasts = {held.index: held.broadcast for held in reversed(self.ordered())}
        usable: dict[int, set[str]] = {}
        for held in self.everything():
            if held.usable:
                usable.setdefault(held.index, set()).add(str(held.address.ip))
        return {
            card.name: Interface(
                card.name, index, card.carrier, frozenset(usable.get(index, ())), broadcasts.get(index, "")
            )
            for index, card in self._cards.items()
        }

    def is_watched(self, address: IPAddress) -> bool:
        """Whether it is a group's."""
        return address in self._watchers

    def name(self, index: int) -> str:
        self._catch_up()
        card = self._cards.get(index)
        return card.name if card is not None else f"interface {index}"

    def macs(self) -> frozenset[bytes]:
        """Every hardware address of this machine."""
        return frozenset().union(*(card.macs for card in self.cards()))

    def who(self, index: int, mac: bytes, besides: IPAddress) -> str:
        """A neighbour as operators may know it: its MAC, with what other addresses it is known by."""
        others = ", ".join(str(address) for address in self.known_by(index, mac) if address != besides)
        return f"{mac.hex(':')} ({others})" if others else mac.hex(":")

    def known_by(self, index: int, mac: bytes) -> list[IPAddress]:
        """The addresses that this neighbour had when the kernel last asked for them."""
        try:
            return self._asking.neighbour_addresses(index, mac)
        except OSError:
            return []

    # -- who is told --------------------------------------------------------------------------------------------

    def watch_any(self, changed: Callable[[], None]) -> None:
        """Have `changed` called when any interface or address changed."""
        self._any_watchers.append(changed)

    def unwatch_any(self, changed: Callable[[], None]) -> None:
        if changed in self._any_watchers:
            self._any_watchers.remove(changed)

    def watch(self, address: IPAddress, changed: Callable[[], None]) -> None:
        """Have `changed` called when the address came or went somewhere, or when any interface changed."""
        self._watchers.setdefault(address, []).append(changed)

    def watch_cards(self, changed: Callable[[], None]) -> None:
        """Have `changed` called when any interface changed."""
        self._card_watchers.append(changed)

    def unwatch_cards(self, changed: Callable[[], None]) -> None:
        if changed in self._card_watchers:
            self._card_watchers.remove(changed)

    def watch_own(self, changed: Callable[[], None]) -> None:
        """Have `changed` called when an IPv4 address came that is no group's."""
        self._own_watchers.append(changed)

    def unwatch_own(self, changed: Callable[[], None]) -> None:
        if changed in self._own_watchers:
            self._own_watchers.remove(changed)

    def unwatch(self, address: IPAddress, changed: Callable[[], None]) -> None:
        watchers = self._watchers.get(address, [])
        if changed in watchers:
            watchers.remove(changed)
            if not watchers:
                del self._watchers[address]

    # -- what is changed ----------------------------------------------------------------------------------------

    def add(self, index: int, address: IPInterface, extra: Extra) -> None:
        """Raises OSError: EEXIST when the interface has it already."""
        self._asking.add_address(index, address, extra)
        # The event of an IPv6 address may come only when the kernel has come to its duplicate address detection.
        tentative = IFA_F_TENTATIVE if address.version == 6 and not extra.flags & IFA_F_NODAD else 0
        self._note(Held(index, address, extra.flags | tentative))

    def restore(self, held: Held) -> None:
        """Add one of `ordered` again, exactly as it was. Raises OSError."""
        self._asking.restore_address(held)

    def ask(self, kind: int, flags: int, body: bytes) -> list[bytes]:
        """Any request, as `hamgr.guard.addresses` makes them. Raises OSError."""
        return self._asking.ask(kind, flags, body)

    # -- events -------------------------------------------------------------------------------------------------

    def _read_all(self) -> None:
        self._stale = True
        self._backlog = deque([*self._asking.links(), *self._asking.addresses()])
        self._stale = False
        self._cards.clear()
        self._held.clear()
        self._ordered = None

    def _receive(self) -> None:
        events = self._events.events()
        if events is None or self._stale:
            log.info("netlink: events were lost; reading all addresses again")
            self._read_all()
        else:
            self._backlog += events

    def _take_some(self) -> None:
        """Hundreds of messages may come at once, and heartbeats must leave between them."""
        self._next_turn.cancel()
        if not self._backlog:
            self._receive()
        for _ in range(min(MESSAGES_A_TURN, len(self._backlog))):
            self._take(self._backlog.popleft())
        if self._backlog:
            self._next_turn = self._loop.call_soon(self._take_some)
        else:
            self._caught_up()

    def _catch_up(self) -> None:
        """Take all that the kernel has told. It tells of a change before its maker goes on, so the view is exact."""
        self._receive()
        while self._backlog:
            self._take(self._backlog.popleft())
        self._caught_up()

    def _caught_up(self) -> None:
        if not self._filled.is_set():
            self._filled.set()
            # Not all groups' addresses are watched yet, and they would be taken for the machine's own.
            self._own_touched = False
        # Whoever asked was first to take the news; the watchers must hear of it all the same.
        if (self._touched or self._cards_touched or self._own_touched) and self._notice is None:
            self._notice = self._loop.call_soon(self._tell)

    def _tell(self) -> None:
        self._notice = None
        for changed in list(self._any_watchers):
            changed()
        cards_touched, self._cards_touched = self._cards_touched, False
        for changed in list(self._card_watchers) if cards_touched else ():
            changed()
        touched, self._touched = self._touched, set()
        for address in touched:
            for changed in list(self._watchers.get(address, ())):
                changed()
        own_touched, self._own_touched = self._own_touched, False
        if own_touched:
            self._tell_of_own(list(self._own_watchers))

    def _tell_of_own(self, watchers: list[Callable[[], None]]) -> None:
        """One in a turn of the loop: hundreds may have something to do, and heartbeats must leave between them."""
        if watchers:
            changed = watchers.pop()
            self._loop.call_soon(self._tell_of_own, watchers)
            if changed in self._own_watchers:
                changed()

    def _take(self, message: Message) -> None:
        match message.decode():
            case Held() as held:
                self._ordered = None
                self._touched.add(held.address.ip)
                if message.is_removal:
                    self._forget(held)
                else:
                    self._note(held)
                    self._own_touched |= held.address.version == 4 and held.address.ip not in self._watchers
            case Card() as card:
                self._touched.update(self._watchers)
                self._cards_touched = True
                if message.is_removal:
                    self._forget_card(card.index)
                else:
                    self._cards[card.index] = card

    def _note(self, held: Held) -> None:
        self._held.setdefault(held.address.ip, {})[held.key] = held

    def _forget(self, held: Held) -> None:
        places = self._held.get(held.address.ip, {})
        places.pop(held.key, None)
        if not places:
            self._held.pop(held.address.ip, None)

    def _forget_card(self, index: int) -> None:
        self._cards.pop(index, None)
        for held in [held for places in self._held.values() for held in places.values() if held.index == index]:
            self._forget(held)
