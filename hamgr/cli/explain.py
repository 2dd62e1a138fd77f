"""`hamgr explain GROUP`: why a group runs where it does, asked of the coordinator from any node."""

from __future__ import annotations

import argparse
import json
import sys

from hamgr.cli.invocation import DONE, FAILED, client_for
from hamgr.client.words import explained


def explain(args: argparse.Namespace) -> int:
    with client_for(args) as client:
        reply = client.explain(args.group)
    group = reply.group
    if args.json:
        facts = {"group": group.name, "target": group.target, "why": group.why, "waits": group.waits}
        print(json.dumps({**facts, "arbiter": reply.arbiter, "by": reply.by, "problem": reply.problem}))
    else:
        print("\n".join(explained(group, reply.by, reply.epoch, reply.arbiter)))
    if reply.problem:
        print(f"hamgr explain: this is only the view of {reply.by}: {reply.problem}", file=sys.stderr)
    return FAILED if reply.problem else DONE
