"""`kind = "filesystem"`: a file system that is mounted on one machine at a time."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterable, Mapping

from hamgr.config.kinds import Fact
from hamgr.config.model import OptionValue, ResourceConfig
from hamgr.config.problems import describe
from hamgr.resources.program_options import SEARCHED
from hamgr.resources.resource import Option, Resource, ResourceKind, Surroundings

_ON_DISK = re.compile(r"/dev/.+|(PART)?(LABEL|UUID)=.+|-[LU]\s*[^\s-].*")
"""A local file system. The options are mount's own, as OCF's Filesystem takes them."""

_OF_SERVER = re.compile(r"//[^/]+/.+|.*:.*|[^/=]+@[^/=]*=/.*|tmpfs")
"""CIFS; NFS and most others; CephFS by user, cluster and file system."""

_NAME = re.compile(r"(?!dev/|(sd|hd|vd|xvd)[a-z]+\d*$|(nvme|mmcblk|loop|md|dm-|drbd|nbd)\d)[\w.-]+(/[\w. -]+)*")
"""But not what is a block device without its /dev."""

NAMED = ("virtiofs", "9p", "zfs")
"""Types whose mount takes a name: a tag, or a data set as "tank/data"."""


def _check_device(value: str) -> str:
    # A path elsewhere would be a link, or a file on a disk that may hang.
    if _ON_DISK.fullmatch(value) or _OF_SERVER.fullmatch(value) or _NAME.fullmatch(value):
        return ""
    return 'a path below /dev, "LABEL=...", "UUID=...", or what the file system\'s mount takes, as "server:/export"'


def check_directory(value: str) -> str:
    return "" if os.path.isabs(value) and os.path.normpath(value) != "/" else "the absolute path of a directory"


def _check_options(value: str) -> str:
    if {"bind", "rbind"} & set(value.split(",")):
        return 'options without bind; a bind mount is a resource with kind = "bind"'
    return check_mount_options(value)


def check_mount_options(value: str) -> str:
    return "" if not set(value) & set(" \t") else 'options of mount(8) with commas and no blanks, as "noatime,nodev"'


def _problems_here(options: Mapping[str, OptionValue]) -> Iterable[Fact]:
    """The device may be on the other node now (DRBD, iSCSI), so that it is looked for at a start only."""
    directory = options.get("directory")
    if isinstance(directory, str) and os.path.exists(directory) and not os.path.isdir(directory):
        yield "directory", f"{describe(directory)}, which is not a directory", "a directory, or nothing there yet"
    fstype, device = options.get("fstype"), str(options.get("device", ""))
    if not _ON_DISK.fullmatch(device) and not _OF_SERVER.fullmatch(device) and fstype not in NAMED:
        allowed = f"a path below /dev; a name alone is for the types {', '.join(NAMED)}"
        yield "device", f"{describe(device)}, and {f'fstype {describe(fstype)}' if fstype else 'no fstype'}", allowed
    for program in ("mount", "umount", *(["fsck"] if options.get("fsck") else [])):
        if shutil.which(program, path=SEARCHED) is None:
            yield "device", f"no {program} on this machine", f"{program} in {SEARCHED}"
    if fstype in ("nfs", "nfs4", "cifs") and shutil.which(f"mount.{fstype}", path=SEARCHED) is None:
        yield "fstype", describe(fstype), f"a type whose mount.{fstype} is on this machine"


def _build(config: ResourceConfig, surroundings: Surroundings) -> Resource:
    from hamgr.resources.filesystem.filesystem import Filesystem

    return Filesystem(config, surroundings)


KIND = ResourceKind(
    (
        Option("device", str, required=True, check=_check_device),
        Option("directory", str, required=True, check=check_directory),
        Option("fstype", str),
        Option("options", str, check=_check_options),
        Option("force_unmount", bool, default=True),
        Option("fsck", bool, default=False),
        Option("probe", bool, default=False),
    ),
    _build,
    _problems_here,
)
