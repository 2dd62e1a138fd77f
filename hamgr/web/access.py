"""Who may read from hamgr-web: everybody on this machine, or the people with a login."""

from __future__ import annotations

import asyncio
import base64
import hmac
import logging
import os
from collections import Counter
from pathlib import Path
from typing import Protocol

from aiohttp import web

from hamgr.web.listening import is_loopback, split_address
from hamgr.web.passwords import ROUNDS, Hashed, UsersError, read_users

MOST_WAITING, MOST_WAITING_OF_ONE_ADDRESS = 16, 4
"""Logins that wait for the check of their password."""

_NOBODY = Hashed(ROUNDS, bytes(16), b"")
"""An unknown name takes as long as a wrong password."""

log = logging.getLogger(__name__)


class Access(Protocol):
    async def check(self, request: web.Request) -> None:
        """Raises the HTTP error that refuses the request."""


class ThisMachine:
    """A foreign site can point its own name at 127.0.0.1 (DNS rebinding). The Host header shows that."""

    async def check(self, request: web.Request) -> None:
        address = split_address(request.headers.get("Host", ""))
        if address is None or not is_loopback(address[0]):
            raise web.HTTPMisdirectedRequest(text="Without a login, hamgr-web answers only to the name localhost.\n")


class Logins:
    """HTTP Basic authentication (RFC 7617). A change of the users file counts at once."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._users = read_users(file)
        if not self._users:
            raise UsersError(f"{file} has no user. Add one: hamgr-web password NAME --users {file}")
        self._version = self._version_on_disk()
        self._key = os.urandom(32)
        self._proven: dict[Hashed, bytes] = {}
        """A fast hash of each password that was right, so that only the first request is slow."""
        self._known_addresses: set[str | None] = set()
        self._waiting: Counter[str | None] = Counter()
        self._one_at_a_time = asyncio.Lock()

    async def check(self, request: web.Request) -> None:
        name, password = _credentials(request)
        self._read_again()
        hashed, proof = self._users.get(name, _NOBODY), hmac.digest(self._key, password, "sha256")
        # Before the fast hash, or a guesser with a full queue would get its verdict at no cost.
        if self._is_full_for(request.remote):
            raise web.HTTPTooManyRequests(text="Too many logins at once. Try again.\n", headers={"Retry-After": "2"})
        if not hmac.compare_digest(self._proven.get(hashed, b""), proof):
            self._waiting[request.remote] += 1
            # The check goes on if the client hangs up. A guesser keeps its place, and a scraper gets in next time.
            if not await asyncio.shield(self._verify(hashed, password, proof, request.remote)):
                raise _unauthorized()
        self._known_addresses.add(request.remote)

    def _is_full_for(self, address: str | None) -> bool:
        """Strangers can't lock out an address that has logged in before, such as that of Prometheus."""
        crowded = self._waiting.total() >= MOST_WAITING and address not in self._known_addresses
        return crowded or self._waiting[address] >= MOST_WAITING_OF_ONE_ADDRESS

    async def _verify(self, hashed: Hashed, password: bytes, proof: bytes, address: str | None) -> bool:
        try:
            async with self._one_at_a_time:
                right = await asyncio.to_thread(hashed.matches, password)
        finally:
            self._waiting -= Counter([address])
        if right:
            self._proven[hashed] = proof
        else:
            log.warning("refused a login from %s", address)
        return right

    def _version_on_disk(self) -> tuple[int, ...]:
        try:
            found = self._file.stat()
        except OSError:
            return ()
        return found.st_ino, found.st_ctime_ns, found.st_size

    def _read_again(self) -> None:
        if (version := self._version_on_disk()) != self._version:
            self._version, self._users = version, {}
            try:
                self._users = read_users(self._file)
            except (OSError, UsersError) as error:
                log.error("nobody can log in: %s", error)


def _credentials(request: web.Request) -> tuple[str, bytes]:
    scheme, _, encoded = request.headers.get("Authorization", "").partition(" ")
    if scheme.lower() != "basic":
        raise _unauthorized()
    try:
        name, _, password = base64.b64decode(encoded).partition(b":")
        return name.decode(), password
    except ValueError:
        raise _unauthorized() from None


def _unauthorized() -> web.HTTPUnauthorized:
    challenge = {"WWW-Authenticate": 'Basic realm="hamgr", charset="UTF-8"'}
    return web.HTTPUnauthorized(text="Log in with a password from `hamgr-web password`.\n", headers=challenge)
