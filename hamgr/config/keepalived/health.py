"""Everything that the groups track as [health.NAME], with a word on each weight that now acts differently."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from hamgr.config.keepalived import scripts, trackers
from hamgr.config.keepalived.groups import Group
from hamgr.config.keepalived.reading import Question, Reading, Values, name_for
from hamgr.config.keepalived.trackers import Tracker
from hamgr.config.tables.pings import HIGHEST_WEIGHT

_PROCESS = re.compile(r"\b(?:ps +-C|pidof|pgrep(?: +-x)?|killall +-0) +(?!keepalived)(\w[\w.-]*)")


@dataclass(frozen=True, slots=True)
class _Check:
    by_node: dict[str, Tracker]
    groups: list[str]


def read(reading: Reading, groups: Sequence[Group]) -> None:
    checks: dict[tuple[str, str, int, str], _Check] = {}
    for group in groups:
        for by_node in _tracked(reading, group):
            first = next(iter(by_node.values()))
            _judge_weight(reading, group, first)
            if lacking := [node for node in group.table["nodes"] if node not in by_node]:
                text = (
                    f"{', '.join(lacking)} did not track {first.name} for {group.name}. Now every node runs the check"
                )
                reading.mark(first.line, f"{text}. Make sure that it can pass there", group.table)
            key = (first.kind, first.name, abs(first.weight), str(first.values))
            checks.setdefault(key, _Check(by_node, [])).groups.append(group.name)
    # A check without a weight must outweigh all others together.
    decisive = min(HIGHEST_WEIGHT, 1 + sum(key[2] for key in checks))
    for check in checks.values():
        first = next(iter(check.by_node.values()))
        table = first.values | {"weight": abs(first.weight) or decisive}
        if len(check.groups) < len(groups):
            table["groups"] = check.groups
        name = name_for(first.name, reading.tables.get("health", ()))
        reading.put(first.line, "health", name, value=table)
        _settle_command(reading, name, check, table)


def _tracked(reading: Reading, group: Group) -> Iterator[dict[str, Tracker]]:
    """Each check as each node has it, the best node first."""
    found: dict[tuple[str, str], dict[str, Tracker]] = {}
    for blocks in group.blocks():
        for node, block in blocks.items():
            own = {_interface(one, node.name) for one in group.table["resource"] if one["kind"] == "vip"}
            for one in trackers.read(reading, node, block):
                if one.kind == "track_interface" and one.name in own:
                    reading.note(one.line, "this needs no check, because a vip watches the carrier of its interface")
                else:
                    found.setdefault((one.kind, one.name), {}).setdefault(node.name, one)
    for by_node in found.values():
        yield {node: by_node[node] for node in group.table["nodes"] if node in by_node}


def _interface(vip: Values, node: str) -> object:
    return vip["interface"][node] if isinstance(vip["interface"], dict) else vip["interface"]


def _judge_weight(reading: Reading, group: Group, tracker: Tracker) -> None:
    weight = tracker.weight
    if not weight:
        text = f"if {tracker.name} fails on all nodes, hamgr keeps the group running. keepalived gave the address up"
        reading.note(tracker.line, text)
        return
    priorities = sorted((one.priority for one in group.routers[0] if not one.node.is_guessed), reverse=True)
    sync = group.instances[0].sync
    if sync and group.routers[1:] and not sync.one("sync_group_tracking_weight", "global_tracking"):
        why = "may not have counted, because keepalived ignores the weights of instances in a sync group"
    elif all(
        one.entry.one("nopreempt") and not one.starts_as_master
        for one in group.routers[0]
        if one.node.name != group.table["nodes"][0]
    ):
        why = "never moved the address, because the reserve has nopreempt"
    elif len(priorities) < 2:
        why = f"moved the address only if the priorities differ by less than {abs(weight)}"
    elif tracker.kind != "track_file" and not _overtakes(priorities[0], priorities[1], weight):
        why = f"never moved the address by itself, because the priorities are {priorities[0]} and {priorities[1]}"
    else:
        return
    reading.note(tracker.line, f"weight {weight} {why}. hamgr moves {group.name} when this check fails")


def _overtakes(best: int, second: int, weight: int) -> bool:
    """Whether the second node takes over when the check fails on the best one. Priority 255 never changes."""
    return best < 255 and min(254, second + max(weight, 0)) > max(1, best + min(weight, 0))


def _settle_command(reading: Reading, name: str, check: _Check, table: Values) -> None:
    (best, first), *others = check.by_node.items()
    found = [one.script for one in check.by_node.values() if one.script]
    doubts = [_dependence(script) for script in found if script.use_of_keepalived()][:1]
    for node, other in others:
        if other.values["command"] != first.values["command"]:
            doubts.append(f"{node} has another command or user for {name} than {best}. Write one for all nodes")
        elif (other.values, other.weight) != (first.values, first.weight):
            reading.note(other.line, f"the times or the weight differ between the nodes. hamgr takes those of {best}")
    if not doubts:
        return
    if answer := reading.ask(Question(f"{name}: {doubts[0]}.\nCommand to run instead", "--check", _check, name)):
        words = scripts.words_of(answer)
        least = max(found, key=lambda script: bool(script.user), default=None)
        table["command"] = replace(least, words=words).command() if least else words
        reading.note(
            first.line, f"your command replaces that of {name}. If that restarted a service, let systemd do it"
        )
        return
    for doubt in doubts:
        reading.mark(first.line, f"{doubt} (--check {name}=COMMAND)", table)


def _dependence(script: scripts.Script) -> str:
    use = script.use_of_keepalived()
    if use.endswith("uses keepalived"):
        return f"{use}, which will not run any more. Make the script report a failure only with `exit 1`"
    process = _PROCESS.search("\n".join(row for _, row in script.rows))
    instead = f", or use the command `pgrep -x {process[1]}`" if process else ""
    return f"{use}. hamgr sees only the exit code, so the address may never move. Write `exit 1` there{instead}"


def _check(answer: str) -> str:
    try:
        scripts.words_of(answer)
    except ValueError:
        return "a command, with each quote closed"
    return ""
