"""Keeps the TLS port open, with the newest certificate that can be used."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable

import grpc

from hamgr.admin.port.front import Front
from hamgr.admin.port.settings import Settings
from hamgr.config.addresses import with_port
from hamgr.health.admin_port import cant_listen, closed, expiry, server_certificates
from hamgr.links.server_credentials import renewing
from hamgr.links.tls import Certificates, Shown, TlsError, fingerprint

LOOK = 1.0
"""Seconds between two looks at the files, and between two attempts to open the port."""

READ_AGAIN = 10.0
"""Seconds after which unusable files are read again, though they are the same. The check of an RSA key is slow."""

CONNECTIONS = 900
"""Fewer than the 1,024 files that a process may have by default."""

_OPTIONS = (
    ("grpc.so_reuseport", 0),  # else two servers share a port silently
    ("grpc.max_allowed_incoming_connections", CONNECTIONS),
    ("grpc.max_concurrent_streams", 500),
    ("grpc.http2.bdp_probe", 0),  # else gRPC buffers megabytes of a call that was not admitted yet
    ("grpc.server_handshake_timeout_ms", 5_000),
    ("grpc.max_connection_idle_ms", 60_000),
    ("grpc.max_connection_age_ms", 300_000),  # then new calls need a new handshake; running calls go on
    ("grpc.keepalive_time_ms", 60_000),  # finds watchers whose machine is gone
    ("grpc.keepalive_permit_without_calls", 1),
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.http2.min_ping_interval_without_data_ms", 1_000),
)


class Listener:
    def __init__(
        self, settings: Settings, front: Front, log: Callable[[str], None], warn: Callable[[str], None]
    ) -> None:
        self._node, self._files = settings.node, settings.admin.tls
        self._place = settings.admin.listen[settings.node]
        self._front, self._log, self._warn = front, log, warn
        self._server: grpc.aio.Server | None = None
        self._current: Certificates | None = None
        self._seen: object = None
        self._read_at = 0.0
        self._unusable = ""

    async def run(self) -> None:
        told = None
        while True:
            changed = await self._refresh()
            warning = await self._warning()
            # A renewal replaces two files, so they do not match for a moment.
            if warning != told and (told is None or not changed or not warning):
                self._warn(told := warning)
            await asyncio.sleep(LOOK)

    async def _warning(self) -> str:
        if self._current is None:
            return closed(self._node) + self._unusable
        if self._server is None and (why := await self._open()):
            return closed(self._node) + why
        kept = self._unusable and f"it keeps its old certificate and authorities: {self._unusable}"
        faults = "; ".join(filter(None, (kept, expiry(self._files, self._current))))
        return faults and f"the admin port of {self._node}: {faults}"

    async def _refresh(self) -> bool:
        """Returns whether the files have changed since the last look."""
        before, self._seen = self._seen, await asyncio.to_thread(fingerprint, self._files)
        changed = self._seen != before
        if changed or (self._unusable and time.monotonic() > self._read_at + READ_AGAIN):
            self._read_at, self._unusable = time.monotonic(), ""
            try:
                await self._use(await asyncio.to_thread(server_certificates, self._files, self._node, self._current))
            except TlsError as error:
                self._unusable = str(error)
        return changed

    async def _use(self, new: Certificates) -> None:
        old, self._current = self._current, new
        if self._server is not None and old is not None and old.ca != new.ca:
            await self._server.stop(LOOK)  # no connection outlives its authority
            self._server = None
        if new != old:
            self._log(f"certificate valid until {new.ends:%Y-%m-%d %H:%M} UTC")

    async def _open(self) -> str:
        """Returns why it can't; "" when it is open."""
        where = with_port(*self._place)
        if why := cant_listen(*self._place):
            return why
        server = grpc.aio.server(handlers=[self._front], options=_OPTIONS)
        try:
            server.add_secure_port(where, renewing(self._shown))
        except RuntimeError:
            return f"gRPC can't listen on {where} with {self._files.certificate}"
        await server.start()
        self._server = server
        self._log(f"listens on {where}")
        return ""

    def _shown(self) -> Shown:
        current = self._current
        assert current is not None
        return Shown(current.ca, current.key, current.chain)
