"""What never changes in one life of a node."""

from __future__ import annotations

from dataclasses import dataclass

from hamgr.core.cluster import ClusterSpec


@dataclass(frozen=True, slots=True)
class ThisNode:
    """config: the digest of the configuration that `spec` comes from; "" when it is no file. machine: a fingerprint of
    the hardware; 0 when it is not known. started_at: seconds of its clock."""

    spec: ClusterSpec
    name: str
    incarnation: int
    config: str
    machine: int
    started_at: float
    only_watches: bool = False
    """Another cluster manager runs here. This life is in maintenance, whatever any cluster state says."""

    @property
    def watched(self) -> bool:
        """It has a watchdog, on which others count."""
        return self.spec.node(self.name).watchdog_timeout is not None
