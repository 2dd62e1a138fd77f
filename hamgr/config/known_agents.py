"""Fence agents of other projects whose success means less than it seems.

A name only takes credit away here; none is ever given for one.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:  # a fence agent imports this, and must start fast
    from hamgr.config.model import FenceDeviceConfig

SBD = "fence_sbd"
"""Its status tells what stands in the victim's slot of the disk, read or not."""

KEYS = frozenset({"fence_scsi", "fence_mpath"})
"""They take the victim's key from disks. A key that was never there looks the same afterwards, also on a disk that
anybody may write to."""

FABRIC = frozenset({"fence_brocade", "fence_cisco_mds", "fence_ifmib", "fence_sanbox2"})
"""They close a port of a switch."""

SWITCHES_NOTHING = {
    "fence_heuristics_ping": "it only tests the network of the fencing node",
    "fence_crosslink": "it assumes that a machine is off when one cable is silent",
    "fence_compute": "it only tells OpenStack that the machine is gone",
    "fence_evacuate": "it only asks OpenStack to move virtual machines",
}
"""Why their success proves nothing about the victim. They hold back the devices of their level that come after them."""

WITHOUT_POWER = frozenset({SBD, *KEYS, *FABRIC, *SWITCHES_NOTHING, "fence_dummy", "fence_hamgr_null"})
"""Their `on` gives no machine power."""


ECHOES = frozenset({SBD, "fence_dummy"})
"""Their status tells the last order, whatever the machine does."""

UNBELIEVABLE_PLUGINS = ("ssh", "external/ssh")
"""Plug-ins of stonith(8) that take a machine for off when it does not answer a ping, so also one behind a cut network.
Their authors made them for tests only, and `fence_hamgr_stonith` refuses them."""


def name(device: FenceDeviceConfig) -> str:
    """Of the device's agent, without its directory."""
    return device.agent.rpartition("/")[2]
