"""`hamgr tls`: a small certificate authority for the gRPC links of one cluster, in a directory."""

from __future__ import annotations

import argparse
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.x509.oid import ExtendedKeyUsageOID

from hamgr.cli.invocation import DONE, FAILED, USAGE
from hamgr.config.addresses import check_node_name
from hamgr.links.issuing import (
    Secret,
    certificate_for,
    named,
    new_authority,
    new_secret,
    private_pem,
    public_pem,
    usage,
)
from hamgr.machine.files import create_file, replace_file
from hamgr.machine.text import read_pem


def tls(args: argparse.Namespace) -> int:
    directory, node = Path(args.directory), args.node
    if (args.verb == "issue") != bool(node):
        print("hamgr tls: found other arguments, allowed `ca DIRECTORY` or `issue DIRECTORY NODE`", file=sys.stderr)
        return USAGE
    if node and (allowed := check_node_name(node)):
        print(f"hamgr tls issue: found node {node!r}, allowed {allowed}", file=sys.stderr)
        return USAGE
    try:
        return _issue(directory, node, args.days) if node else _authority(directory)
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


def _issue(directory: Path, node: str, days: int) -> int:
    authority = x509.load_pem_x509_certificate(read_pem(directory / "ca.pem"))
    signer = serialization.load_pem_private_key(read_pem(directory / "ca.key"), None)
    if not isinstance(signer, Secret):
        raise ValueError(f"{directory}/ca.key: found another kind of key, allowed the one of `hamgr tls ca`")
    secret = new_secret()
    certificate = (
        certificate_for(named(node), authority.subject, secret.public_key(), timedelta(days=days))
        .add_extension(x509.BasicConstraints(False, None), critical=True)
        .add_extension(usage(signs=False), critical=True)
        # Each node answers and dials.
        .add_extension(
            x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]), critical=False
        )
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(node)]), critical=False)
        .sign(signer, hashes.SHA256())
    )
    files = directory / f"{node}.pem", directory / f"{node}.key"
    replace_file(files[0], public_pem(certificate), 0o644)
    replace_file(files[1], private_pem(secret), 0o600)
    print(f"{files[0]}, {files[1]}: valid for {days} days; copy them and ca.pem to {node}, to the paths in [tls]")
    return DONE
