"""What an operator can learn of the clusters here, whether a hamgr-arbiter serves them now or not."""

from __future__ import annotations

import argparse
import difflib
import json
import sys
import time
from collections.abc import Collection
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any

from arbiter.config import ArbiterConfig
from arbiter.enrolment.registry import Refused, Roll
from arbiter.serving.control import NobodyServes, ask
from arbiter.stores import enrolments, votes
from hamgr.machine.words import first_few
from hamgr.state.explanation_text import shown, tell
from hamgr.state.explanations import kept

DONE = 0

MOST_NAMED = 8
"""Clusters that an error names: there may be thousands."""

ASKED_AT_ONCE = 1000
"""Clusters of which the one that serves is asked by one request: its answer is a line, and no line is endless."""


@dataclass(frozen=True, slots=True)
class Clusters:
    """recorded: those of which there is a vote, or was one."""

    with_key: Collection[str]
    recorded: Collection[str]
    roll: Roll

    @property
    def configured(self) -> list[str]:
        return sorted({*self.with_key, *self.roll.clusters})

    @property
    def all(self) -> list[str]:
        return sorted({*self.recorded, *self.configured})

    def unknown(self, cluster: str) -> str:
        """That there is none of this name, in a sentence, and which name may have been meant."""
        if close := difflib.get_close_matches(cluster, self.all, n=1):
            return f"there is no cluster {cluster!r} here; did you mean {close[0]}?"
        named = first_few(self.all, MOST_NAMED, "more (hamgr-arbiter list)") or "none"
        return f"there is no cluster {cluster!r} here; there are: {named}"


def clusters_of(config: ArbiterConfig) -> Clusters:
    """Raises StoreError, RegistryError."""
    with enrolments(config) as registry:
        roll = registry.load()
    with votes(config) as store:
        return Clusters(config.key_files, store.clusters(), roll)


def list_all(config: ArbiterConfig, args: argparse.Namespace) -> int:
    there = clusters_of(config)
    live = _live(config, there.all)
    for facts in _facts(config, there, there.all, live):
        print(json.dumps(facts) if args.json else _line(facts))
    if not there.all and not args.json:
        print(f"no clusters: {config.path} names none, and none is enrolled (hamgr-arbiter enroll CLUSTER)")
    return DONE


def show(config: ArbiterConfig, args: argparse.Namespace) -> int:
    there = clusters_of(config)
    if args.cluster not in there.all:
        raise Refused(there.unknown(args.cluster))
    live = _live(config, [args.cluster])
    (facts,) = _facts(config, there, [args.cluster], live)
    if args.json:
        print(json.dumps(facts))
        return DONE
    print(_line(facts))
    _tell_nodes(live, args.cluster, there.roll)
    if decided := kept(config.state_dir, args.cluster):
        print(f"    last decision: {shown(decided[-1]).splitlines()[0]} (hamgr-arbiter explain {args.cluster})")
    return DONE


def explain(config: ArbiterConfig, args: argparse.Namespace) -> int:
    found = kept(config.state_dir, args.cluster)
    if not found and args.cluster not in (there := clusters_of(config)).all:
        raise Refused(there.unknown(args.cluster))
    tell(found, args.cluster, args.json)
    return DONE


def _live(config: ArbiterConfig, clusters: list[str]) -> dict[str, Any]:
    """What the one that serves here says; nothing, and a word on stderr, if none does."""
    live: dict[str, Any] = {}
    try:
        for first in range(0, max(1, len(clusters)), ASKED_AT_ONCE):
            answer = ask(config.state_dir, {"do": "status", "clusters": clusters[first : first + ASKED_AT_ONCE]})
            live = {**answer, "clusters": {**live.get("clusters", {}), **answer.get("clusters", {})}}
    except NobodyServes:
        where = f"state_dir {config.state_dir}" if config.etcd is None else "this host"
        print(f"no hamgr-arbiter is running on {where}; these are its stored records", file=sys.stderr)
        return {}
    return live


def _facts(config: ArbiterConfig, there: Clusters, names: list[str], live: dict[str, Any]) -> list[dict[str, Any]]:
    joined: dict[str, list[str]] = {}
    for cluster, node in sorted(there.roll.newest(time.time())):
        joined.setdefault(cluster, []).append(node)
    with votes(config) as store:
        books = store.load_all(names)
    return [
        {
            "cluster": name,
            "votes": book.voter,
            "vote_epoch": book.vote_epoch,
            "voted_for": book.voted_for,
            "stored_epoch": book.state.stamp.epoch,
            "stored_view": book.state.stamp.view,
            "coordinator": book.state.coordinator,
            "access": "key file" if name in there.with_key else "enrolled" if name in there.roll.clusters else "none",
            "joined": joined.get(name, []),
            "serving": bool(live),
            "nodes": live.get("clusters", {}).get(name, []),
        }
        for name, book in books.items()
    ]


def _line(facts: dict[str, Any]) -> str:
    vote = f"epoch {facts['vote_epoch']} for {facts['voted_for']}" if facts["voted_for"] else "none yet"
    here = [str(node["node"]) for node in facts["nodes"] if node["connected"]]
    connected = f"; connected: {', '.join(here) or 'nobody'}" if facts["serving"] else ""
    access = "" if facts["access"] != "none" else "; neither enrolled nor in the configuration"
    state = "votes" if facts["votes"] else "has not learned the epoch"
    return f"{facts['cluster']}: {state}; last vote: {vote}{connected}{access}"


def _tell_nodes(live: dict[str, Any], cluster: str, roll: Roll) -> None:
    now = time.time()
    for certificate in sorted((c for c in roll.certificates.values() if c.cluster == cluster), key=lambda c: c.issued):
        state = certificate.objection(now) or f"valid until {datetime.fromtimestamp(certificate.ends, UTC):%Y-%m-%d}"
        print(f"    certificate {certificate.serial[:16]} of {certificate.node}: {state}")
    for node in live.get("clusters", {}).get(cluster, []):
        link = "connected" if node["connected"] else "not connected"
        alive = ", ".join(node["alive"])
        print(f"    {node['node']}: {link}, heard {node['heard_ago']:.1f} s ago, epoch {node['epoch']}, hears {alive}")
    for reason, count in sorted(live.get("refused", {}).items()):
        print(f"    refused {count} time(s), any cluster: {reason}")
