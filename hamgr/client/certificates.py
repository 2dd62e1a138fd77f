"""Reads a person's certificate files, and says what is wrong with them.

A node that rejects a certificate only closes the connection. So we repeat its check here, with a TLS handshake in
memory. That needs only the standard library.
"""

from __future__ import annotations

import contextlib
import ssl
import time
from pathlib import Path

import grpc

from hamgr.client.errors import CertificateError
from hamgr.client.logins import Login
from hamgr.machine.text import read_pem
from hamgr.machine.words import clock_here, utc_minute

_NO_CHECK_TIME = 0x200000
"""OpenSSL's X509_V_FLAG_NO_CHECK_TIME. Python shows the dates only of a certificate that it has accepted."""

_RENEW = "Get a new one (hamgr tls issue), and run `hamgr login` again"


def credentials(login: Login) -> grpc.ChannelCredentials:
    """Raises CertificateError."""
    certificate, key = _own(login)
    return grpc.ssl_channel_credentials(_authority(login), key, certificate)


def _own(login: Login) -> tuple[bytes, bytes]:
    return _read(login.certificate, "your certificate", "CERTIFICATE"), _read(login.key, "your key", "PRIVATE KEY")


def _authority(login: Login) -> bytes:
    return _read(login.ca, "the authority's certificate", "CERTIFICATE")


def _read(file: Path, what: str, label: str) -> bytes:
    try:
        content = read_pem(file)
    except FileNotFoundError:
        raise CertificateError(f"{what} is missing: {file} does not exist") from None
    except OSError as error:
        raise CertificateError(f"can't read {what}: {file}: {error.strerror}") from None
    if f"{label}-----".encode() not in content:
        raise CertificateError(f"{file} is not {what}: it has no line with BEGIN {label}")
    if b"ENCRYPTED" in content:
        raise CertificateError(f"{file} has a passphrase. Write a copy without one: openssl pkey -in {file} -out FILE")
    return content


def context(login: Login, side: int = ssl.PROTOCOL_TLS_CLIENT) -> ssl.SSLContext:
    """Shows the person's certificate, and accepts any name that the authority has signed. Raises CertificateError."""
    made = ssl.SSLContext(side)
    made.check_hostname, made.verify_mode = False, ssl.CERT_REQUIRED
    try:
        _load_own(made, login)
    except ssl.SSLError:
        raise CertificateError(f"{login.key} is not the key of {login.certificate}, or one is damaged") from None
    try:
        made.load_verify_locations(cadata=_authority(login).decode())
    except ssl.SSLError:
        raise CertificateError(f"the authority's certificate {login.ca} is damaged") from None
    return made


def _load_own(into: ssl.SSLContext, login: Login) -> None:
    cleaned = b"\n".join(_own(login))
    try:
        into.load_cert_chain(login.certificate, login.key)
    except ssl.SSLError:
        import tempfile

        # An editor may have saved them in a form that only `read_pem` accepts, and ssl reads only files.
        with tempfile.NamedTemporaryFile(buffering=0) as both:
            both.write(cleaned)
            into.load_cert_chain(both.name)


def check(login: Login) -> float:
    """When the person's certificate ends, in seconds since 1970. Raises CertificateError if a node would reject it."""
    yours, now = f"your certificate {login.certificate}", time.time()
    try:
        begins, ends = _dates(login)
    except ssl.SSLCertVerificationError as error:
        if "purpose" in error.verify_message:
            raise CertificateError(f"{yours} is not meant for a client. {_RENEW}") from None
        raise CertificateError(f"{yours} is from another authority than {login.ca}. {_RENEW}") from None
    except ssl.SSLError as error:
        raise CertificateError(f"{yours} can't be used ({error.reason}). {_RENEW}") from None
    if now > ends:
        raise CertificateError(f"{yours} expired on {utc_minute(ends)} ({clock_here(now)}). {_RENEW}")
    if now < begins:
        raise CertificateError(f"{yours} is not valid before {utc_minute(begins)} ({clock_here(now)})")
    return ends


def _dates(login: Login) -> tuple[float, float]:
    person, node = context(login), context(login, ssl.PROTOCOL_TLS_SERVER)
    person.verify_mode = ssl.CERT_NONE
    node.verify_flags |= _NO_CHECK_TIME
    there, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    client, server = person.wrap_bio(back, there), node.wrap_bio(there, back, server_side=True)
    for side in (client, server) * 3:  # no handshake has more round trips
        with contextlib.suppress(ssl.SSLWantReadError):
            side.do_handshake()
    seen = server.getpeercert() or {}
    return ssl.cert_time_to_seconds(str(seen["notBefore"])), ssl.cert_time_to_seconds(str(seen["notAfter"]))
