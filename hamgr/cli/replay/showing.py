"""What `hamgr replay` prints, for people or as JSON. Both print as the replay goes: a recording has a million steps."""

from __future__ import annotations

import dataclasses
import enum
import json
import traceback
from collections.abc import Iterable
from dataclasses import dataclass

from hamgr.core.effects import Announce, Exit, Fault, Fence, Kind, Reply, SelfFence, StartGroup, StopGroup
from hamgr.core.events import OperatorAsked, Verb
from hamgr.machine.words import counted, local_time
from hamgr.replay.packing import Head
from hamgr.replay.player import Played, Step, Verdict
from hamgr.replay.tape import decisions_in
from hamgr.replay.values import Raised


@dataclass(slots=True)
class Tally:
    """first, last: times of day. idle: segments without a decision that were left out."""

    steps: int = 0
    idle: int = 0
    reworded: int = 0
    raised: int = 0
    first: float = 0.0
    last: float = 0.0
    difference: tuple[Head, Played] | None = None

    def count(self, head: Head, played: Played) -> None:
        self.first, self.last = self.first if self.steps else played.step.at, played.step.at
        self.steps += 1
        self.reworded += played.verdict is Verdict.REWORDED
        if played.verdict is Verdict.DIFFERS:
            self.difference = head, played
        elif isinstance(played.result, Exception):
            self.raised += 1


class Text:
    def __init__(self, every_step: bool) -> None:
        self._every_step = every_step

    def stretch(self, head: Head, first: Step) -> None:
        """What follows does not go on from the step before."""
        where = "from its start" if first.number == 1 else f"from its step {first.number}"
        print(f"-- {head.node} of cluster {head.cluster}: hamgrd's start number {head.life >> 32}, {where}")

    def step(self, head: Head, played: Played) -> None:
        step = played.step
        if played.verdict is Verdict.DIFFERS:
            return
        if self._every_step:
            print(f"{_clock(step.at)}  step {step.number}: {brief(step.event)}")
            _indented(map(brief, _effects(played)))
        else:
            for text in _told(played):
                print(f"{_clock(step.at)}  {text}")
        if trace := _traceback(played):
            print(trace)

    def end(self, tally: Tally, warnings: list[str]) -> None:
        if tally.difference is not None:
            self._difference(*tally.difference)
            return
        left_out = ", in what could be replayed; see the warnings" if warnings else ""
        span = f"from {local_time(tally.first)} to {local_time(tally.last)}"
        print(f"the same decisions in {counted(tally.steps, 'step')} {span}{left_out}")
        if tally.idle:
            print(f"{counted(tally.idle, 'idle segment')} left out; --all replays those too.")
        if tally.raised:
            print(f"The core raised the recorded exception again, in {counted(tally.raised, 'step')}.")
        if tally.reworded:
            print(f"Only the words differ in {counted(tally.reworded, 'step')}.")

    def give_up(self, error: str) -> None:
        """The command's own message says it."""

    def _difference(self, head: Head, played: Played) -> None:
        step = played.step
        print(f"step {step.number} of {head.node} differs, at {_clock(step.at)}\n  the event:")
        _indented([brief(step.event)])
        print("  the recorded decisions:")
        _indented(map(brief, step.decisions) if step.decisions else ["none"])
        print("  all effects now:")
        _indented(list(map(brief, _effects(played))) or ["none"])
        if list(map(brief, step.decisions)) == list(map(brief, decisions_in(played.result))):
            print("  So a message or a time differs. The recording has only a hash of those.")
        if trace := _traceback(played):
            print(trace)
        if head.hidden:
            print("  Secrets were hidden in this part. If one of them is also a word of hamgr, that may be the cause.")


