"""How much memory a node needs: the resident size of hamgrd, its fence worker and its guard, and their sum.

    python bench/memory.py [--json]

Runs in the lab (see docs/lab.md), on the node that owns the address, with IPMI fencing and an arbiter. A library that
two processes share counts twice. The exit code is 1 if the sum is over the limit.
"""

from __future__ import annotations

import argparse
import json
import sys

from hamgr.lab.lab import Lab
from hamgr.lab.plan import Fencing, Options

LIMIT_MB = 105.0
NAMES = {"hamgr.fencing.worker": "fence worker", "hamgr.guard.process": "guard", "hamgrd": "hamgrd"}
"""By a word of their command lines."""


def resident(lab: Lab, node: str) -> dict[str, float]:
    """MB of hamgrd and of its children."""

    def read(files: str) -> str:
        return lab.node(node).exec(["sh", "-c", f"cat /proc/{files}"]).stdout

    daemon = lab.layout.daemon_pid(node).read_text().strip()
    found = {}
    for pid in (daemon, *read(f"{daemon}/task/*/children").split()):
        command = read(f"{pid}/cmdline")
        name = next((name for word, name in NAMES.items() if word in command), f"process {pid}")
        found[name] = int(read(f"{pid}/status").partition("VmRSS:")[2].split()[0]) / 1024
    return found


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    with Lab(Options(fencing=Fencing.IPMI)) as lab:
        lab.wait_for_owner("a", 60)
        lab.wait(lambda: " is up" in lab.node("a").log() and bool(lab.status("a")), 30, "all of hamgrd to run")
        found = resident(lab, "a")
    found["together"] = sum(found.values())
    print(json.dumps(found) if options.json else ", ".join(f"{name} {size:.1f} MB" for name, size in found.items()))
    return int(found["together"] > LIMIT_MB)


if __name__ == "__main__":
    sys.exit(main())
