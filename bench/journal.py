"""What a full journal costs: how many events fit, how long `hamgr why` takes, and how late hamgrd's heartbeats leave.

    python bench/journal.py [--json]

Runs in the lab (see docs/lab.md). Node a starts with a full journal of the default size: one real takeover, repeated
over 50 days. Node b has none, and fetches it while a answers the commands.
"""

from __future__ import annotations

import argparse
import json
import signal
import sys
import time

from hamgr.admin.journal.rows import row_of
from hamgr.admin.journal.store import BATCH, DAY, Store, from_disk
from hamgr.config.model import EventsConfig
from hamgr.lab.lab import Lab
from hamgr.lab.plan import Options
from hamgr.v1 import admin_pb2 as pb

EVENTS, DAYS = 240_000, 50
"""More than fit."""


def count(lab: Lab, node: str) -> int:
    found = from_disk(lab.layout.disk(node) / "state", pb.EventsRequest(last=1))
    return len(found.events) + found.earlier


def fill(lab: Lab) -> None:
    state = lab.layout.disk("a") / "state"
    real, rows = list(from_disk(state, pb.EventsRequest()).events), []
    copies = EVENTS // len(real)
    for copy in range(copies):
        for number, event in enumerate(real, copy * len(real) + 1):
            old = pb.Event.FromString(event.SerializeToString())
            old.number, old.time = number, event.time - DAYS * DAY * (1 - copy / copies)
            rows.append(row_of(old, 1, old.time))
    store = Store(state, EventsConfig())
    for at in range(0, len(rows), BATCH):
        store.keep(rows[at : at + BATCH])


def hamgr(lab: Lab, *words: str) -> str:
    return lab.node("a").exec(["hamgr", "--config", str(lab.layout.config), *words], timeout=120).stdout


def seconds(lab: Lab, *words: str) -> float:
    began = time.monotonic()
    hamgr(lab, *words)
    return time.monotonic() - began


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    with Lab(Options()) as lab:
        a = lab.node("a")
        lab.wait_for_owner("a", 60)
        a.power_off()
        lab.wait_for_owner("b", 60)
        a.power_on()
        lab.wait(lambda: "fenced" in hamgr(lab, "why") if lab.status("a") else False, 60, "the story")
        a.kill_daemon(signal.SIGTERM)
        lab.wait(lambda: not lab.layout.daemon_pid("a").exists(), 60, "hamgrd on a to end")
        fill(lab)
        a.start_daemon()
        lab.wait_for_owner("a", 60)
        began, had = time.monotonic(), count(lab, "b")
        found = {
            "events": count(lab, "a"),
            "status_s": seconds(lab, "status"),
            "why_s": seconds(lab, "why", "web"),
            "why_a_month_ago_s": seconds(lab, "why", "30d"),
            "events_of_a_day_s": seconds(lab, "events", "--since", "1d"),
            "fetched_per_s": (count(lab, "b") - had) / (time.monotonic() - began),
            "latest_heartbeat_ms": json.loads(hamgr(lab, "links", "--json"))["lateness"]["max"] * 1000,
        }
    print(json.dumps(found) if options.json else "\n".join(f"{name}: {one:.2f}" for name, one in found.items()))
    return 0


if __name__ == "__main__":
    sys.exit(main())