class Json:
    """One object. `steps` comes first, and the result behind it."""

    def __init__(self, every_step: bool) -> None:
        self._every_step = every_step
        self._before = '{"steps": ['

    def stretch(self, head: Head, first: Step) -> None:
        """Each step says whose it is."""

    def step(self, head: Head, played: Played) -> None:
        if played.verdict is not Verdict.DIFFERS and (self._every_step or _told(played)):
            print(self._before + json.dumps(_plain(head, played)), end="")
            self._before = ", "

    def end(self, tally: Tally, warnings: list[str]) -> None:
        difference = None
        if tally.difference is not None:
            head, played = tally.difference
            difference = _plain(head, played) | {"recorded": list(map(brief, played.step.decisions))}
        counts = {"replayed": tally.steps, "reworded": tally.reworded, "idle_segments": tally.idle}
        span = {"from": tally.first, "to": tally.last}
        self._close({"same": difference is None, "difference": difference, **counts, **span, "warnings": warnings})

    def give_up(self, error: str) -> None:
        self._close({"same": None, "error": error})

    def _close(self, rest: dict[str, object]) -> None:
        print(f"{self._before.removesuffix(', ')}], {json.dumps(rest)[1:]}")


def _plain(head: Head, played: Played) -> dict[str, object]:
    step = played.step
    return {
        "node": head.node,
        "life": f"{head.life:x}",
        "number": step.number,
        "time": step.at,
        "event": brief(step.event),
        "decisions": _told(played),
        "effects": list(map(brief, _effects(played))),
        "traceback": _traceback(played) or None,
    }


def _effects(played: Played) -> list[object]:
    return [played.result] if isinstance(played.result, Exception) else list(played.result)


def _told(played: Played) -> list[str]:
    return [text for text in map(_sentence, (played.step.event, *decisions_in(played.result))) if text]


def _sentence(one: object) -> str:
    """Empty for what only a developer wants to see."""
    match one:
        case Announce(Kind() as kind, text):
            return f"{kind.value}: {text}"
        case OperatorAsked(_, Verb() as verb, node, group, operator):
            return " ".join(
                str(word) for word in (f"<- {operator or 'somebody'} asks:", verb.value, group, node) if word
            )
        case Reply(_, done, text):
            return f"-> {'done' if done else 'refused'}{f': {text}' if text else ''}"
        case Fence(_, node, int(level)):
            return f"-> fence {node}, level {level + 1}"
        case StartGroup(group) | StopGroup(group):
            return f"-> {'start' if isinstance(one, StartGroup) else 'stop'} {group}"
        case SelfFence(reason) | Exit(reason):
            return f"-> {'exit' if isinstance(one, Exit) else 'fence this node'}: {reason}"
        case Fault(request, error):
            return f"-> {request} leads to {brief(error)}"
        case Exception():
            return f"-> the core raises {brief(one)}"
        case _:
            return ""


def _traceback(played: Played) -> str:
    errors = [one.error if isinstance(one, Fault) else one for one in _effects(played)]
    return "".join(
        line for one in errors if isinstance(one, Exception) for line in traceback.format_exception(one)
    ).rstrip()


def brief(one: object) -> str:
    """As `repr`, without the fields that have their defaults."""
    if isinstance(one, Exception):
        return str(one) if isinstance(one, Raised) else f"{type(one).__name__}: {one}"
    if isinstance(one, enum.Enum):
        return str(one.value)
    if isinstance(one, tuple | frozenset):
        items = map(brief, one)
        return f"[{', '.join(sorted(items) if isinstance(one, frozenset) else items)}]"
    if not dataclasses.is_dataclass(one):
        return repr(one)
    fields = ((field.name, getattr(one, field.name), field.default) for field in dataclasses.fields(one))
    shown = (f"{name}={brief(held)}" for name, held, default in fields if held != default and held != {})
    return f"{type(one).__name__}({', '.join(shown)})"


def _indented(lines: Iterable[str]) -> None:
    for line in lines:
        print(f"    {line}")


def _clock(at: float) -> str:
    return f"{local_time(at)}.{int(at % 1 * 1000):03}"
