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
        "fence_dummy turns nothing off and says that it did: a node {node} that still lives "
        "can run its groups beside the survivor; use it in tests only"
    ),
    "fence_hamgr_null": (
        "fence_hamgr_null turns nothing off and says that it did: a node {node} that still lives "
        "can run its groups beside the survivor; use it in tests only"
    ),
    "fence_hamgr_ssh": (
        "fence_hamgr_ssh is weaker than a power switch: node {node} itself says that it dies, and silence proves it; "
        "when {node} hangs or can't be reached it is not fenced, and its groups stay down; "
        "it should have a device that needs nothing of {node} as well"
    ),
    "fence_hamgr_disk": (
        "fence_hamgr_disk is weaker than a power switch: node {node} itself says that it dies; when {node} is without "
        "power or has lost the disk it is not fenced, and its groups stay down; "
        "it should have a device that needs nothing of {node} as well"
    ),
    "fence_hamgr_stonith": (
        "fence_hamgr_stonith believes what the plug-in says, for nothing can be read back: a node {node} that still "
        "lives can run its groups beside the survivor; use an agent of fence-agents if there is one for the device"
    ),
}
"""Agents that may be wrong, or can't help when it matters, and what that leads to."""

_MANUAL = "fence_hamgr_manual"

PROOF_TIME = 4.0
"""Seconds: the default of fence_hamgr_ssh's option proof_time."""

PROVEN_DEADTIMES, LONGEST_PROVEN = 2, 10.0
"""Of a shared disk, as `hamgr disk init` makes it; the second in seconds."""

_WITHOUT_ON = {
    "fence_hamgr_disk": "a node that swallowed its pill was only reset, and boots by itself",
    "fence_hamgr_ssh": "a node that was reset by it boots by itself, and one that was powered off stays off",
    "fence_hamgr_manual": "a human switches the node on",
}
"""Agents that can't switch a node on again, and what comes of it."""


def warnings(config: Config) -> Iterator[tuple[str, str]]:
    for node in config.spec.nodes:
        if node.fence_levels == 0:
            yield (
                f"node.{node.name}",
                f"no fence device for node {node.name}: when it dies, its groups stay down until an operator says "
                f'`hamgr fence ack {node.name}`; add [fence.NAME] with node = "{node.name}"',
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
            "a machine that the device does not know reads off, also when its name is wrong: that does not count,"
            f" and {device.node} is not fenced unless another device of its level knows it; leave the option out",
        )
    if agent in _WEAK_AGENTS:
        yield f"fence.{device.name}.agent", _WEAK_AGENTS[agent].format(node=device.node)
    yield from _stays_off(config, device)
    if agent == _MANUAL:
        yield from _manual(config, device)
    if agent == "fence_hamgr_disk" and not any(link.reset and device.node in link.nodes for link in config.links):
        yield (
            f"fence.{device.name}.agent",
            f"node {device.node} would do nothing for a poison pill: it has no link of kind disk with `reset`; add "
            'reset = "/proc/sysrq-trigger" to the link with the same device',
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
            f'fence_action = "reboot" switches nothing on with {agent}: {_WITHOUT_ON[agent]}; for the rest, give '
            f"node {device.node} a device that can, in the same level",
        )
    elif config.fence_reboots and agent in known_agents.WITHOUT_POWER and _nobody_switches_on(config, device):
        yield (
            f"fence.{device.name}.agent",
            f'fence_action = "reboot" switches nothing on with {agent}: {device.node} stays as it is; give it a'
            " device that switches its power, in the same level",
        )


