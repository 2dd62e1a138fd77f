"""`hamgr login` and `hamgr logout`: store a cluster under a name, or forget it."""

from __future__ import annotations

import argparse
import json
from dataclasses import replace

from hamgr.cli.invocation import DONE
from hamgr.client import LoginError, certificates, logins
from hamgr.client.introduction import introduce
from hamgr.machine.text import read_pem
from hamgr.machine.words import utc_minute


def login(args: argparse.Namespace) -> int:
    try:
        address = logins.with_port(args.address)
    except ValueError as error:
        raise LoginError(f"found {args.address!r}, allowed {error}") from None
    beside = args.certificate.parent
    ca, key = args.ca or beside / "ca.pem", args.key or beside / f"{args.certificate.stem}.key"
    person = logins.Login("", "", {}, ca, args.certificate, key)
    ends = certificates.check(person)
    found, told = introduce(person, address)
    found = replace(found, name=args.name or found.cluster)
    _refuse_another(found)
    file = logins.store(found)
    if args.json:
        facts = {"name": found.name, "cluster": found.cluster, "user": told.caller, "role": told.role}
        print(json.dumps({**facts, "nodes": found.nodes, "file": str(file)}))
        return DONE
    print(f"You are logged in to {found.cluster} as {told.caller}, role {told.role}, until {utc_minute(ends)}.")
    for node in told.nodes:
        print(f"  {node.name}  {', '.join(found.nodes.get(node.name, ['no address is known: add it to the file']))}")
    print(f"This is stored in {file}.\nNext: hamgr --cluster {found.name} status")
    return DONE


def _refuse_another(new: logins.Login) -> None:
    """Many clusters have the same name. A name that scripts use must not lead to another cluster without a word."""
    try:
        old = logins.load(new.name)
        same_authority = read_pem(old.ca) == read_pem(new.ca)
    except (LoginError, OSError):
        return  # there is none, or this login repairs it
    shared = any(set(addresses) <= set(old.nodes.get(node, ())) for node, addresses in new.nodes.items())
    if not (same_authority and shared and old.cluster == new.cluster):
        raise LoginError(
            f"the name {new.name} is taken by a cluster with another name, authority or addresses."
            f" Choose a name with --name, or first run: hamgr logout {new.name}"
        )


def logout(args: argparse.Namespace) -> int:
    logins.forget(args.name)
    print(f"{args.name} is forgotten, and the copy of your key is deleted. The certificate itself stays valid.")
    return DONE
