"""What is allowed for fence devices and will hurt one night: nobody is fenced, or who counts as off lives on."""

from __future__ import annotations

from collections.abc import Iterator

from hamgr.config import known_agents, secrets
from hamgr.config.advice.networks import usual_network
from hamgr.config.durations import show
from hamgr.config.model import DEFAULT_FENCE_DELAY, Config, FenceDeviceConfig
from hamgr.config.tables.fabric_fence import alone, shuts_out_only

_FENCE_ADDRESS_OPTIONS = ("ip", "ipaddr", "ipaddress")

_WEAK_AGENTS = {
    "fence_dummy": (
        "fence_dummy turns nothing off, but reports success. Node {node} can then run its groups at the same time as "
        "another node. Use it in tests only"
    ),
    "fence_hamgr_null": (
        "fence_hamgr_null turns nothing off, but reports success. Node {node} can then run its groups at the same "
        "time as another node. Use it in tests only"
    ),
    "fence_hamgr_ssh": (
        "fence_hamgr_ssh is weaker than a power switch: it asks node {node} to stop, and takes silence as proof. If "
        "{node} hangs or is unreachable, fencing fails and its groups stay down. Add a device that works without "
        "{node}"
    ),
    "fence_hamgr_disk": (
        "fence_hamgr_disk is weaker than a power switch: node {node} must confirm its own reset. If {node} has lost "
        "its power or the disk, fencing fails and its groups stay down. Add a device that works without {node}"
    ),
    "fence_hamgr_stonith": (
        "fence_hamgr_stonith believes what the plug-in says, and can't read the power state. If the plug-in is "
        "wrong, node {node} and another node can run the same groups. Use an agent of the package fence-agents if "
        "one fits the device"
    ),
}
"""Agents that may be wrong, or can't help when it matters, and what that leads to."""

_MANUAL = "fence_hamgr_manual"

PROOF_TIME = 4.0
"""Seconds: the default of fence_hamgr_ssh's option proof_time."""

PROVEN_DEADTIMES, LONGEST_PROVEN = 2, 10.0
"""Of a shared disk, as `hamgr disk init` makes it; the second in seconds."""

_WITHOUT_ON = {
    "fence_hamgr_disk": "a poison pill only resets the node, which then boots by itself",
    "fence_hamgr_ssh": "after a reset the node boots by itself, and after a power-off it stays off",
    "fence_hamgr_manual": "an administrator must switch the node on",
}
"""Agents that can't switch a node on again, and what comes of it."""


def _unprotected(config: Config) -> list[str]:
    """The nodes whose groups wait for an administrator when they fail. No watchdog counts in a two_node cluster."""
    watched = () if config.spec.two_node else config.watchdogs
    return [node.name for node in config.spec.nodes if node.fence_levels == 0 and node.name not in watched]


def warnings(config: Config) -> Iterator[tuple[str, str]]:
    for node in _unprotected(config):
        yield (
            f"node.{node}",
            f"no fence device for node {node}. If it fails, its groups stay down until you run `hamgr fence "
            f'ack {node}`. Add [fence.NAME] with node = "{node}"',
        )
    for device in config.fence_devices:
        yield from _of_device(config, device)


