"""What the admin service tells from the configuration: where the nodes listen, the groups' addresses, the text."""

from __future__ import annotations

import asyncio
import ipaddress

from hamgr import __version__
from hamgr.admin.roles import Caller
from hamgr.config.addresses import with_port
from hamgr.config.change.switch_config import previous_of
from hamgr.config.model import Config
from hamgr.core.status import Status
from hamgr.machine.text import read_bytes
from hamgr.v1 import admin_pb2 as pb


class DescriptionHandler:
    def __init__(self, config: Config) -> None:
        self._config = config
        self._addresses = {
            group.name: [str(one.options["address"]).partition("/")[0] for one in group.resources if one.kind == "vip"]
            for group in config.groups
        }

    def describe(self, status: Status, caller: Caller) -> pb.Description:
        config = self._config
        return pb.Description(
            cluster=status.cluster,
            node=status.node,
            coordinator=status.coordinator,
            version=__version__,
            caller=caller.name,
            role=caller.role,
            nodes=[pb.NodeEndpoints(name=node, endpoints=endpoints(config, node)) for node in config.spec.names],
        )

    async def config(self) -> pb.ConfigText:
        config = self._config
        try:
            previous = await asyncio.to_thread(read_bytes, previous_of(config.path))
        except OSError:
            previous = b""
        return pb.ConfigText(text=config.text, digest=config.digest, path=str(config.path), previous=previous)

    def with_addresses(self, status: pb.ClusterStatus) -> pb.ClusterStatus:
        for group in status.groups:
            group.addresses.extend(self._addresses.get(group.name, ()))
        return status


def endpoints(config: Config, node: str) -> list[str]:
    """Where a client may reach the node. One that listens everywhere has its links' addresses, or else its name."""
    if config.admin is None or node not in config.admin.listen:
        return []
    address, port = config.admin.listen[node]
    if not ipaddress.ip_address(address).is_unspecified:
        return [with_port(address, port)]
    of_links = dict.fromkeys(link.addresses[node] for link in config.links if node in link.addresses)
    hosts = [one for one in of_links if not one.startswith("fe80:")]
    return [with_port(host, port) for host in hosts or [node]]
