"""The paths and times of VRRP's advertisements as links and [timing]."""

from __future__ import annotations

from collections.abc import Sequence

from hamgr.config.addresses import check_address, normal
from hamgr.config.durations import show
from hamgr.config.keepalived.addresses import real_interface
from hamgr.config.keepalived.blocks import Entry
from hamgr.config.keepalived.groups import Group
from hamgr.config.keepalived.nodes import Instance
from hamgr.config.keepalived.reading import Question, Reading, Values, name_for
from hamgr.config.linuxha.lines import Line
from hamgr.config.model import DEFAULT_LINK_PORT
from hamgr.config.problems import describe

MOST_LINKS = 4
"""A router with an instance on each of fifty VLANs needs no fifty links."""
SHORTEST_DEADTIME = 1.0
IPV6_GROUP = "ff02::694"


def read_times(reading: Reading, instances: Sequence[Instance]) -> None:
    """The slowest instance counts, because a node that is late is now switched off."""
    times: dict[tuple[float, float], Line] = {}
    for one in instances:
        entry = one.entry.one("advert_int")
        interval = reading.number(entry, 1, 0.01, 255)
        missed = reading.number(one.setting("down_timer_adverts"), 3, 1, 100)
        times.setdefault((missed * interval + min(interval, 1), interval), (entry or one.entry).line)
    (dead, interval), line = max(times.items())
    deadtime = show(max(dead, SHORTEST_DEADTIME))
    reading.put(line, "timing", "deadtime", value=deadtime)
    if len(times) > 1 or dead < SHORTEST_DEADTIME:
        reading.note(line, f"all groups get the deadtime {deadtime}. A shorter one may fence a node that is only busy")
    if "health" in reading.tables:
        reading.put(line, "cluster", "health_delay", value=show(interval))


def read(reading: Reading, groups: Sequence[Group]) -> None:
    routers = sorted((one for group in groups for one in group.routers), key=lambda one: (-len(one), one[0].router[1]))
    seen: list[object] = []
    for router in routers:
        if any(one.entry.items("unicast_peer") for one in router):
            _unicast(reading, router, seen)
        elif lacking := [one for one in router if not one.interface]:
            reading.wrong(lacking[0].entry.line, "no interface", "an instance with an interface or a unicast_peer")
        else:
            cards = {one.node.name: real_interface(one.node, one.interface) for one in router}
            _on_interface(reading, router[0].entry.line, cards, router[0].router[1], seen)
    links = reading.tables.get("link", {})
    for group in groups:
        for vip in (one for one in group.table["resource"] if "." in one.get("address", "")):
            if [link["kind"] for link in links.values()] == ["broadcast"]:
                card = vip["interface"]
                cards = card if isinstance(card, dict) else dict.fromkeys(group.table["nodes"], card)
                if name := _on_interface(reading, group.line, cards, 4, seen):
                    text = "so that one broken cable fences nobody. Delete it if the nodes have no own address there"
                    reading.note(group.line, f"link {name} is new, {text}")


def _on_interface(reading: Reading, line: Line, cards: dict[str, str], version: int, seen: list[object]) -> str:
    if len(cards) < 2 or "lo" in cards.values() or any(pair in seen for pair in cards.items()):
        return ""
    seen += cards.items()
    first = next(iter(cards.values()))
    kind = {"kind": "broadcast"} if version == 4 else {"kind": "multicast", "group": IPV6_GROUP}
    return _add(
        reading, line, first, {**kind, "interface": cards if set(cards.values()) - {first} else first}, [*cards]
    )


def _add(reading: Reading, line: Line, name: str, table: Values, nodes: list[str]) -> str:
    links = reading.tables.get("link", {})
    if sum("nodes" not in link for link in links.values()) >= MOST_LINKS:
        reading.note(line, f"this network gets no link, because {MOST_LINKS} links are enough")
        return ""
    if not links:
        reading.note(line, f"hamgr does not use VRRP. Allow UDP port {DEFAULT_LINK_PORT} between the nodes")
    if len(nodes) < len(reading.tables["node"]):
        table["nodes"] = nodes
    name = name_for(name, links)
    reading.put(line, "link", name, value=table)
    return name


def _address(reading: Reading, entry: Entry, word: str) -> str:
    if allowed := check_address(word := word.partition("/")[0]):
        reading.wrong(entry.line, describe(word), allowed)
        return ""
    return normal(word)


def _unicast(reading: Reading, router: list[Instance], seen: list[object]) -> None:
    line = next(entry.line for one in router if (entry := one.entry.one("unicast_peer")))
    own: dict[str, str] = {}
    peers: dict[str, set[str]] = {one.node.name: set() for one in router}
    for one in router:
        source, items = one.entry.one("unicast_src_ip", "mcast_src_ip"), one.entry.items("unicast_peer")
        if not one.node.is_guessed:
            for item in items:
                words = [item.word, *(word for word in item.args if not check_address(word))]
                peers[one.node.name] |= {_address(reading, item, word) for word in words} - {""}
            if source and (address := _address(reading, source, source.value)):
                own[one.node.name] = address
    everyone = set(own.values()).union(*peers.values())
    if len(router) < 2 or everyone in seen:
        return
    seen.append(everyone)
    name = _add(reading, line, "lan", {"kind": "udp"}, [*peers])
    for node in peers if name else ():
        table = reading.tables["node"][node]
        if node not in own:
            # A node's address is the one that only the others name.
            left = everyone - set(own.values()) - peers[node]
            subject = node if name == "lan" else f"{node}.{name}"
            question = Question(f"Address of {node} on link {name}", "--address", check_address, subject)
            own[node] = left.pop() if len(left) == 1 else reading.ask(question)
        table.setdefault("address", {})[name] = own[node] = own[node] and normal(own[node])
        if not own[node]:
            reading.mark(line, f"fill in the address of {node} on link {name} (--address {subject}=IP)", table)
    strangers = everyone - set(own.values())
    if name and len(strangers) > list(own.values()).count(""):
        text = "If keepalived runs there, it will take the address too. Import that node as well"
        reading.mark(line, f"no node has the peer address {', '.join(sorted(strangers))}. {text}")
