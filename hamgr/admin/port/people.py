"""Finds a person's name and role, from a certificate that the handshake has verified."""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from cryptography import x509
from cryptography.x509.oid import NameOID

from hamgr.admin.failures import CallFailed, Reason
from hamgr.config.model import AdminConfig, Role
from hamgr.links.issuing import roles_in
from hamgr.links.tls import names_of
from hamgr.machine.words import utc_minute

LONGEST_NAME = 64
"""Characters of a common name (RFC 5280, ub-common-name)."""


class Person(NamedTuple):
    """expires: seconds since 1970."""

    name: str
    role: Role
    expires: float

    def expired(self) -> CallFailed:
        return CallFailed(Reason.EXPIRED, f"the certificate of {self.name} expired at {utc_minute(self.expires)}")


def person_of(pem: bytes, admin: AdminConfig, nodes: Collection[str], now: float) -> Person:
    """Raises CallFailed."""
    try:
        certificate = x509.load_pem_x509_certificate(pem)
        name, hosts, written = _name(certificate), names_of(certificate), roles_in(certificate)
    except (ValueError, x509.DuplicateExtension, x509.UnsupportedGeneralNameType) as error:
        raise CallFailed(Reason.NO_ROLE, f"hamgr can't use this certificate: {error}") from None
    if name.lower() in admin.revoked_names or certificate.serial_number in admin.revoked_serials:
        raise CallFailed(Reason.REVOKED, f"the certificate of {name} is revoked")
    if {host.lower() for host in hosts} & {node.lower() for node in nodes}:
        raise CallFailed(Reason.NO_ROLE, f"the certificate of {name} is a node's, and a node has no role")
    role = admin.roles.get(name.lower()) or next((least for least in Role if least in written), None)
    if role is None:
        raise CallFailed(Reason.NO_ROLE, f"{name} has no role, neither in the certificate nor in [admin]")
    person = Person(name, role, certificate.not_valid_after_utc.timestamp())
    if now >= person.expires:
        raise person.expired()
    return person


def _name(certificate: x509.Certificate) -> str:
    """The last common name: a directory puts its folders first, as in CN=Users, CN=alice."""
    names = certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)
    name = str(names[-1].value).strip() if names else ""
    if not 0 < len(name) <= LONGEST_NAME or not name.isprintable():
        raise ValueError(f"it needs a common name of 1 to {LONGEST_NAME} printable characters")
    return name
