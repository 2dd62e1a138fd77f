"""The notify scripts of a group as resources: a systemd unit if they only start and stop one, else a hook."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping

from hamgr.config.keepalived import scripts
from hamgr.config.keepalived.addresses import Resource
from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.groups import Group
from hamgr.config.keepalived.nodes import Node
from hamgr.config.keepalived.reading import Reading, Values
from hamgr.config.keepalived.scripts import Script

TIMEOUT = "60s"
"""keepalived sets no limit, and scripts that change a database's role often sleep."""

_LEAVING = ("notify_backup", "notify_fault", "notify_stop")
_ROLE = re.compile(r"redis|slaveof|replicaof|read_only|\bpromote\b|(?:stop|start) slave", re.IGNORECASE)
_USER_AND_GROUP = re.compile(r"[A-Za-z_][\w.-]*(?: [A-Za-z_][\w.-]*)?")
_ENDS_THE_NODE = re.compile(r"\b(?:reboot|poweroff|halt|shutdown +(?:-\w|now)|sysrq-trigger)\b")
_SYSTEMCTL = r"(?:(?:/usr)?/bin/)?systemctl +(start|stop) +(\w[\w@.-]*)"


def resources(reading: Reading, group: Group) -> tuple[list[Resource], list[Resource]]:
    """Those that start before the addresses, and those that start after them."""
    before: list[Resource] = []
    after: list[Resource] = []
    for blocks in group.blocks():
        nodes = sorted(blocks, key=lambda node: group.table["nodes"].index(node.name))
        each = {node: _scripts(reading, node, blocks[node]) for node in nodes}
        if not (best := next((node for node in nodes if each[node]), None)):
            continue
        found, block = each[best], blocks[best]
        line = next(iter(found.values())).line
        _mark_doubts(reading, group, each, best)
        if (unit := _unit(found)) and all(_unit(one) == unit for one in each.values()):
            text = f"the group starts, watches and stops {unit} itself. Run `systemctl disable {unit}` on every node"
            reading.note(line, text)
            after.append((line, {"kind": "systemd", "unit": unit}))
            continue
        # keepalived adds the address first. But no client should reach a database that is still a replica.
        sets_role = any(_ROLE.search(row) for script in found.values() for _, row in script.rows)
        (before if sets_role else after).append((line, _hook(reading, block, found)))
        when = "before the addresses, because it seems to set a database's role" if sets_role else "after the addresses"
        reading.note(line, f"this became a hook that starts {when}. Each script must end within {TIMEOUT}")
        if sets_role:
            reading.note(
                line, "a failed demotion leaves two primaries. If the exit codes are right, add `strict = true`"
            )
        if not any(one.addresses for one in group.instances):
            reading.note(line, "a hook checks nothing. For a cloud's address, an OCF agent such as awseip is better")
    return before, [one for at, one in enumerate(after) if all(one[1] != other for _, other in after[:at])]


def _scripts(reading: Reading, node: Node, block: Entry) -> dict[str, Script]:
    found = {}
    for word in ("notify_master", *_LEAVING, "notify"):
        if not (entries := block.all(word)):
            continue
        entry = entries[0]
        found[word] = scripts.read(reading, node, entry.line, entry.value, entry.args[1:])
        for repeated in entries[1:]:
            reading.note(repeated.line, f"keepalived uses only the first {word}, and so does hamgr")
        if entry.args[1:] and found[word].user:
            is_state = {"master", "backup", "fault", "start", "stop"} & {one.lower() for one in entry.args[1:]}
            is_user = _USER_AND_GROUP.fullmatch(" ".join(entry.args[1:]))
            tell = reading.note if is_user and not is_state else reading.mark
            tell(entry.line, f"the word after the script of {word} is its user. Arguments belong inside the quotes")
    return found


