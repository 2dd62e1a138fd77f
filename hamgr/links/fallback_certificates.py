"""Certificates that the nodes make for themselves when theirs have ended.

An end that nobody saw coming must not cost a healthy node its power: its old streams would go on, and the first short
break of the network would be the last. What is derived from the cluster's keys takes the place of the authority that
signs no more; a link is then as safe as one without certificates.
"""

from __future__ import annotations

import hmac
from datetime import UTC, datetime

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from hamgr.links.envelope import Keyring
from hamgr.links.issuing import Secret, named, new_secret, private_pem, public_pem

_ORGANIZATION = "hamgr stopgap"
_LABEL = b"hamgr stopgap authority"
"""Both are a part of the wire format: all nodes must derive the same authority."""
_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551
"""Of the curve P-256 (FIPS 186-4, D.1.2.3): a secret is a number from 1 to it."""

_ALWAYS = datetime(1970, 1, 1, tzinfo=UTC), datetime(2199, 1, 1, tzinfo=UTC)
"""What stands in for a date that went by has none itself, and clocks may be wrong."""


class FallbackCertificates:
    """One authority for each key of the cluster: the same on all nodes, without a word between them."""

    def __init__(self, ring: Keyring) -> None:
        self._ring = ring
        self._made: dict[bytes, bytes] = {}
        self._own: tuple[bytes, bytes, bytes] = (b"", b"", b"")

    def authorities(self) -> bytes:
        """PEM."""
        made = {}
        for number, key in self._ring.keys.items():
            made[key.secret] = self._made.get(key.secret) or _authority(number, key.secret)
        self._made = made
        return b"".join(made.values())

    def own(self, node: str) -> tuple[bytes, bytes]:
        """This node's certificate, and its key; PEM. The same until another key of the cluster seals."""
        number = self._ring.active
        secret = self._ring.keys[number].secret
        if self._own[0] != secret:
            key = new_secret()
            builder = _builder(named(node), number, key).add_extension(x509.BasicConstraints(False, None), True)
            builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(node)]), False)
            self._own = secret, public_pem(builder.sign(_derived(secret), hashes.SHA256())), private_pem(key)
        return self._own[1:]


def is_fallback(certificate: x509.Certificate) -> bool:
    """For one that an authority in use has signed: nobody else signs for this issuer."""
    organizations = certificate.issuer.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)
    return [one.value for one in organizations] == [_ORGANIZATION]


def _derived(secret: bytes) -> Secret:
    wide = hmac.digest(secret, _LABEL, "sha512")  # twice as wide as the order, so that no number is likelier
    return ec.derive_private_key(int.from_bytes(wide) % (_ORDER - 1) + 1, ec.SECP256R1())


def _authority(number: int, secret: bytes) -> bytes:
    key = _derived(secret)
    builder = _builder(_issuer(number), number, key).add_extension(x509.BasicConstraints(True, 0), True)
    return public_pem(builder.sign(key, hashes.SHA256()))


def _issuer(number: int) -> x509.Name:
    return named(f"key {number}", _ORGANIZATION)


def _builder(subject: x509.Name, number: int, key: Secret) -> x509.CertificateBuilder:
    builder = x509.CertificateBuilder().subject_name(subject).issuer_name(_issuer(number)).public_key(key.public_key())
    builder = builder.not_valid_before(_ALWAYS[0]).not_valid_after(_ALWAYS[1])
    return builder.serial_number(x509.random_serial_number())
