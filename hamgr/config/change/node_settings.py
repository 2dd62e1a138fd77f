"""Changes a node's votes or site in the text of a configuration. Comments and order stay as they are."""

from __future__ import annotations

from typing import Any

import tomlkit
from tomlkit.items import InlineTable

DEFAULT_SITE = "default"
"""For nodes that were given no site: with sites, every node must be in one."""


def with_votes(text: str, node: str, votes: int) -> str:
    """Raises ValueError."""
    root: Any = tomlkit.parse(text)
    root["node"][_known(root, node)]["votes"] = votes
    return tomlkit.dumps(root)


def with_site(text: str, node: str, site: str) -> str:
    """Raises ValueError."""
    root: Any = tomlkit.parse(text)
    node = _known(root, node)
    if not root.get("site"):
        root = _with_new_site(root, DEFAULT_SITE, list(root["node"]))
    if site not in root["site"]:
        root = _with_new_site(root, site, [])
    if node not in root["site"][site].get("nodes", ()):
        leave_sites(root, "nodes", node)
        root["site"][site]["nodes"] = [*root["site"][site].get("nodes", ()), node]
    return tomlkit.dumps(root)


def leave_sites(root: Any, key: str, member: str) -> None:
    """Take one of the "nodes" or "devices" out of its site. A site that becomes empty is removed."""
    for name, table in list(root.get("site", {}).items()):
        if member in table.get(key, ()):
            table[key].remove(member)
            if not table.get("nodes") and not table.get("devices"):
                del root["site"][name]


def _with_new_site(root: Any, name: str, nodes: list[str]) -> Any:
    if isinstance(root.get("site"), InlineTable):
        root["site"][name] = {"nodes": nodes}
        return root
    # At the end: a header among dotted keys would take the keys after it for its own.
    return tomlkit.parse(f"{tomlkit.dumps(root).rstrip()}\n\n{tomlkit.dumps({'site': {name: {'nodes': nodes}}})}")


def _known(root: Any, node: str) -> str:
    """The name as the file spells it: host names ignore case."""
    names: list[str] = list(root.get("node", {}))
    for name in names:
        if name.lower() == node.lower():
            return name
    raise ValueError(f"there is no node {node!r}; there are {', '.join(names)}")
