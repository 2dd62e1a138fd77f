"""How the fence agents behave that neither the simulator nor a rehearsal can run."""

from __future__ import annotations

from hamgr.config import known_agents
from hamgr.config.model import FenceDeviceConfig
from hamgr.config.tables import fabric_fence

LIARS = frozenset({"fence_hamgr_null", "fence_dummy"})
"""They report success, and switch nothing."""

DISK_AGENTS = frozenset({"fence_hamgr_disk", known_agents.SBD, fabric_fence.SCSI, *known_agents.KEYS})
"""They work through the shared disk."""

RESETS = frozenset({"fence_hamgr_disk", known_agents.SBD})
"""Their victim boots again by itself."""

SWITCHED = 0.8
"""The share of a fencing after which the victim is off. The rest is for reading that back."""

_LOGIN_TIMEOUTS = {"fence_hamgr_ipmi": 2.0, "fence_hamgr_ssh": 3.0}


def gives_up_after(device: FenceDeviceConfig) -> float:
    """Seconds of one attempt at a silent device. An unknown agent is assumed to run until it is killed."""
    usual = _LOGIN_TIMEOUTS.get(known_agents.name(device), device.timeout)
    return min(device.timeout, _seconds(device, "login_timeout", usual))


def takes(device: FenceDeviceConfig, seconds: float) -> float:
    """Seconds of an attempt that succeeds, if the device itself needs so many."""
    return max(seconds, _seconds(device, "proof_time", 0.0))


def _seconds(device: FenceDeviceConfig, option: str, default: float) -> float:
    try:
        found = float(device.options.get(option, default))
    except ValueError:
        return default
    return found if 0 <= found < float("inf") else default
