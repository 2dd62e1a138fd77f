"""A node's certificate for gRPC links: read, checked before it is used, and taken anew when its files change."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Collection
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_private_key
from cryptography.x509.oid import NameOID

from hamgr.config.model import TlsConfig
from hamgr.links.envelope import Keyring
from hamgr.links.fallback_certificates import FallbackCertificates, is_fallback
from hamgr.links.issuing import CLOCKS_DIFFER, roles_in
from hamgr.machine.text import TextError, read_pem
from hamgr.machine.words import clock_here

log = logging.getLogger(__name__)

WARN_BEFORE = timedelta(days=14)
"""How long before the end of a certificate its end is said."""


class TlsError(Exception):
    """The files can't be used: which, what was found and what is allowed, in one sentence."""


@dataclass(frozen=True, slots=True)
class Certificates:
    """What the three files hold, PEM, checked. ends: when the first of them is valid no longer."""

    ca: bytes
    chain: bytes
    key: bytes
    ends: datetime


class Shown(NamedTuple):
    """What one end of a stream shows, and by whom the other end's certificate must be signed; PEM."""

    authorities: bytes
    key: bytes
    chain: bytes


def read_certificates(config: TlsConfig, node: str, now: datetime, ended: bool = False) -> Certificates:
    """The files' contents, if a peer with the same ca would take them as this node's. Raises TlsError.

    ended: also take what was valid until some time ago.
    """
    ca, chain, key = (_read(path) for path in (config.ca, config.certificate, config.key))
    authorities = _certificates(config.ca, ca)
    own, *between = _certificates(config.certificate, chain)
    try:
        secret = load_pem_private_key(key, None)
    except (ValueError, TypeError) as error:
        raise TlsError(
            f"{config.key}: found no private key ({error}), allowed a PEM key without a passphrase"
        ) from error
    if _public(secret.public_key()) != _public(own.public_key()):
        raise TlsError(f"{config.key}: found the key of another certificate, allowed the one of {config.certificate}")
    if roles_in(own):
        raise TlsError(f"{config.certificate}: found a person's certificate, allowed one for this node, {node}")
    if node not in (names := names_of(own)):
        found = ", ".join(sorted(names)) or "no name"
        raise TlsError(f"{config.certificate}: found a certificate for {found}, allowed one for this node, {node}")
    if not between and not any(_issued(own, authority) for authority in authorities):
        raise TlsError(f"{config.certificate}: found another issuer, allowed a certificate that {config.ca} signed")
    if now < own.not_valid_before_utc or (now >= own.not_valid_after_utc and not ended):
        valid = f"{own.not_valid_before_utc:%Y-%m-%d %H:%M} to {own.not_valid_after_utc:%Y-%m-%d %H:%M} UTC"
        valid += f" ({clock_here(now.timestamp())})"
        raise TlsError(f"{config.certificate}: found a certificate valid from {valid}, allowed one that is valid now")
    issuers = [authority for authority in authorities if _issued([own, *between][-1], authority)]
    last = max((issuer.not_valid_after_utc for issuer in issuers), default=own.not_valid_after_utc)
    return Certificates(ca, chain, key, min(last, *(one.not_valid_after_utc for one in (own, *between))))


def ends_soon(config: TlsConfig, node: str, now: datetime) -> str:
    """When this node's certificate ends, if that is soon; "" if it is not, or if it has no good one."""
    try:
        ends = read_certificates(config, node, now).ends
    except TlsError:
        return ""
    if now < ends - WARN_BEFORE:
        return ""
    return f"{config.certificate} expires {ends:%Y-%m-%d %H:%M} UTC: renew it with `hamgr tls issue`"


def fingerprint(config: TlsConfig) -> object:
    """It changes when one of the files does."""
    found: list[tuple[int | None, ...]] = []
    for path in (config.ca, config.certificate, config.key):
        try:
            status = path.stat()
            found.append((status.st_dev, status.st_ino, status.st_size, status.st_mtime_ns))
        except OSError as error:
            found.append((error.errno,))
    return found


def names_of(certificate: x509.Certificate) -> frozenset[str]:
    """Whom it names: its DNS names, or its common name when it has none (as gRPC's peer identities)."""
    try:
        found = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
        return frozenset(found.value.get_values_for_type(x509.DNSName))
    except x509.ExtensionNotFound:
        return frozenset(str(name.value) for name in certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME))


def _read(path: Path) -> bytes:
    try:
        return read_pem(path)
    except TextError as error:
        raise TlsError(str(error)) from error
    except OSError as error:
        raise TlsError(f"{path}: found no readable file ({error.strerror}), allowed a PEM file") from error


