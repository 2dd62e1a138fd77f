"""`hamgr key`, as far as it needs no key file: the keys that a daemon has loaded. `hamgr.cli.keys` has the rest."""

from __future__ import annotations

import argparse
import json
import sys
from typing import Any

from hamgr.cli.invocation import DONE, FAILED, WrongUsage, client_for
from hamgr.client import Client, Refused
from hamgr.v1 import admin_pb2 as pb

_PEERS = {"known_to": "known to", "unknown_to": "NOT known to", "sealed_by": "sealed by"}


def key(args: argparse.Namespace) -> int:
    """With --cluster."""
    if args.words:
        raise WrongUsage("with --cluster, the node uses its own key file: name no file")
    with client_for(args) as cluster:
        if args.verb == "reload":
            return reload(args, cluster)
        node = cluster.describe().node
        report = cluster.pinned(node).keys()
    rows = [row(one.number, one.method, one.active, True, one) for one in report.keys]
    return show(args, report.file, f"as loaded on {node}", rows)


def reload(args: argparse.Namespace, daemon: Client) -> int:
    try:
        text = daemon.request("ReloadKeys", pb.ReloadKeysRequest(force=args.force))
    except Refused as error:
        print(f"hamgr key {args.verb}: hamgrd refused: {error}", file=sys.stderr)
        return FAILED
    print(f"hamgrd reloaded the file: {text}")
    return DONE


def row(number: int, method: str, active: bool, loaded: bool | None, status: pb.KeyStatus) -> dict[str, Any]:
    """loaded: None without a daemon."""
    peers = {name: list(getattr(status, name)) for name in _PEERS}
    return {"number": number, "method": method, "active": active, "loaded": loaded, **peers}


def show(args: argparse.Namespace, file: str, summary: str, rows: list[dict[str, Any]]) -> int:
    if args.json:
        print(json.dumps({"file": file, "daemon": any(one["loaded"] is not None for one in rows), "keys": rows}))
        return DONE
    print(f"{file}: {summary}")
    for one in rows:
        facts = ["seals" if one["active"] else "opens"]
        if one["loaded"] is False:
            facts.append("hamgrd has not read it yet: hamgr key reload")
        facts += [f"{text} {', '.join(one[name])}" for name, text in _PEERS.items() if one[name]]
        print(f"  {one['number']:>3}  {one['method']:<18} {'; '.join(facts)}")
    return DONE
