"""Shows, before a push, what the new file changes in the table of `hamgr what-if --all`."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

from hamgr.cli.what_if import files, wording
from hamgr.cli.what_if.subject import measured_in
from hamgr.client import Client
from hamgr.faults.catalogue import in_words
from hamgr.faults.topology import topology_of
from hamgr.machine.words import first_few
from hamgr.v1 import admin_pb2 as pb
from hamgr.what_if import difference, survey
from hamgr.what_if.harm import Grade, Harm
from hamgr.what_if.pool import OutOfTime, Pool, Setting
from hamgr.what_if.present import ALL_WELL

PATIENCE = 10.0
"""Seconds that the comparison may take."""

MOST_PAIRS = 600
"""More would hardly be done in that time."""

MOST_LINES = 8


def gets_worse(client: Client, text: bytes, with_pairs: bool) -> bool:
    """Print the difference between the running configuration and this text, both with all nodes well."""
    running: pb.ConfigText = client.read("GetConfig", pb.ConfigRequest())
    if not running.text:
        return False
    configs = [files.from_text(one, Path(running.path)).config for one in (running.text, text)]
    if not difference.may_differ(*configs):
        return False
    times = measured_in(client, configs[0])
    settings = [Setting(topology_of(config), times, ALL_WELL) for config in configs]
    compared = _compared(settings, with_pairs)
    if compared is None:
        print(f"what-if: no answer within {PATIENCE:g} s; `hamgr what-if --all --file FILE` takes its time")
        return False
    old, new = compared
    stopped, worse, better = difference.stopped(old, new), difference.worse(old, new), difference.worse(new, old)
    tried = "single faults and pairs" if any(len(faults) > 1 for faults in new) else "single faults"
    if ended := difference.ended(*configs):
        print(f"what-if: {first_few(ended, MOST_LINES)} will no longer run; the comparison is about the other groups")
    if not (stopped or worse or better):
        print(f"what-if: the change makes no difference for {tried}")
        return False
    print(f"what-if: the change makes this difference for {tried}:")
    lines = [f"  worse:  {group} finds no node, even without a fault" for group in stopped]
    lines += [*_lines("worse: ", worse, "will be", "was"), *_lines("better:", better, "was", "will be")]
    print("\n".join(lines), flush=True)
    return bool(stopped or worse)


def _compared(settings: list[Setting], with_pairs: bool) -> list[difference.Verdicts] | None:
    """With the pairs, if there is time for them. None if there is none even for the single faults."""
    found: list[difference.Verdicts] | None = None
    with contextlib.suppress(OutOfTime), Pool(PATIENCE) as pool:
        both = [survey.Runs(pool, setting) for setting in settings]
        singles = [survey.singles(setting.topology) for setting in settings]
        found = [runs.verdicts(some) for runs, some in zip(both, singles, strict=True)]
        if with_pairs and all(len(some) * (len(some) - 1) / 2 <= MOST_PAIRS for some in singles):
            found = [
                runs.verdicts([*some, *survey.pairs(runs.setting.topology)])
                for runs, some in zip(both, singles, strict=True)
            ]
    return found


def _lines(label: str, changes: list[difference.Change], has: str, other_has: str) -> Iterator[str]:
    for change in changes[:MOST_LINES]:
        harm, other = change.harm, change.other
        text = f"{in_words(change.faults)}: {harm.subject} {has} {_state(harm)}"
        text += f"; it {other_has} {_state(other)}" if other is not None else ""
        yield wording.wrapped(text, f"  {label} ")
    if len(changes) > MOST_LINES:
        yield f"  {label} {len(changes) - MOST_LINES} more"


def _state(harm: Harm) -> str:
    if harm.grade is Grade.OUTAGE:
        return f"down for {wording.seconds(harm.seconds)}"
    states = {Grade.FENCED: "fenced", Grade.TWO_OWNERS: "on two nodes at once"}
    return f"{states.get(harm.grade, 'down until a human comes')} ({harm.cause.value})"
