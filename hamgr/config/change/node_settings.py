"""Changes a node's votes or site in the text of a configuration. Comments and order stay as they are."""

from __future__ import annotations

from typing import Any

import tomlkit
from tomlkit.items import InlineTable

from hamgr.config.change.edit import EditError

DEFAULT_SITE = "default"
"""For the other nodes when the first site is named: with sites, every node must be in one."""


def with_votes(text: str, node: str, votes: int) -> str:
    """Raises EditError, or ValueError if the text is not TOML."""
    root: Any = tomlkit.parse(text)
    root["node"][_known(root, node)]["votes"] = votes
    return tomlkit.dumps(root)


def with_site(text: str, node: str, site: str) -> str:
    """A site that is left without nodes and devices is removed. Raises as `with_votes`."""
    root: Any = tomlkit.parse(text)
    node = _known(root, node)
    if not root.get("site"):
        root = _with_new_site(root, DEFAULT_SITE, list(root["node"]))
    if site not in root["site"]:
        root = _with_new_site(root, site, [])
    for name, table in list(root["site"].items()):
        nodes = list(table.get("nodes", ()))
        if name == site and node not in nodes:
            table["nodes"] = [*nodes, node]
        elif name != site and nodes == [node] and not table.get("devices"):
            del root["site"][name]
        elif name != site and node in nodes:
            table["nodes"].remove(node)
    return tomlkit.dumps(root)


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
    raise EditError(f"there is no node {node!r}; there are {', '.join(names)}")
