"""`hamgr tls`: a small certificate authority for the nodes and the people of one cluster, in a directory."""

from __future__ import annotations

import argparse
import re
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.x509.oid import ExtendedKeyUsageOID

from hamgr.cli.invocation import DONE, FAILED, USAGE
from hamgr.config.addresses import check_node_name
from hamgr.links.issuing import (
    ROLE_URI,
    Secret,
    certificate_for,
    named,
    new_authority,
    new_secret,
    private_pem,
    public_pem,
    roles_in,
    usage,
)
from hamgr.machine.files import create_file, replace_file
from hamgr.machine.text import read_pem

_PERSON = re.compile(r"\w[\w.@-]{0,62}", re.ASCII)


def tls(args: argparse.Namespace) -> int:
    directory, name = Path(args.directory), args.node
    if (args.verb == "issue") != bool(name) or (args.role and not name):
        print("hamgr tls: found other arguments, allowed `ca DIRECTORY` or `issue DIRECTORY NAME`", file=sys.stderr)
        return USAGE
    if name and (allowed := _check_name(name, args.role)):
        print(f"hamgr tls issue: found {'name' if args.role else 'node'} {name!r}, allowed {allowed}", file=sys.stderr)
        return USAGE
    try:
        return _issue(directory, name, args.role, args.days) if name else _authority(directory)
    except (OSError, ValueError) as error:
        print(f"hamgr tls {args.verb}: {error}", file=sys.stderr)
        return FAILED


def _authority(directory: Path) -> int:
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    certificate, secret = new_authority(f"hamgr {datetime.now(UTC):%Y-%m-%d}")
    # A second authority in the same place would cut off all that the first one vouched for.
    create_file(directory / "ca.key", private_pem(secret), 0o600)
    create_file(directory / "ca.pem", public_pem(certificate), 0o644)
    print(f"{directory}/ca.pem: a new authority; keep {directory}/ca.key off the nodes")
    return DONE


def _check_name(name: str, role: str | None) -> str:
    if name.lower() == "ca":
        return "another name, because ca.pem and ca.key are the authority's files"
    if not role:
        return check_node_name(name)
    return "" if _PERSON.fullmatch(name) else 'letters, digits, "-", "_", "." and "@", up to 63 characters'


def _issue(directory: Path, name: str, role: str | None, days: int) -> int:
    """role: None for a node."""
    files = directory / f"{name}.pem", directory / f"{name}.key"
    old = _existing(files[0])
    if old and bool(roles_in(old)) != bool(role):
        whose, cure = ("node", "without") if role else ("person", "with")
        raise ValueError(f"{files[0]} is a {whose}'s certificate. Renew it {cure} --role, or choose another name")
    secret = new_secret()
    certificate = _signed(directory, name, role, secret, days)
    replace_file(files[0], public_pem(certificate), 0o644)
    replace_file(files[1], private_pem(secret), 0o600)
    made = f"{files[0]}, {files[1]}: valid for {days} days"
    if not role:
        print(f"{made}; copy them and ca.pem to {name}, to the paths in [tls] or [admin]")
        return DONE
    print(f"{made}, role {role}, serial={certificate.serial_number:X}; give them and ca.pem to {name}")
    if old and old.not_valid_after_utc > datetime.now(UTC):
        print(f'The old certificate is still valid. To end it, add "serial={old.serial_number:X}" to admin.revoked.')
    return DONE


def _existing(path: Path) -> x509.Certificate | None:
    try:
        return x509.load_pem_x509_certificate(read_pem(path))
    except (OSError, ValueError):
        return None


def _signed(directory: Path, name: str, role: str | None, secret: Secret, days: int) -> x509.Certificate:
    authority = x509.load_pem_x509_certificate(read_pem(directory / "ca.pem"))
    signer = serialization.load_pem_private_key(read_pem(directory / "ca.key"), None)
    if not isinstance(signer, Secret):
        raise ValueError(f"{directory}/ca.key: found another kind of key, allowed the one of `hamgr tls ca`")
    # A node answers and dials. A person only dials and has no DNS name, so no version of hamgr takes one for a node.
    purposes = [*([] if role else [ExtendedKeyUsageOID.SERVER_AUTH]), ExtendedKeyUsageOID.CLIENT_AUTH]
    other_name = x509.UniformResourceIdentifier(ROLE_URI + role) if role else x509.DNSName(name)
    return (
        certificate_for(named(name), authority.subject, secret.public_key(), timedelta(days=days))
        .add_extension(x509.BasicConstraints(False, None), critical=True)
        .add_extension(usage(signs=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage(purposes), critical=False)
        .add_extension(x509.SubjectAlternativeName([other_name]), critical=False)
        .sign(signer, hashes.SHA256())
    )