def _mark_doubts(reading: Reading, group: Group, each: Mapping[Node, Mapping[str, Script]], best: Node) -> None:
    for node, found in each.items():
        for word, script in {**each[best], **found}.items():
            if word not in found or word not in each[best] or script.command() != each[best][word].command():
                text = f"{word} differs on {node.name}. All nodes now run the hook of {best.name}, so make it fit all"
                reading.mark(script.line, text, group.table)
            if use := script.use_of_keepalived():
                reading.mark(script.line, f"{use}. Take that out of the notify script", group.table)


def _hook(reading: Reading, block: Entry, found: Mapping[str, Script]) -> Values:
    is_group = block.word == "vrrp_sync_group"
    priority = "0" if is_group else block.text("priority") or "100"

    def commands(word: str, state: str) -> list[list[str]]:
        told = ("GROUP" if is_group else "INSTANCE", block.value, state, priority)
        return [found[one].command(*more) for one, more in ((word, ()), ("notify", told)) if one in found]

    leaving, *unused = [word for word in _LEAVING if word in found] or [""]
    for word in (one for one in unused if found[one].command() != found[leaving].command()):
        reading.note(found[word].line, f"this script is left out. hamgr runs {leaving} whenever the group stops")
    if leaving not in ("", "notify_backup"):
        script = found[leaving]
        tell = reading.mark if any(_ENDS_THE_NODE.search(row) for _, row in script.rows) else reading.note
        tell(script.line, f"hamgr runs {leaving} whenever the group stops, also for a planned move. Check the script")
    if "notify" in found:
        text = f"the script gets MASTER or BACKUP, never FAULT or STOP. Its priority argument is always {priority}"
        reading.note(found["notify"].line, text)
    values: Values = {"kind": "hook"}
    if start := commands("notify_master", "MASTER"):
        values |= {"start": _in_turn(start), "start_timeout": TIMEOUT}
    if stop := commands(leaving, "BACKUP"):
        values |= {"stop": _in_turn(stop), "stop_timeout": TIMEOUT}
    if reserve := commands("notify_backup", "BACKUP"):
        values["reserve"] = _in_turn(reserve)
        line = (found.get("notify_backup") or found["notify"]).line
        reading.note(line, "the script runs twice when the group leaves a node: as `stop`, then as `reserve`")
    return values


def _in_turn(commands: list[list[str]]) -> list[str]:
    return scripts.shell("; ".join(map(shlex.join, commands))) if commands[1:] else commands[0]


def _unit(found: Mapping[str, Script]) -> str:
    """The unit, if the scripts do nothing but start it for MASTER and stop it for the other states."""
    if any(script.user for script in found.values()):
        return ""
    bodies = {word: "\n".join(row for _, row in one.rows[1:] or one.rows) for word, one in found.items()}
    if set(found) == {"notify"} and len(found["notify"].words) == 1:
        actions = _branches(bodies["notify"])
    else:
        actions = {word.removeprefix("notify_").upper(): body for word, body in bodies.items()}
    units = set()
    for state, body in actions.items():
        match = re.fullmatch(rf"{_SYSTEMCTL}(?:[\s;]+exit 0)?", body.strip())
        if not match or (match[1] == "start") != (state == "MASTER"):
            return ""
        units.add(match[2])
    is_whole = "MASTER" in actions and {"BACKUP", "*"} & set(actions) and "NOTIFY" not in actions
    return units.pop() if is_whole and len(units) == 1 else ""


def _branches(text: str) -> dict[str, str]:
    """State -> commands, for a script that is one `case` over its third argument."""
    match = re.fullmatch(r"((?:\w+=\$\d\n)*)case \$(\w+) in\s(.*)esac", re.sub("[\"'{}]", "", text), re.DOTALL)
    if not match or (match[2] != "3" and f"{match[2]}=$3" not in match[1].split()):
        return {}
    branches = (branch.partition(")") for branch in match[3].split(";;") if branch.strip())
    return {state.strip(): body for states, _, body in branches for state in states.split("|")}
