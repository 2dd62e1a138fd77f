"""Cures that need a cable, a device or a third host. Each function offers those that fit, the likeliest first."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from hamgr.config import known_agents
from hamgr.config.durations import show
from hamgr.config.model import Config
from hamgr.core.cluster import Algorithm, QuorumLoss
from hamgr.core.effects import Kind
from hamgr.faults.agents import LIARS
from hamgr.faults.catalogue import Verb
from hamgr.faults.topology import Device, DeviceKind, Topology
from hamgr.machine import words
from hamgr.what_if.changes import Changes, Cure
from hamgr.what_if.harm import Verdict
from hamgr.what_if.times import completed

Offer = tuple[Cure, ...]

SPARE = "198.18"
"""The made-up networks lie in a range that is reserved for tests (RFC 2544)."""

NEW = "what-if"
"""Begins the names of made-up hardware."""


def listed(names: Iterable[str], one: str = "", several: str = "") -> str:
    """As in "a is" and "a, b and c are"."""
    found = list(names)
    text = words.first_few(found, 4) if len(found) > 5 else words.listed(found)
    return f"{text} {several if len(found) > 1 else one}".strip()


def _targets(verdict: Verdict, verb: Verb) -> list[str]:
    return [fault.words[0] for fault in verdict.faults if fault.verb is verb]


# -- fencing ----------------------------------------------------------------------------------------------------


def for_fencing(verdict: Verdict) -> Iterator[Offer]:
    topology, config, damage = verdict.topology, verdict.config, verdict.damage
    victims = [name for name in config.spec.names if any(f"for {name} to be off" in one for one in verdict.run.waits)]
    devices = [one for one in topology.devices.values() if one.node in victims]
    if bare := [node.name for node in config.spec.nodes if not node.fence_levels and node.name in victims]:
        bare = [node.name for node in config.spec.nodes if not node.fence_levels]
        yield (_new_level(config, bare, f"{listed(bare, 'has', 'have')} no fence device", "Add a BMC or a PDU"),)
    yield from _patience(verdict, devices)
    for kind in (DeviceKind.REFUSED, DeviceKind.HUMAN, DeviceKind.ASKS_VICTIM):
        if any(one.kind is kind for one in devices):
            alike = [one for one in topology.devices.values() if one.kind is kind]
            weakness = f"{listed((one.name for one in alike), 'needs', 'need')} {kind.value}"
            yield (_new_level(config, [one.node for one in alike], weakness, "Add a BMC or a PDU as the next level"),)
    for feed in (topology.feeds[name] for name in _targets(verdict, Verb.POWER_FAIL)):
        movable = [one for one in feed.devices if topology.devices[one].kind is not DeviceKind.ON_BOARD]
        if own := [one for one in movable if topology.devices[one].node in feed.nodes]:
            nodes = listed(dict.fromkeys(topology.devices[one].node for one in own))
            weakness = f"{listed(own, 'is', 'are')} on the power feed {feed.name}, like {nodes}"
            changes: Changes = {
                ("power", feed.name, "devices"): [one for one in feed.devices if one not in own],
                ("power", f"{NEW}-for-{feed.name}"[:63], "devices"): own,
            }
            yield (Cure(weakness, "Put a fence device on another feed than its node", changes),)
    if any(one.site in _targets(verdict, Verb.SITE_LOST) or damage.sites_cut for one in devices):
        yield from _watchdogs(config, "No other site can fence the nodes of a site that is lost or cut off")
    elif any(_has_no_power(verdict, one) for one in devices):
        yield from _watchdogs(config, "A node without power can't be fenced, because its BMC has none either")
    elif devices:
        yield (_second_level(verdict, devices),)
    if victims:
        yield from _watchdogs(config, "Nothing else stops a node that can't be fenced")


def _has_no_power(verdict: Verdict, device: Device) -> bool:
    is_dead = device.name in verdict.damage.devices_dead and device.name not in _targets(verdict, Verb.FENCE_FAILS)
    return is_dead and device.kind is DeviceKind.ON_BOARD and device.node in verdict.damage.nodes_off


def _patience(verdict: Verdict, devices: list[Device]) -> Iterator[Offer]:
    times = completed(verdict.config, verdict.setting.times).fence
    for one in verdict.config.fence_devices:
        if one.timeout_given and times[one.name] > one.timeout and any(one.name == other.name for other in devices):
            weakness = f"{one.name} needs {show(times[one.name])}, and its timeout is {show(one.timeout)}"
            enough = show(round(2 * times[one.name] + 1))
            yield (Cure(weakness, f'Set timeout = "{enough}"', {("fence", one.name, "timeout"): enough}),)


def _second_level(verdict: Verdict, devices: list[Device]) -> Cure:
    topology, config = verdict.topology, verdict.config
    advice = "Add a second fence level that another network reaches, such as a PDU"
    dark = {network for _, network in verdict.damage.cables}
    for network in (topology.networks[one.network] for one in devices if one.network in dark):
        there = [one.name for one in topology.devices.values() if _switch_of(topology, one.network) == network.switch]
        weakness = f"{listed(there, 'hangs', 'hang')} on the switch {network.switch}"
        return _new_level(config, config.spec.names, weakness, advice)
    return _new_level(config, config.spec.names, "One failed fence device is enough to stop a takeover", advice)


def _switch_of(topology: Topology, network: str) -> str:
    return topology.networks[network].switch if network else ""


def _new_level(config: Config, nodes: Iterable[str], weakness: str, advice: str) -> Cure:
    changes: Changes = {}
    for node in nodes:
        level = 1 + max((one.level for one in config.fence_devices if one.node == node), default=0)
        changes["fence", f"{NEW}-{config.spec.rank(node) + 1}-{level}"] = _pdu(config, node, level)
    return Cure(weakness, advice, changes)


def _pdu(config: Config, node: str, level: int) -> dict[str, object]:
    options = {"ip": f"{SPARE}.{10 + level}.10", "plug": str(config.spec.rank(node) + 1)}
    return {"node": node, "agent": "fence_apc_snmp", "level": level, "options": options}


def _watchdogs(config: Config, weakness: str) -> Iterator[Offer]:
    changes: Changes = {}
    for node in (name for name in config.spec.names if name not in config.watchdogs):
        changes |= {("node", node, "watchdog"): "/dev/watchdog", ("node", node, "watchdog_timeout"): "10s"}
    cures = [Cure(weakness, "Give each node a watchdog (docs/watchdog.md)", changes)] * bool(changes)
    if offer := (*cures, *[_arbiter(config)] * config.spec.two_node):
        yield offer


def for_liars(verdict: Verdict) -> Iterator[Offer]:
    config = verdict.config
    if liars := [one for one in config.fence_devices if known_agents.name(one) in LIARS]:
        weakness = f"{listed((one.name for one in liars), 'says', 'say')} off without switching anything"
        changes: Changes = {("fence", one.name): _pdu(config, one.node, one.level) for one in liars}
        yield (Cure(weakness, "Use a real fence device", changes),)


# -- votes ------------------------------------------------------------------------------------------------------


def _arbiter(config: Config) -> Cure:
    changes: Changes = {("arbiter", "address"): f"{SPARE}.1.10", ("timing", "lease"): None}
    changes |= {("cluster", key): None for key in ("two_node", "wait_for_all", "fence_delay", "fence_delay_random")}
    changes["quorum", "auto_tie_breaker"] = None
    so = "so no watchdog counts, and a split is a race" if config.spec.two_node else "which could decide a tie"
    return Cure(f"The cluster has no arbiter, {so}", "Add an arbiter on a third host (docs/arbiter.md)", changes)


def for_shoot_out(verdict: Verdict) -> Iterator[Offer]:
    if verdict.config.arbiter is None:
        yield (_arbiter(verdict.config),)


def for_quorum(verdict: Verdict) -> Iterator[Offer]:
    topology, config, damage = verdict.topology, verdict.config, verdict.damage
    yield from for_links(verdict)
    yield from for_shoot_out(verdict)
    for feed in (topology.feeds[name] for name in _targets(verdict, Verb.POWER_FAIL)):
        if feed.arbiter and (feed.nodes or feed.switches):
            weakness = f"The arbiter is on the power feed {feed.name}, like {listed((*feed.nodes, *feed.switches))}"
            yield (Cure(weakness, "Put it on a feed of its own", {("power", feed.name, "arbiter"): None}),)
    shared = {_switch_of(topology, one) for one in topology.arbiter_networks} & _link_switches(topology)
    if shared and {network for _, network in damage.cables} >= set(topology.arbiter_networks):
        changes: Changes = {("arbiter", "addresses"): None, ("arbiter", "address"): f"{SPARE}.1.10"}
        weakness = f"The arbiter hangs on the switch {listed(sorted(shared))}, like the heartbeats"
        yield (Cure(weakness, "Let the nodes reach it over another network", changes),)
    may_decide = config.arbiter is not None and not damage.arbiter_down and len(config.spec.nodes) > 2
    if may_decide and config.spec.algorithm is Algorithm.FFSPLIT:
        advice = 'Set algorithm = "lms" in [quorum]; the cluster then needs all nodes while the arbiter is down'
        yield (Cure("The arbiter's one vote is too little", advice, {("quorum", "algorithm"): "lms"}),)
    stopped = verdict.told(Kind.GROUP_STOPPING, "the quorum is lost")
    if stopped and config.spec.on_quorum_loss is QuorumLoss.STOP and not config.watchdogs:
        advice = 'Set on_quorum_loss = "freeze", if you trust your fencing (docs/quorum.md)'
        yield (Cure("A node without a quorum stops its groups", advice, {("cluster", "on_quorum_loss"): "freeze"}),)


# -- links and power --------------------------------------------------------------------------------------------


def _link_switches(topology: Topology) -> set[str]:
    return {_switch_of(topology, network) for network in topology.link_networks.values()}


def for_links(verdict: Verdict) -> Iterator[Offer]:
    topology, config = verdict.topology, verdict.config
    links, switches = list(topology.link_networks), _link_switches(topology)
    dark = {network for _, network in verdict.damage.cables}
    if len(switches) != 1 or len(links) < len(config.links) or not dark >= set(topology.link_networks.values()):
        return
    (switch,) = switches
    weakness = (
        f"The links {listed(links)} hang on one switch, {switch}" if links[1:] else f"{links[0]} is the only link"
    )
    last = topology.networks[topology.link_networks[links[-1]]]
    if len(last.links) < len(links):
        told = next(one for one in config.switches if one.name == switch)
        rest = [one for one in (*told.links, *told.subnets) if one not in (*last.links, *last.subnets)]
        advice = f"Put {last.name} on another switch, or on a direct cable"
        yield (Cure(weakness, advice, {("switch", switch, "networks"): rest}),)
        return
    changes: Changes = {("link", NEW): {"kind": "udp"}}
    for number, node in enumerate(config.spec.names, 1):
        changes["node", node, "address", NEW] = f"{SPARE}.2.{number}"
    yield (Cure(weakness, "Add a link over another switch, or over a direct cable", changes),)


def for_power(verdict: Verdict) -> Iterator[Offer]:
    for feed in (verdict.topology.feeds[name] for name in _targets(verdict, Verb.POWER_FAIL)):
        if len(fed := [*feed.nodes, *(f"the switch {one}" for one in feed.switches)]) > 1 or feed.switches:
            second = {"nodes": list(feed.nodes), "switches": list(feed.switches), "devices": list(feed.devices)}
            weakness = f"{listed(fed, 'has', 'have')} only the power feed {feed.name}"
            advice = "Add a second power supply on another feed"
            yield (Cure(weakness, advice, {("power", f"{NEW}-beside-{feed.name}"[:63]): second}),)
