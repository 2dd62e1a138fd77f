"""Whether the words of an operator's request name what there is, asked before anything is done for it.

An empty word is what a script says whose variable is not set: it never stands for all nodes, or for this one.
"""

from __future__ import annotations

from collections.abc import Collection

from hamgr.core.cluster import SELECTIONS, ClusterSpec
from hamgr.core.events import Verb

LONGEST = 200
"""Characters of a word. The longest name has 63, the longest identity fewer than that."""

NAMED = 20
"""Names that are listed as what is allowed."""

SHOWN = 60
"""Characters that are shown of a word that is refused."""

_OF_A_NODE = (Verb.FENCE, Verb.CONFIRM_FENCED)
OF_A_PART = (Verb.PART_MAINTENANCE_ON, Verb.PART_MAINTENANCE_OFF)
_OF_SELECTIONS = (Verb.STANDBY, Verb.TAKEOVER)


def fault(
    spec: ClusterSpec, verb: Verb, node: str, group: str, config: str, nodes: Collection[str], groups: Collection[str]
) -> str:
    """Why the request can't be meant; "" if it can. The words are those of `OperatorAsked`."""
    for word in (node, group, config, *nodes, *groups):
        if len(word) > LONGEST:
            return f"found a word of {len(word)} characters, {_shown(word)}; a name has at most 63"
    if verb is Verb.PUSH:
        # It names a node that it adds, and that is in no configuration yet.
        return ""
    if verb in _OF_A_NODE and not node:
        return f"this command needs the name of a node; there are {listed(spec.names)}"
    if verb in OF_A_PART and bool(node) == bool(group):
        return "this command needs the name of one node or of one group"
    if verb is Verb.RELEASE and not group:
        return f"this command needs the name of a group; there are {listed([one.name for one in spec.groups])}"
    for name in (node, *nodes):
        if name not in spec.names and (name or name in nodes):
            return f"node {_shown(name)} is not configured; there are {listed(spec.names)}"
    known = {one.name for one in spec.groups}
    selects = verb in _OF_SELECTIONS and group in SELECTIONS
    for name in (group, *groups):
        if name not in known and (name or name in groups) and not (selects and name == group):
            return f"group {_shown(name)} is not configured; there are {listed([one.name for one in spec.groups])}"
    return ""


def _shown(word: str) -> str:
    return repr(word) if len(word) <= SHOWN else f"{word[:SHOWN]!r}..."


def listed(names: Collection[str]) -> str:
    more = f" and {len(names) - NAMED} more" if len(names) > NAMED else ""
    return (", ".join([*names][:NAMED]) or "none") + more
