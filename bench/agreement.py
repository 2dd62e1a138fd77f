"""How often `hamgr what-if` foretells what `hamgr rehearse` then measures, fault by fault.

    python bench/agreement.py [--pairs N] [--match TEXT] [--json] [FILE...]

It tries every single fault, and the N worst pairs, of the classic pair, the pair from Heartbeat's files and the five
nodes over two sites (tests/clusters). It needs a quiet machine. The exit code is 1 if any trial differs or goes wrong.
"""

from __future__ import annotations

import argparse
import json
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from hamgr.cli.rehearse.report import details
from hamgr.cli.what_if.files import from_path
from hamgr.faults.catalogue import in_words
from hamgr.faults.outcome import Times
from hamgr.faults.topology import topology_of
from hamgr.rehearsal.plan import plan_of
from hamgr.rehearsal.rehearsal import Rehearsal
from hamgr.rehearsal.verdict import Result, Verdict, same_end
from hamgr.what_if.prediction import predict
from hamgr.what_if.survey import singles, survey, worst
from hamgr.what_if.times import completed

CLUSTERS = Path(__file__).parent.parent / "tests" / "clusters"
USUAL = [CLUSTERS / name for name in ("classic.toml", "heartbeat", "sites.toml")]


def results(file: Path, pairs: int, match: str) -> Iterator[Result]:
    with tempfile.TemporaryDirectory() as directory:
        if file.is_dir():  # git does not keep the mode of authkeys
            file = Path(shutil.copytree(file, Path(directory, file.name)))
            (file / "authkeys").chmod(0o600)
        config = from_path(file).config
    topology, times = topology_of(config), completed(config, Times())
    table = survey(topology, times) if pairs else []
    chosen = singles(topology) + [one.faults for one in worst(table, len(table)) if len(one.faults) == 2][:pairs]
    with Rehearsal(topology, plan_of(topology, times)) as rehearsal:
        for faults in chosen:
            if match in in_words(faults):
                yield rehearsal.run(predict(topology, faults, times))


def is_good(result: Result) -> bool:
    return result.agrees and result.verdict in (Verdict.PASSED, Verdict.NEEDS_HUMAN)


def figures(found: list[Result]) -> dict[str, float]:
    outages = [(said.outage, real.outage) for one in found for said, real in one.groups]
    errors = [abs(said - real) for said, real in outages if said is not None and real is not None]
    return {
        "trials": len(found),
        "same_end": sum(all(same_end(*pair) for pair in one.groups) for one in found),
        "agree": sum(one.agrees for one in found),
        "largest_difference_s": round(max(errors, default=0.0), 2),
        "took_s": round(sum(one.trial.seconds for one in found)),
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("files", nargs="*", type=Path, default=USUAL, metavar="FILE")
    parser.add_argument("--pairs", type=int, default=10, metavar="N", help="of each cluster (default: 10)")
    parser.add_argument("--match", default="", metavar="TEXT", help="only faults with this text")
    parser.add_argument("--json", action="store_true")
    args = parser.parse_args()
    found: dict[str, list[Result]] = {}
    for file in args.files:
        for result in results(file, args.pairs, args.match):
            found.setdefault(file.name, []).append(result)
            line = f"{file.name}: {in_words(result.foretold.faults)}: {result.verdict}"
            print(line, *([] if is_good(result) else details(result)), sep="\n    ", file=sys.stderr)
    table = {name: figures(some) for name, some in found.items()}
    print(json.dumps(table) if args.json else "\n".join(f"{name}: {row}" for name, row in table.items()))
    return 0 if all(is_good(one) for some in found.values() for one in some) else 1


if __name__ == "__main__":
    sys.exit(main())
