"""Which faults a rehearsal tries, by its options. Each comes with what what-if foretells."""

from __future__ import annotations

import argparse
import itertools
import random
import secrets
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from hamgr.cli.invocation import WrongUsage
from hamgr.cli.rehearse.options import WORST
from hamgr.config import durations
from hamgr.faults.catalogue import FORMS, Fault, FaultError, parse, single_faults
from hamgr.faults.outcome import Outcome, Times
from hamgr.faults.topology import Topology
from hamgr.machine.text import plain
from hamgr.machine.words import counted
from hamgr.what_if.prediction import predict
from hamgr.what_if.survey import singles, survey, worst

SHOWN_OF_RANDOM = 10
"""So many a dry run shows."""


@dataclass(frozen=True, slots=True)
class Choice:
    """words: what was chosen, for the report."""

    words: str
    foretold: Iterable[Outcome]
    seed: int | None = None


def choice_of(args: argparse.Namespace, topology: Topology, times: Times) -> Choice:
    """Raises WrongUsage."""
    if args.faults and (args.worst or args.singles or args.random):
        raise WrongUsage("found faults beside --worst, --singles or --random, allowed one of these")
    if args.seed is not None and not args.random:
        raise WrongUsage("found --seed without --random")
    if args.random:
        seconds = _duration(args.random)
        seed = secrets.randbelow(10**6) if args.seed is None else args.seed
        drawn = _drawn(topology, seed)
        some = itertools.islice(drawn, SHOWN_OF_RANDOM) if args.dry_run else _for(seconds, drawn)
        words = f"random faults for {durations.show(seconds)}, with --seed {seed}"
        return Choice(words, (predict(topology, faults, times) for faults in some), seed)
    if args.faults or args.singles:
        listed = _listed(topology, args.faults) if args.faults else singles(topology)
        return Choice(counted(len(listed), "trial"), (predict(topology, faults, times) for faults in listed))
    found = worst(survey(topology, times), args.worst or WORST)
    return Choice(f"the worst {len(found)} of `hamgr what-if --all`", found)


def _listed(topology: Topology, words: Sequence[str]) -> list[tuple[Fault, ...]]:
    """Each fault may be in quotes, or not."""
    found, text = [], ""
    for word, following in zip(words, [*words[1:], ""], strict=True):
        text = f"{text} {word}"
        if following and (word.endswith(",") or following.startswith(",")):
            continue
        try:
            found.append(parse(topology, text))
            text = ""
        except FaultError as error:
            if not following or " " in word or " " in following or _is_complete(text):
                raise WrongUsage(str(error)) from None
    return found


def _is_complete(text: str) -> bool:
    """Whether no further word can belong to the last fault."""
    verb, *rest = text.rpartition(",")[2].split() or [""]
    forms = {str(known): form for known, (form, _) in FORMS.items()}
    return len(rest) >= len(forms.get(plain(verb).lower().replace("_", "-"), ()))


def _drawn(topology: Topology, seed: int) -> Iterator[tuple[Fault, ...]]:
    chance, faults = random.Random(seed), single_faults(topology)
    while True:
        yield tuple(chance.sample(faults, chance.choice((1, 2))))


def _for(seconds: float, drawn: Iterator[tuple[Fault, ...]]) -> Iterator[tuple[Fault, ...]]:
    """At least one. The last trial runs to its end."""
    until = time.monotonic() + seconds
    yield next(drawn)
    yield from itertools.takewhile(lambda _: time.monotonic() < until, drawn)


def _duration(word: str) -> float:
    """`10m` means minutes here: nobody rehearses for milliseconds."""
    try:
        return durations.parse(f"{word}in" if word[-1:] == "m" else word)
    except ValueError as error:
        raise WrongUsage(f"--random: found {word[:80]!r}, allowed {error}") from None
