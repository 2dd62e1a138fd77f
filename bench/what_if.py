"""How long `hamgr what-if --all` takes (goal: 10 s for two nodes and a minute for five, on two cores, at any timing).

Name some of the cases to run only those.
"""

from __future__ import annotations

import json
import resource
import subprocess
import sys
import tempfile
import time
import tomllib
from pathlib import Path
from typing import Any

import tomlkit

CLUSTERS = Path(__file__).resolve().parents[1] / "tests" / "clusters"


def as_it_is(name: str) -> dict[str, Any]:
    return tomllib.loads((CLUSTERS / f"{name}.toml").read_text())


def with_slow_timing(name: str) -> dict[str, Any]:
    """600 heartbeats a deadtime."""
    tables = as_it_is(name) | {"timing": {"keepalive": "50ms", "deadtime": "30s"}}
    for one in (one for group in tables["group"].values() for one in group["resource"]):
        one["monitor_interval"] = "60s"
    return tables


def large(nodes: int, groups: int) -> dict[str, Any]:
    tables = as_it_is("pair")
    numbers, bmc = range(1, nodes + 1), tables["fence"]["bmc-a"]
    tables["node"] = {f"n{n}": {"address": {"lan": f"10.0.0.{n}", "ha": f"10.0.1.{n}"}} for n in numbers}
    tables["fence"] = {f"bmc{n}": bmc | {"node": f"n{n}", "options": {"ip": f"10.0.9.{n}"}} for n in numbers}
    service = {"kind": "lsb", "script": "/etc/init.d/service"}
    tables["group"] = {f"g{n}": {"resource": [service | {"args": [str(n)]}]} for n in range(groups)}
    return tables


CASES = {
    "two": lambda: as_it_is("pair"),
    "two-slow": lambda: with_slow_timing("pair"),
    "five": lambda: as_it_is("five"),
    "five-slow": lambda: with_slow_timing("five"),
    "sixteen": lambda: large(16, 3),
    "many-groups": lambda: large(2, 100),
}


def measure(name: str, directory: Path) -> None:
    file = directory / "hamgr.toml"
    file.write_text(tomlkit.dumps(CASES[name]()))
    command = [str(Path(sys.executable).with_name("hamgr")), "what-if", "--offline", "--all", "--json", str(file)]
    began, used = time.perf_counter(), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    printed = subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout
    took, used = time.perf_counter() - began, sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - used
    found = json.loads(printed)
    print(f"{name}: {len(found['outcomes'])} outcomes in {len(found['rows'])} rows, {took:.1f} s ({used:.1f} s of CPU)")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        for case in sys.argv[1:] or CASES:
            measure(case, Path(temporary))
