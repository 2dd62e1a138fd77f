"""One line of track_script, track_process, track_file or track_interface as the command of a health check."""

from __future__ import annotations

import math
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass

from hamgr.config.durations import show
from hamgr.config.keepalived import scripts
from hamgr.config.keepalived.addresses import real_interface
from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.nodes import Node
from hamgr.config.keepalived.reading import Reading, Values
from hamgr.config.linuxha.lines import Line
from hamgr.config.tables.health_checks import MOST_TURNS, TIMEOUT

_DEFINED_BY = {
    "track_script": ("vrrp_script",),
    "track_process": ("vrrp_track_process",),
    "track_file": ("track_file", "vrrp_track_file"),
    "track_interface": (),
}
_LONGEST_PROCESS_NAME = 15


@dataclass(frozen=True, slots=True)
class Tracker:
    """weight: keepalived's. With 0, a failure takes the address from the node whatever its priority."""

    kind: str
    name: str
    line: Line
    weight: int
    values: Values
    script: scripts.Script | None


def read(reading: Reading, node: Node, block: Entry) -> Iterator[Tracker]:
    for kind, words in _DEFINED_BY.items():
        defined = {entry.value: entry for entry in node.root.block if entry.word in words}
        for item in block.items(kind):
            end = item.args.index("weight") if "weight" in item.args else len(item.args)
            weight = Entry(item.line, "weight", item.args[end + 1 :]) if item.args[end:] else None
            for name in (item.word, *item.args[:end]):
                if definition := defined.get(name) if words else Entry(item.line, kind, [name]):
                    definition.taken = True
                    yield _tracker(reading, node, kind, definition, weight)
                else:
                    reading.note(item.line, f"there is no {words[0]} {name}. keepalived ignores it, and so does hamgr")


def _tracker(reading: Reading, node: Node, kind: str, entry: Entry, own_weight: Entry | None) -> Tracker:
    usual = entry.one("weight")
    weight = int(reading.number(own_weight or usual, kind == "track_file", -254, 254))
    flags = [word for one in (usual, own_weight) if one for word in one.args if word.endswith("reverse")]
    reverse = flags[-1:] == ["reverse"]
    script = None
    if kind == "track_script":
        said, user = entry.one("script") or Entry(entry.line, "script"), entry.one("user")
        if said.args[1:]:
            text = f"keepalived ignores the arguments of {entry.value} outside the quotes. Add them if you meant them"
            reading.mark(said.line, text)
        script = scripts.read(reading, node, said.line, said.value, user.args if user else ())
        values = {"command": script.command(), **_times(reading, entry)}
    elif kind == "track_process":
        values = _process(reading, entry)
    elif kind == "track_file":
        values = _file(reading, entry, -weight if reverse else weight)
        reverse = reverse and not weight
    else:
        carrier = f"/sys/class/net/{real_interface(node, entry.value)}/carrier"
        values = {"command": ["/bin/grep", "-qx", "1", carrier], "interval": "1s"}
    if reverse:
        values["command"] = scripts.shell(f"! {shlex.join(values['command'])}")
        values = {{"fall": "rise", "rise": "fall"}.get(key, key): value for key, value in values.items()}
    return Tracker(kind, entry.value, entry.line, -weight if reverse else weight, values, script)


def _times(reading: Reading, entry: Entry) -> Values:
    interval = reading.number(entry.one("interval"), 1, 0, 86400) or 1
    values: Values = {"interval": show(interval)}
    # keepalived's default is the interval.
    if timeout := reading.number(entry.one("timeout"), interval if interval > TIMEOUT else 0, 0, 86400):
        values["timeout"] = show(timeout)
    for word in ("fall", "rise"):
        if turns := int(reading.number(entry.one(word), 0, 0, MOST_TURNS)):
            values[word] = turns
    return values


def _process(reading: Reading, entry: Entry) -> Values:
    process, match = entry.one("process"), entry.one("param_match")
    words = process.args if process and process.args else [entry.value]
    is_full = entry.one("full_command") or match or words[1:]
    pattern = re.sub(r"[][\\.^$*+?(){}|]", r"\\\g<0>", " ".join(words) if is_full else words[0][:_LONGEST_PROCESS_NAME])
    how = match.value if match else "" if words[1:] else "partial"
    end = {"initial": "", "partial": "( |$)"}.get(how, "$")
    command = ["/usr/bin/pgrep", *(("-f", f"^{pattern}{end}") if is_full else ("-x", pattern))]
    most = int(reading.number(entry.one("quorum_max"), -1, 0, 65535))
    least = int(reading.number(entry.one("quorum"), most != 0, 0, 65535))
    if least != 1 or most >= 0:
        upper = f' && [ "$n" -le {most} ]' if most >= 0 else ""
        command = scripts.shell(f'n=$({shlex.join(command)} -c); [ "$n" -ge {least} ]{upper}')
    values: Values = {"command": command, "interval": "1s"}
    for key, word in (("fall", "terminate_delay"), ("rise", "fork_delay")):
        if seconds := reading.number(entry.one(word, "delay"), 0, 0, MOST_TURNS - 1):
            values[key] = math.ceil(seconds) + 1
    return values


def _file(reading: Reading, entry: Entry, weight: int) -> Values:
    if not (file := entry.text("file")):
        reading.wrong(entry.line, "no file", "a track_file with a file")
    test, good = ("-eq", "0") if not weight else ("-gt", "above 0") if weight > 0 else ("-le", "0 or less")
    text = f"the check passes while the number in {file} is {good}. A missing file counts as 0"
    if weight > 0:
        reading.mark(entry.line, f"{text}. keepalived added that number to the priority. Check that this is enough")
    else:
        reading.note(entry.line, text)
    return {"command": scripts.shell(f'read -r n _ < {shlex.quote(file)}; [ "${{n:-0}}" {test} 0 ]'), "interval": "1s"}