def _on_own_link(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    address = next((device.options[o] for o in _FENCE_ADDRESS_OPTIONS if o in device.options), "")
    network = usual_network(address)
    for link in config.links:
        if network and network == usual_network(link.addresses.get(device.node, "")):
            yield (
                f"fence.{device.name}.options",
                f"the fence device on the node's own link: {address} and link {link.name} of node "
                f"{device.node} are in one network, and when that fails the node is both silent and can't be "
                "fenced, so its groups stay down; put the device on another network",
            )


def passwords(config: Config) -> Iterator[tuple[str, str]]:
    """Those that stand in the file itself."""
    if config.path.is_dir():
        return  # Heartbeat's files have no other place for them
    for name, option, instead in secrets.inline(config):
        yield (
            f"fence.{name}.options.{option}",
            "it stands in this file, and whoever reads that on any node has it; put it into a file of its own on each"
            f" node, mode 0600, and name that: {instead}",
        )


def delays(config: Config) -> Iterator[tuple[str, str]]:
    """It keeps two nodes from switching each other off, if no device is slower."""
    spec = config.spec
    if not spec.two_node:
        if spec.fence_delay != DEFAULT_FENCE_DELAY or spec.fence_delay_random:
            yield (
                "cluster.fence_delay",
                "has no effect: only one side of this cluster can have a majority, and no other fences; leave it out",
            )
        return
    if not (spec.fence_delay or spec.fence_delay_random or any(node.level_delay(0) for node in spec.nodes)):
        yield (
            "cluster.fence_delay",
            "nobody waits: two nodes that lose each other shoot at once, and both go; set fence_delay, or a delay for"
            " the devices of the node that shall survive",
        )
    for device in config.fence_devices:
        least = _least_time(config, device)
        lead = max((spec.lead(node, device.node) for node in spec.names if node != device.node), default=0.0)
        if 0 < lead <= least:
            yield (
                f"fence.{device.name}",
                f"an off takes at least {show(least)}, and {device.node} waits {show(lead)} before it shoots: when the"
                " nodes lose each other, it gives its order before it is off, and both go; set cluster.fence_delay"
                f" above {show(least)}, or add [arbiter] on a third host",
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
    weaker = f"{agent} is weaker than a power switch: it shuts node {node} out of its disks, and {node} runs on"
    ends = f"its addresses and services end only when {node} sees that, or by its guard"
    if agent in known_agents.FABRIC and not device.unfence:
        ends += f", and {node} stays shut out until somebody lets it in (unfence = true: {node} itself)"
    return f"{weaker}; {ends}; put a power switch into the same level, or give {node} a watchdog"


def _nobody_switches_on(config: Config, device: FenceDeviceConfig) -> bool:
    level = [other for other in config.fence_devices if (other.node, other.level) == (device.node, device.level)]
    return all(known_agents.name(other) in known_agents.WITHOUT_POWER | _WITHOUT_ON.keys() for other in level)


def _switches_nothing(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    """Of use only before a device that does, in the order of the file."""
    agent, node = known_agents.name(device), device.node
    level = [other for other in config.fence_devices if (other.node, other.level) == (node, device.level)]
    behind = level[level.index(device) + 1 :]
    why = f"{agent} proves nothing about node {node}, for {known_agents.SWITCHES_NOTHING[agent]}"
    if all(known_agents.name(other) in known_agents.SWITCHES_NOTHING for other in level):
        yield f"fence.{device.name}.agent", f"{why}: this level never fences it; add a device that switches it"
    elif agent == "fence_heuristics_ping" and not behind:
        yield f"fence.{device.name}.agent", f"{why}, and holds nobody back: put it before the others of its level"


def _manual(config: Config, device: FenceDeviceConfig) -> Iterator[tuple[str, str]]:
    """A human is the last level of a node, and alone there."""
    others = [other for other in config.fence_devices if other.node == device.node and other != device]
    if not others:
        yield (
            f"fence.{device.name}.agent",
            f"only a human fences node {device.node}: when it dies, its groups stay down until one says "
            f"`hamgr fence ack {device.node}`; add a device at a level before",
        )
    elif any(other.level == device.level for other in others):
        yield (
            f"fence.{device.name}.level",
            f"level {device.level} of node {device.node} never succeeds: {_MANUAL} does not by itself, and all devices "
            "of a level must; give it a level of its own, the last",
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
                f"{address} of link {link.name} is not among them: node {device.node} may live on there, and count as "
                "off; add it",
            )
