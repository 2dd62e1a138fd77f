"""`kind = "bind"`: a bind mount, which shows a directory of the shared disk at a second place."""

from __future__ import annotations

import os

from hamgr.config.model import ResourceConfig
from hamgr.resources.filesystem.kind import check_directory, check_mount_options
from hamgr.resources.resource import Option, Resource, ResourceKind, Surroundings


def _check_source(value: str) -> str:
    return "" if os.path.isabs(value) else "the absolute path of a directory"


def _build(config: ResourceConfig, surroundings: Surroundings) -> Resource:
    from hamgr.resources.filesystem.bind import Bind

    return Bind(config, surroundings)


KIND = ResourceKind(
    (
        Option("source", str, required=True, check=_check_source),
        Option("directory", str, required=True, check=check_directory),
        Option("options", str, check=check_mount_options),
        Option("force_unmount", bool, default=True),
    ),
    _build,
)
