"""OCF agents that offer a promotion, but need Pacemaker for it."""

from __future__ import annotations

import re
from collections.abc import Iterator

from hamgr.config.model import Config

_NEEDS_PACEMAKER = re.compile(
    r"(?:ocf:)?(?:(?:heartbeat|rabbitmq)[:/])?(pgsql|galera|mysql|mariadb|redis|rabbitmq-cluster|rabbitmq-server-ha)"
)
"""Their replicas learn who is promoted from notifications, or from the attributes of other nodes."""


def warnings(config: Config) -> Iterator[tuple[str, str]]:
    for group in config.groups:
        for resource in group.resources:
            promotable = resource.kind == "ocf" and resource.options.get("promotable") is True
            if promotable and (agent := _NEEDS_PACEMAKER.fullmatch(str(resource.options.get("agent")))):
                yield (
                    f"group.{group.name}.resource.{resource.name}.promotable",
                    f"the agent {agent[1]} needs Pacemaker to tell it about the other nodes. Under hamgr, its replicas "
                    'do not follow the promoted node. Remove promotable, or set the roles with kind = "hook"',
                )