def _of_device(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    agent = known_agents.name(device)
    if agent in known_agents.SWITCHES_NOTHING:
        yield from _switches_nothing(config, device)
    if device.options.get("missing_as_off", "0") != "0":
        yield (
            f"fence.{device.name}.options.missing_as_off",
            "with this option, the agent reports an unknown or misspelled machine as off. hamgr does not accept "
            f"that, so {device.node} is fenced only if another device of this level knows it. Remove the option",
        )
    if agent in _WEAK_AGENTS:
        yield f"fence.{device.name}.agent", _WEAK_AGENTS[agent].format(node=device.node)
    yield from _stays_off(config, device)
    if agent == _MANUAL:
        yield from _manual(config, device)
    if agent == "fence_hamgr_disk" and not any(link.reset and device.node in link.nodes for link in config.links):
        yield (
            f"fence.{device.name}.agent",
            f"node {device.node} would ignore a poison pill, because it has no disk link with `reset`. Add reset = "
            '"/proc/sysrq-trigger" to the link with the same device',
        )
    if shuts_out_only(device) and alone(config, device):
        yield f"fence.{device.name}.agent", _shut_out(device)
    if agent == "fence_hamgr_ssh":
        yield from _proof(config, device)  # it must be on the victim's own links
    else:
        yield from _on_own_link(config, device)


def _stays_off(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    agent = known_agents.name(device)
    if config.fence_reboots and agent in _WITHOUT_ON:
        yield (
            f"fence.{device.name}.agent",
            f'fence_action = "reboot" switches nothing on with {agent}: {_WITHOUT_ON[agent]}. To have node '
            f"{device.node} switched on, add a power switch to the same level",
        )
    elif config.fence_reboots and agent in known_agents.WITHOUT_POWER and _nobody_switches_on(config, device):
        yield (
            f"fence.{device.name}.agent",
            f'fence_action = "reboot" switches nothing on with {agent}. To have node {device.node} switched on, add a '
            "power switch to the same level",
        )


def _on_own_link(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    address = next((device.options[o] for o in _FENCE_ADDRESS_OPTIONS if o in device.options), "")
    network = usual_network(address)
    for link in config.links:
        if network and network == usual_network(link.addresses.get(device.node, "")):
            yield (
                f"fence.{device.name}.options",
                f"the fence device {address} and link {link.name} of node {device.node} are in one network. If that "
                "network fails, the node looks dead and can't be fenced, so its groups stay down. Put the device on "
                "another network",
            )


def passwords(config: Config) -> Iterator[tuple[str, str]]:
    """Those that stand in the file itself."""
    if config.path.is_dir():
        return  # Heartbeat's files have no other place for them
    for name, option, instead in secrets.inline(config):
        yield (
            f"fence.{name}.options.{option}",
            "anyone who can read this file on any node can read this password. Move it to a separate file with mode "
            f"0600 on each node, and set {instead}",
        )


def delays(config: Config) -> Iterator[tuple[str, str]]:
    """It keeps two nodes from switching each other off, if no device is slower."""
    spec = config.spec
    if not spec.two_node:
        if spec.fence_delay != DEFAULT_FENCE_DELAY or spec.fence_delay_random:
            yield (
                "cluster.fence_delay",
                "has no effect, because only one side of this cluster can have a majority and fence. Remove it",
            )
        return
    if not (spec.fence_delay or spec.fence_delay_random or any(node.level_delay(0) for node in spec.nodes)):
        yield (
            "cluster.fence_delay",
            "neither node waits before it fences. If the nodes lose contact, they can switch each other off. Set "
            "fence_delay, or set a delay on the devices of the node that should survive",
        )
    for device in config.fence_devices:
        least = _least_time(config, device)
        lead = max((spec.lead(node, device.node) for node in spec.names if node != device.node), default=0.0)
        if 0 < lead <= least:
            yield (
                f"fence.{device.name}",
                f"this device needs at least {show(least)}, but {device.node} waits only {show(lead)} before it "
                "fences. If the nodes lose contact, they can switch each other off. Set cluster.fence_delay above "
                f"{show(least)}, or add [arbiter] on a third host",
            )


def _least_time(config: Config, device: FenceDeviceConfig) -> float:
    """Seconds that an off surely takes, by what is configured."""
    agent = device.agent.rpartition("/")[2]
    if agent == "fence_hamgr_disk":
        return min(PROVEN_DEADTIMES * config.spec.timing.deadtime, LONGEST_PROVEN)
    waits = ("proof_time",) if agent == "fence_hamgr_ssh" else ("delay", "power_wait")
    known = {"proof_time": str(PROOF_TIME)} | device.options
    return sum(_number(known.get(option, "0")) for option in waits)


def _number(text: str) -> float:
    try:
        return float(text)
    except ValueError:
        return 0.0  # the agent says so itself


def _shut_out(device: FenceDeviceConfig) -> str:
    agent, node = known_agents.name(device), device.node
    weaker = f"{agent} is weaker than a power switch: it shuts node {node} out of its disks, but {node} keeps running"
    ends = f"Its addresses and services stop only when {node} notices that, or when its guard stops them"
    if agent in known_agents.FABRIC and not device.unfence:
        ends += f". Node {node} stays shut out until you let it in (with unfence = true, it does that itself)"
    return f"{weaker}. {ends}. Add a power switch to the same level, or give {node} a watchdog"


def _nobody_switches_on(config: Config, device: FenceDeviceConfig) -> bool:
    level = [other for other in config.fence_devices if (other.node, other.level) == (device.node, device.level)]
    return all(known_agents.name(other) in known_agents.WITHOUT_POWER | _WITHOUT_ON.keys() for other in level)


def _switches_nothing(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    """Of use only before a device that does, in the order of the file."""
    agent, node = known_agents.name(device), device.node
    level = [other for other in config.fence_devices if (other.node, other.level) == (node, device.level)]
    behind = level[level.index(device) + 1 :]
    why = f"{agent} proves nothing about node {node}, because {known_agents.SWITCHES_NOTHING[agent]}"
    if all(known_agents.name(other) in known_agents.SWITCHES_NOTHING for other in level):
        yield f"fence.{device.name}.agent", f"{why}. This level can never fence the node. Add a power switch"
    elif agent == "fence_heuristics_ping" and not behind:
        yield (
            f"fence.{device.name}.agent",
            f"{why}. As the last device of its level it has no effect. Put it before the others",
        )


def _manual(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    """A human is the last level of a node, and alone there."""
    others = [other for other in config.fence_devices if other.node == device.node and other != device]
    if not others:
        yield (
            f"fence.{device.name}.agent",
            f"node {device.node} has only manual fencing. If it fails, its groups stay down until you run `hamgr "
            f"fence ack {device.node}`. Add a device at a lower level",
        )
    elif any(other.level == device.level for other in others):
        yield (
            f"fence.{device.name}.level",
            f"level {device.level} of node {device.node} never succeeds. All devices of a level must succeed, and "
            f"{_MANUAL} needs an administrator. Put it alone in the last level",
        )


def _proof(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    """An address that is not watched may be where the victim lives on."""
    named = f"{device.options.get('ip', '')} {device.options.get('proof_addresses', '')}".replace(",", " ").split()
    watched = {word for name in named for word in (name, name.rpartition(":")[0].strip("[]"))}
    for link in config.links:
        address = link.addresses.get(device.node, "").partition("%")[0]
        if address and address not in watched:
            yield (
                f"fence.{device.name}.options.proof_addresses",
                f"{address} of link {link.name} is not in the list. Node {device.node} could count as off while it "
                "still answers there. Add the address",
            )
