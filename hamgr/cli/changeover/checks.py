"""Checks that hamgrd can run on this machine beside the old manager."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path

from hamgr.cli.setup.checks import try_devices
from hamgr.cli.setup.dialogue import say
from hamgr.config.model import Config
from hamgr.config.problems import ConfigError
from hamgr.config.source import Loaded
from hamgr.fencing.trial import Hearing
from hamgr.health import node_check
from hamgr.machine import processes


def check_machine(loaded: Loaded) -> None:
    """As `hamgr check --node` and `fence-test --here`. Raises ConfigError and Failed."""
    config, node = loaded.config, loaded.node
    if mistakes := node_check.mistakes(config, node):
        raise ConfigError(tuple(map(loaded.located, mistakes)))
    for warning in (*loaded.warnings, *map(loaded.located_warning, node_check.warnings(config, node))):
        say(str(warning))
    try_devices(config, node, [name for name in config.spec.names if name != node], Hearing.HEARD)


def shared_links(config: Config, node: str) -> Iterator[str]:
    """On a port or a serial line that both use, hamgrd would take Heartbeat's packets away."""
    held = _held_by_heartbeat()
    ports = {port for socket, port in _udp_ports() if socket in held}
    file = config.path / "hamgr.toml" if config.path.is_dir() else config.path
    for link in config.links:
        if link.kind in ("udp", "broadcast", "multicast") and link.port in ports:
            yield (
                f"Heartbeat uses UDP port {link.port}. Set `port = {link.port + 1}` under [link.{link.name}]"
                f" in {file} on all nodes, and open that port in your firewall"
            )
        elif link.kind == "serial" and node in link.devices and str(Path(link.devices[node]).resolve()) in held:
            yield f"Heartbeat uses {link.devices[node]}. Leave out link {link.name} until the change-over is finished"


def _held_by_heartbeat() -> set[str]:
    found = set()
    for process in processes.all_alive():
        for file in Path(f"/proc/{process.pid}/fd").glob("*") if process.name == "heartbeat" else ():
            with contextlib.suppress(OSError):
                found.add(str(file.readlink()))
    return found


def _udp_ports() -> Iterator[tuple[str, int]]:
    """Each socket, as /proc/PID/fd names it, with its port (proc_net(5))."""
    for table in filter(Path.exists, (Path("/proc/net/udp"), Path("/proc/net/udp6"))):
        for fields in map(str.split, table.read_text().splitlines()[1:]):
            yield f"socket:[{fields[9]}]", int(fields[1].rpartition(":")[2], 16)
