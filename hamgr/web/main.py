"""The command `hamgr-web`. Its help and `hamgr-web password` work without aiohttp."""

from __future__ import annotations

import argparse
import asyncio
import getpass
import importlib.util
import logging
import os
import ssl
import sys
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

from hamgr import __version__
from hamgr.client import AsyncClient, LoginError, known_clusters, logins
from hamgr.machine import arguments
from hamgr.machine.entry_point import FAILED, USAGE, run_command
from hamgr.machine.text import read_input, read_pem
from hamgr.web import passwords
from hamgr.web.listening import PORT, ListenError, is_loopback, split_address

SHORTEST_PASSWORD = 8


class UsageError(Exception):
    """The options can't work; the text says what to do."""


def main(argv: Sequence[str] | None = None) -> int:
    return run_command("hamgr-web", partial(_run, sys.argv[1:] if argv is None else argv))


def _parser() -> arguments.Parser:
    parser = arguments.Parser(
        prog="hamgr-web",
        description="Serve a read-only status page, and metrics for Prometheus."
        " Without options, it shows the cluster of this node, to this machine only.",
        epilog="Any address but localhost needs --certificate, --key and --users.",
    )
    parser.add_argument("--version", action="version", version=f"hamgr-web {__version__}")
    source = parser.add_mutually_exclusive_group()
    source.add_argument("--socket", type=Path, metavar="PATH", help="the admin socket of hamgrd on this machine")
    source.add_argument("--cluster", action="append", metavar="NAME", help="a cluster from `hamgr login`; may repeat")
    source.add_argument("--all", action="store_true", help="all clusters from `hamgr login`")
    parser.add_argument(
        "--listen", type=_address, default=f"127.0.0.1:{PORT}", metavar="ADDRESS", help=f"default: 127.0.0.1:{PORT}"
    )
    parser.add_argument("--certificate", type=Path, metavar="FILE", help="serve HTTPS with this certificate (PEM)")
    parser.add_argument("--key", type=Path, metavar="FILE", help="the private key of the certificate")
    parser.add_argument("--users", type=Path, metavar="FILE", help="require a login from this file of users")
    password = parser.add_subparsers(dest="command", metavar="[COMMAND]").add_parser(
        "password",
        help="add a user, or change a password",
        description="Add a user, or change a password. It asks for the password, or reads it from standard input.",
    )
    password.add_argument("name", metavar="NAME", help="the user")
    password.add_argument("--users", type=Path, metavar="FILE", default=argparse.SUPPRESS, help="the file of users")
    password.add_argument("--delete", action="store_true", help="delete the user")
    return parser


def _address(text: str) -> tuple[str, int]:
    if (address := split_address(text)) is None:
        raise argparse.ArgumentTypeError(f"found {text!r}, allowed an address such as 0.0.0.0:{PORT} or [::1]:{PORT}")
    return address


def _run(words: Sequence[str]) -> int:
    parser = _parser()
    if fault := arguments.fault(words):
        parser.error(fault)
    args = parser.parse_args(words)
    try:
        (_change_user if args.command else _serve)(args)
    except (UsageError, LoginError, passwords.UsersError, ListenError) as error:
        print(f"hamgr-web: {error}", file=sys.stderr)
        return FAILED if isinstance(error, ListenError) else USAGE  # systemd tries again after FAILED
    return 0


def _serve(args: argparse.Namespace) -> None:
    host, port = args.listen
    missing = [f"--{name}" for name in ("certificate", "key", "users") if getattr(args, name) is None]
    if missing and not is_loopback(host):
        raise UsageError(f"other machines can reach {host}, so it needs TLS and a login. Add {', '.join(missing)}")
    if importlib.util.find_spec("aiohttp") is None:
        raise UsageError(
            f"the library aiohttp is missing. Install hamgr with the extra [web], or run: {sys.executable}"
            " -m pip install aiohttp"
        )
    # aiohttp loads the system's authorities at import, for its HTTP client. We use none, and they take 2 MB.
    os.environ["SSL_CERT_FILE"] = os.devnull
    from hamgr.web.access import Logins, ThisMachine
    from hamgr.web.feed import Feed
    from hamgr.web.server import serve

    tls = _tls(args.certificate, args.key)
    access = Logins(args.users) if args.users else ThisMachine()
    feed = Feed(_clusters(args))
    logging.basicConfig(level=logging.INFO, format="hamgr-web: %(message)s")
    asyncio.run(serve(feed, access, host, port, tls))


def _clusters(args: argparse.Namespace) -> dict[str, Callable[[], AsyncClient]]:
    if not args.all and not args.cluster:
        return {"": partial(AsyncClient, socket=args.socket)}
    names = known_clusters() if args.all else [logins.load(name).name for name in args.cluster]
    if not names:
        raise UsageError(f"{logins.directory()} has no cluster. To add one, run: hamgr login")
    return {name: partial(AsyncClient, name) for name in names}


def _tls(certificate: Path | None, key: Path | None) -> ssl.SSLContext | None:
    if certificate is None and key is None:
        return None
    if certificate is None or key is None:
        raise UsageError("TLS needs both --certificate and --key")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    # ssl reads only files, and not every form that `read_pem` accepts.
    with open(os.memfd_create("tls"), "wb", buffering=0) as both:
        both.write(read_pem(certificate) + b"\n" + read_pem(key))
        try:
            context.load_cert_chain(f"/proc/self/fd/{both.fileno()}", password="")
        except ssl.SSLError:
            raise UsageError(f"{certificate} must be a certificate, and {key} its key without a passphrase") from None
    return context


def _change_user(args: argparse.Namespace) -> None:
    if args.users is None:
        raise UsageError("name the file of users, as in: hamgr-web password NAME --users /etc/hamgr-web/users")
    if not passwords.NAME.fullmatch(args.name):
        raise UsageError("a user's name may have up to 64 ASCII letters, digits and the signs _ . @ -")
    hashed = None if args.delete else passwords.Hashed.of(_new_password(args.name))
    users = passwords.read_users(args.users) if args.users.exists() else {}
    if hashed is not None:
        users[args.name] = hashed
    elif users.pop(args.name, None) is None:
        raise UsageError(f"{args.users} has no user {args.name}")
    passwords.write_users(args.users, users)
    print(f"{'deleted the user' if args.delete else 'set the password of'} {args.name} in {args.users}")


def _new_password(name: str) -> bytes:
    if not sys.stdin.isatty():
        password = read_input().partition("\n")[0].removesuffix("\r")
    elif (password := getpass.getpass(f"New password for {name}: ")) != getpass.getpass("Again: "):
        raise UsageError("the two passwords differ, so nothing was changed")
    if len(password) < SHORTEST_PASSWORD:
        raise UsageError(f"a password needs at least {SHORTEST_PASSWORD} characters")
    return password.encode()
