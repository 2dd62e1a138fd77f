"""What keeps this machine from serving `[admin]`. The port, `hamgr check` and a push all ask here.

Each finding is only a warning: the node does its work in the cluster without the port.
"""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime

import grpc
from cryptography import x509
from cryptography.x509.oid import ExtendedKeyUsageOID

from hamgr.config.addresses import with_port
from hamgr.config.model import Config, TlsConfig
from hamgr.links.tls import WARN_BEFORE, Certificates, TlsError, read_certificates
from hamgr.v1 import admin_pb2 as pb
from hamgr.v1.admin_pb2_grpc import AdminStub

PATIENCE = 3.0
"""Seconds for an answer of hamgrd."""


def faults(config: Config, node: str) -> Iterator[tuple[str, str]]:
    """Keys of the configuration, each with a sentence."""
    assert config.admin is not None
    if node not in config.admin.listen:
        return
    files, (address, port) = config.admin.tls, config.admin.listen[node]
    try:
        if text := expiry(files, server_certificates(files, node)):
            yield "admin.certificate", text
    except TlsError as error:
        yield "admin", f"{error}. The admin port can't open with these files"
    if (why := cant_listen(address, port)) and (cant_listen(address, 0) or not _hamgrd_listens(config, node, port)):
        yield "admin.listen", why


def closed(node: str) -> str:
    """How the warning in the status begins."""
    return f"the admin port of {node} is closed: "


def server_certificates(files: TlsConfig, node: str, in_use: Certificates | None = None) -> Certificates:
    """Raises TlsError. An expired certificate is better than none: it tells a client what is wrong."""
    now = datetime.now(UTC)
    found = read_certificates(files, node, now, ended=in_use is None or in_use.ends <= now)
    with suppress(OSError):
        if (mode := files.key.stat().st_mode & 0o777) & 0o077:
            raise TlsError(f"{files.key}: found mode {mode:04o}, allowed 0600")
    with suppress(x509.ExtensionNotFound):
        purposes = x509.load_pem_x509_certificate(found.chain).extensions.get_extension_for_class(x509.ExtendedKeyUsage)
        if ExtendedKeyUsageOID.SERVER_AUTH not in purposes.value:
            raise TlsError(f"{files.certificate}: found a certificate without serverAuth, allowed one for a server")
    return found


def expiry(files: TlsConfig, found: Certificates) -> str:
    """The warning of a certificate that expires soon, or has expired; else empty."""
    now, when = datetime.now(UTC), f"{found.ends:%Y-%m-%d %H:%M} UTC"
    if now >= found.ends:
        return f"{files.certificate} expired {when}, so no client can connect: renew it"
    return f"{files.certificate} expires {when}: renew it" if now >= found.ends - WARN_BEFORE else ""


def cant_listen(address: str, port: int) -> str:
    """Why not; "" if the port is free. gRPC does not tell the cause."""
    try:
        family, _, _, _, place = socket.getaddrinfo(address, port, flags=socket.AI_NUMERICHOST)[0]
        with socket.socket(family) as probe:
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(place)
    except OSError as error:
        return f"can't listen on {with_port(address, port)} ({error.strerror})"
    return ""


def _hamgrd_listens(config: Config, node: str, port: int) -> bool:
    try:
        with grpc.insecure_channel(f"unix:{config.admin_socket}") as channel:
            nodes = AdminStub(channel).Describe(pb.DescribeRequest(), timeout=PATIENCE).nodes
            warnings = AdminStub(channel).GetStatus(pb.StatusRequest(), timeout=PATIENCE).warnings
    except grpc.RpcError:
        return False
    wanted = any(place.endswith(f":{port}") for one in nodes if one.name == node for place in one.endpoints)
    return wanted and not any(warning.startswith(closed(node)) for warning in warnings)
