"""Finds the interface of one vip on the running machine: by its networks, or with `by_route` by its routes."""

from __future__ import annotations

import asyncio
import ipaddress
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor

from hamgr.config.model import OptionValue
from hamgr.machine.addresses import Kernel
from hamgr.machine.network import Card, IPInterface
from hamgr.machine.routes import Routes
from hamgr.resources.address.findif import parse, place, routed
from hamgr.resources.resource import ResourceError


class Placer:
    """changed: called when a route changes, if the place depends on routes."""

    def __init__(self, options: Mapping[str, OptionValue], changed: Callable[[], None]) -> None:
        self._address, self._prefixlen = parse(str(options["address"]))
        self._interface = str(options.get("interface", ""))
        self._by_route = options.get("by_route") is True and not self._interface
        self._changed = changed
        self._seen_on = ""
        self._routes: Routes | None = None

    def place(self, kernel: Kernel) -> tuple[Card, IPInterface]:
        """Raises ResourceError."""
        try:
            card, address = place(self._address, self._prefixlen, self._interface, kernel.cards(), kernel.everything())
        except ResourceError:
            if not self._by_route or self._prefixlen is None or (found := self._routed(kernel)) is None:
                raise
            if self._seen_on not in ("", found.name):
                raise  # its own interface has lost the network, and no client would find it on another one
            return found, ipaddress.ip_interface((self._address, self._prefixlen))
        self._seen_on = card.name
        return card, address

    def _routed(self, kernel: Kernel) -> Card | None:
        try:
            if self._routes is None:
                self._routes = Routes.join()
                self._routes.watch(self._changed)
            return routed(self._routes.covering(self._address), kernel.cards())
        except OSError as error:
            raise ResourceError(f"can't read the routes: {error.strerror}") from error

    def close(self) -> None:
        if self._routes is not None:
            self._routes.unwatch(self._changed)
            self._routes.leave()
        self._routes = None


def why_no_place(options: Mapping[str, OptionValue]) -> str:
    """For `hamgr check --node`: why a start would find no interface now; "" if it would find one."""

    async def ask() -> str:
        kernel, placer = Kernel.join(), Placer(options, lambda: None)
        try:
            placer.place(kernel)
        except ResourceError as error:
            return str(error)
        finally:
            placer.close()
            kernel.leave()
        return ""

    with ThreadPoolExecutor(1) as thread:  # the caller may run a loop of its own
        return thread.submit(asyncio.run, ask()).result()