def _certificates(path: Path, pem: bytes) -> list[x509.Certificate]:
    try:
        return x509.load_pem_x509_certificates(pem)
    except ValueError as error:
        raise TlsError(f"{path}: found no certificate ({error}), allowed PEM certificates") from error


def _public(key: object) -> bytes:
    found: bytes = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)  # type: ignore[attr-defined]
    return found


def _issued(certificate: x509.Certificate, authority: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(authority)
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True


class Credentials:
    """The newest usable certificates of a node, for one link, and what takes their place when they have ended.

    ring: the cluster's keys. peers: the link's other nodes. problem: why the present files can't be used, "" if they
    can.
    """

    def __init__(self, config: TlsConfig, node: str, link: str, ring: Keyring, peers: Collection[str]) -> None:
        self._config = config
        self._node = node
        self._link = link
        self._peers = peers
        self._fallback = FallbackCertificates(ring)
        self._ends: dict[str, datetime] = {}
        """Peer -> when the last certificate that it showed ends."""
        self._seen: object = None
        self._warned: datetime | None = None
        self.current: Certificates | None = None
        self.problem = ""

    @property
    def ended(self) -> bool:
        return self.current is not None and datetime.now(UTC) >= self.current.ends

    def shown(self, to: Collection[str] = ()) -> Shown:
        """To these peers; to all without any. There must be `current`."""
        assert self.current is not None
        authorities, own = self.current.ca, (self.current.chain, self.current.key)
        if any(self._takes_fallback(peer) for peer in to or self._peers):
            authorities = authorities.rstrip() + b"\n" + self._fallback.authorities()
        chain, key = self._fallback.own(self._node) if self.ended else own
        return Shown(authorities, key, chain)

    def speakers(self, names: Collection[str], certificate: bytes) -> frozenset[str]:
        """For whom a peer may speak that showed this certificate (PEM), which names these."""
        shown = x509.load_pem_x509_certificate(certificate)
        if roles_in(shown):
            return frozenset()
        if is_fallback(shown):
            names = [name for name in names if self._takes_fallback(name)]
            for name in names:
                self._ends.setdefault(name, datetime.now(UTC))
            return frozenset(names)
        self._ends.update(dict.fromkeys(names, shown.not_valid_after_utc))
        return frozenset(names)

    def _takes_fallback(self, peer: str) -> bool:
        """Only of one whose certificate has ended: who stole the cluster's key shall not speak for the others. One that
        showed none yet has one about as old as ours."""
        assert self.current is not None
        ends = self._ends.get(peer, self.current.ends - WARN_BEFORE)
        return datetime.now(UTC) >= ends - CLOCKS_DIFFER

    async def refresh(self) -> bool:
        """Look at the files again; True when there are new certificates. What can't be used changes nothing."""
        now = datetime.now(UTC)
        # A thread: the disk may hang, the heartbeats must not.
        seen = await asyncio.to_thread(fingerprint, self._config)
        # A file that is written just now may be broken for a moment: what can't be used is read again.
        if seen != self._seen or self.problem:
            self._seen = seen
            if await self._read(now):
                return True
        self._warn_of_end(now)
        return False

    async def _read(self, now: datetime) -> bool:
        try:
            nothing_better = self.current is None or self.ended
            found = await asyncio.to_thread(read_certificates, self._config, self._node, now, nothing_better)
        except TlsError as error:
            if str(error) != self.problem:
                self.problem = str(error)
                kept = (
                    "the old certificate stays in use"
                    if self.current is not None
                    else ("the link waits for usable files")
                )
                log.error("link %s: %s; %s", self._link, self.problem, kept)
            return False
        self.problem = ""
        if found == self.current:
            return False
        log.info("link %s: certificate valid until %s UTC", self._link, f"{found.ends:%Y-%m-%d %H:%M}")
        self.current = found
        return True

    def _warn_of_end(self, now: datetime) -> None:
        """Once a day, in time for somebody to renew it, and when it comes."""
        if self.current is None or now < self.current.ends - WARN_BEFORE:
            return
        end = self.current.ends
        if self._warned is None or now - self._warned >= timedelta(days=1) or self._warned < end <= now:
            self._warned = now
            if now < end:
                level, text = logging.WARNING, "expires %s UTC; renew it, and hamgrd loads the new file by itself"
            else:
                level, text = (
                    logging.ERROR,
                    "expired %s UTC: until you renew it, only the cluster's key protects the link",
                )
            told = text % f"{end:%Y-%m-%d %H:%M}"
            log.log(level, "link %s: the certificate %s %s", self._link, self._config.certificate, told)
