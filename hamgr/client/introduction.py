"""Learns a cluster from one address: which node answers there, and where the other nodes are."""

from __future__ import annotations

import socket
import ssl
from dataclasses import replace
from typing import Any

from hamgr.client import certificates
from hamgr.client.blocking import Client
from hamgr.client.errors import CertificateError, ClientError, NotAnswering
from hamgr.client.logins import Login
from hamgr.client.routes import CONNECT_TIMEOUT, endpoints_in
from hamgr.config.addresses import check_node_name
from hamgr.v1 import admin_pb2 as pb


def introduce(person: Login, address: str) -> tuple[Login, pb.Description]:
    """person: only its files count. Returns it with the cluster's name and nodes. Raises ClientError."""
    problem: ClientError = CertificateError(f"the certificate of {address} has no node name as a DNS name")
    for node in _names_at(person, address):
        try:
            with Client(replace(person, cluster="", nodes={node: (address,)}), node=node) as client:
                found = client.describe()
        except ClientError as error:
            problem = error
            continue
        nodes = endpoints_in(found)
        nodes[node] = tuple(dict.fromkeys([address, *nodes.get(node, ())]))
        return replace(person, cluster=found.cluster, nodes=nodes), found
    raise problem


def _names_at(person: Login, address: str) -> list[str]:
    """gRPC wants to know a server's name beforehand. So we read it first, from a certificate that we have verified."""
    context = certificates.context(person)
    context.set_alpn_protocols(["h2"])
    host, _, port = address.rpartition(":")
    try:
        plain = socket.create_connection((host.strip("[]"), int(port)), CONNECT_TIMEOUT)
        with plain, context.wrap_socket(plain) as secured:
            shown: Any = secured.getpeercert()
    except ssl.SSLCertVerificationError as error:
        if "expired" in error.verify_message or "not yet" in error.verify_message:
            raise CertificateError(f"the node at {address} can't be trusted: {error.verify_message}") from None
        raise CertificateError(f"{address} has a certificate from another authority than {person.ca}") from None
    except ssl.SSLError as error:
        raise NotAnswering(f"{address} is not the admin port of a hamgrd (TLS: {error.reason})") from None
    except OSError as error:
        why = error.strerror or "no answer in time"
        raise NotAnswering(f"can't reach {address}: {why}. Does hamgrd run there, with [admin] listen?") from None
    return [name for kind, name in shown.get("subjectAltName", ()) if kind == "DNS" and not check_node_name(name)]
