"""fence_hamgr_disk: leaves a poison pill on a shared disk, and waits for the victim's acknowledgement and its end.

The victim reads the pill in a process of its own, so also while its hamgrd is frozen or dead, writes that it dies, and
resets its machine. Its end is a new boot of it, or else a silence after its word. Whatever else happens, as when nobody
reads there any more, is no proof: the outcome is unknown.
"""

from __future__ import annotations

import os
import time
from collections.abc import Mapping

from fence_agents.agent import Agent, FenceError, OutcomeUnknown, Power, UsageError, Warn, run_from_process
from fence_agents.options import Action, Option, OptionKind
from hamgr.disk.device import Device, DeviceError, header_for
from hamgr.disk.records import (
    BLOCK,
    HEADERS,
    LEASES,
    Damaged,
    Header,
    Lease,
    Pill,
    State,
    decode_lease,
    encode_pill,
    lease_place,
    newest_header,
    pill_place,
)

LOOK = 0.02
"""Seconds between two looks at the victim's lease."""

PATIENCE_POLLS = 4
"""Within so many polls a node that lives writes its next lease."""

SHORTEST_PROOF = 1.0
TORN_LOOKS = 5
"""So often in a row may a lease be damaged: once or twice it is just being written."""


class Leases:
    """The victim's leases, look after look, on a disk that must stay the one that it was."""

    def __init__(self, device: Device, header: Header, slot: int) -> None:
        self._device = device
        self._header = header
        self.slot = slot
        self._name = header.nodes[slot]
        self._began = self._looked = time.monotonic()
        self._first: Lease | None = None
        self._newcomer: Lease | None = None
        """The first lease that was seen of the life that writes now."""
        self._not_before = self._began
        """When that lease was not there yet."""

    @property
    def uuid(self) -> bytes:
        return self._header.uuid

    def look(self) -> Lease:
        """Raises Damaged, DeviceError, OSError."""
        at = time.monotonic()
        lease = self._read()
        self._first = self._first or lease
        if self._newcomer is None or lease.life != self._newcomer.life:
            self._newcomer, self._not_before = lease, self._looked
        self._looked = at
        return lease

    def is_new(self, lease: Lease) -> bool:
        """Whether nothing but its first sight is known of the life that wrote it."""
        return self._newcomer is not None and lease.beat == self._newcomer.beat

    def is_of_a_later_boot(self, lease: Lease) -> bool:
        """Whether its machine booted after our first look. Then all that ran there before has ended.

        Another boot id alone does not say so: a virtual machine that is put back to a snapshot runs on with what ran
        then, and a machine may have been back for long, without the disk. A life's first lease does not say it either,
        for it may have been written long ago, and have waited for a disk that hung. The next one was made after that.
        """
        assert self._first is not None
        young = 0 < lease.up_ms / 1000 < self._not_before - self._began
        return young and lease.boot != self._first.boot and not self.is_new(lease)

    def _read(self) -> Lease:
        for look in range(TORN_LOOKS):
            blocks = self._device.read(HEADERS[0], LEASES + self.slot + 1)
            now = newest_header(blocks[: len(HEADERS) * BLOCK])
            if now is None or now.uuid != self._header.uuid or now.slot(self._name) != self.slot:
                raise DeviceError(f"{self._device.path} was overwritten or initialised again")
            try:
                lease = decode_lease(blocks[lease_place(self.slot) * BLOCK :], self._header.uuid, self.slot)
            except Damaged:
                if look == TORN_LOOKS - 1:
                    raise
                time.sleep(LOOK / TORN_LOOKS)
                continue
            if lease is None:
                raise DeviceError(f"{self._name} never wrote to {self._device.path}, so it would not read a pill")
            return lease
        raise AssertionError("the last look returns or raises")


class Victim:
    """The slot of one node on the disk."""

    def __init__(self, values: Mapping[str, str]) -> None:
        self._path = values["device"]
        self._cluster = values["cluster"]
        self._name = values.get("plug") or values.get("nodename") or ""
        if not self._name:
            raise UsageError("option plug is missing: the node's name in the cluster")
        self._timeout = float(values["power_timeout"])
        self._sender = os.uname().nodename

    def monitor(self) -> None:
        """The disk is there, is the cluster's, and has a slot for the node."""
        try:
            with Device(self._path, writable=False) as device:
                self._find(device)
        except (DeviceError, Damaged) as error:
            raise FenceError(str(error)) from None
        except OSError as error:
            raise FenceError(self._said(error)) from None

    def status(self) -> Power:
        """ON if the lease moves. OFF never: of a lease that stands nobody knows why."""
        try:
            with Device(self._path, writable=False) as device:
                leases = Leases(device, *self._find(device))
                lease = first = leases.look()
                until = time.monotonic() + PATIENCE_POLLS * lease.poll_ms / 1000 + LOOK
                while time.monotonic() < until and lease.beat == first.beat:
                    time.sleep(LOOK)
                    lease = leases.look()
        except (DeviceError, Damaged) as error:
            raise FenceError(str(error)) from None
        except OSError as error:
            raise FenceError(self._said(error)) from None
        if lease.beat == first.beat:
            raise FenceError(f"the lease of {self._name} does not change: the node is off, or can't write to the disk")
        return Power.ON

    def on(self) -> None:
        raise AssertionError("not an action of this agent")

    def reboot(self, warn: Warn) -> str:
        raise AssertionError("not an action of this agent")

    def off(self) -> str:
        told = False
        try:
            with Device(self._path) as device:
                header, slot = self._find(device)
                leases = Leases(device, header, slot)
                lease = leases.look()
                until = time.monotonic() + self._timeout
                while True:
                    pill = Pill(header.uuid, slot, os.urandom(16), lease.life, time.time_ns() // 1000, self._sender)
                    told = True
                    device.write(pill_place(slot), encode_pill(pill))
                    device.sync()
                    lease = self._answer(leases, pill, until)
                    if leases.is_of_a_later_boot(lease):
                        return f"{self._name} was told to reset, and has booted since"
                    if lease.life == pill.life:
                        return self._proven(leases, lease, max(header.proven_ms / 1000, SHORTEST_PROOF))
                    # Another hamgrd, on a machine that did not die of this: the next pill is for that one.
        except (DeviceError, Damaged) as error:
            raise (OutcomeUnknown(f"after the pill: {error}") if told else FenceError(str(error))) from None
        except OSError as error:
            said = self._said(error)
            raise (OutcomeUnknown(f"after the pill: {said}") if told else FenceError(said)) from None

    def _answer(self, leases: Leases, pill: Pill, until: float) -> Lease:
        """The lease that says that the victim dies of this pill, or one of another life. Raises OutcomeUnknown without
        one in time.

        That it died of an earlier pill is no answer: it may have come back since, and run without the disk.
        """
        last, moved = leases.look(), time.monotonic()
        while True:
            lease, now = leases.look(), time.monotonic()
            if lease.life != pill.life:
                if not leases.is_new(lease):
                    return lease
            elif lease.state is State.DYING and lease.acknowledged == pill.nonce:
                return lease
            if lease.beat != last.beat:
                last, moved = lease, now
            if now > until:
                how = "goes on" if now - moved < 1 else f"has not changed for {now - moved:.1f} s"
                if lease.state is State.DYING:
                    how += " since an earlier pill; the node may be running again without the disk"
                raise OutcomeUnknown(
                    f"{self._name} did not acknowledge the pill within {self._timeout:g} s; its lease {how}"
                )
            time.sleep(LOOK)

    def _proven(self, leases: Leases, said: Lease, proof: float) -> str:
        """The victim boots, or writes nothing for the time of the proof. Raises OutcomeUnknown if it lives on."""
        until = time.monotonic() + proof
        last = said
        while time.monotonic() < until:
            time.sleep(LOOK)
            lease = leases.look()
            if leases.is_of_a_later_boot(lease):
                return f"{self._name} acknowledged the pill, and has booted since"
            if lease != said and (lease.life == said.life or not leases.is_new(lease)):
                raise OutcomeUnknown(f"{self._name} acknowledged the pill, but keeps writing")
            if lease.life != last.life:
                # Its next lease will tell what it is.
                last, until = lease, max(until, time.monotonic() + PATIENCE_POLLS * lease.poll_ms / 1000)
        if last != said:
            raise OutcomeUnknown(f"{self._name} acknowledged the pill, but something has written to its slot since")
        return f"{self._name} acknowledged the pill, and wrote nothing for {proof:g} s"

    def _find(self, device: Device) -> tuple[Header, int]:
        header = header_for(device, self._cluster)
        slot = header.slot(self._name)
        if slot is None:
            raise DeviceError(f"{self._path} has no slot for {self._name}: it has {', '.join(header.nodes)}")
        return header, slot

    def _said(self, error: OSError) -> str:
        return f"{self._path}: {error.strerror or error}"


AGENT = Agent(
    name="fence_hamgr_disk",
    shortdesc="A poison pill on a disk that all nodes of a hamgr cluster share",
    longdesc=(
        "Writes a poison pill into the node's slot on a disk that `hamgr disk init` prepared. The node needs a link"
        " of kind disk with `reset`. That link acknowledges the pill and resets the machine, even if hamgrd is frozen"
        " or dead. The agent succeeds if the machine boots again. It also succeeds if the node acknowledges the pill"
        " and then writes nothing for the disk's proven time (see `hamgr disk show`). It can't fence a node that has"
        " lost the disk or its power: the outcome is then unknown."
    ),
    options=(
        Option("device", OptionKind.STRING, "Path of the shared disk on this machine", ("--device",), required=True),
        Option(
            "cluster",
            OptionKind.STRING,
            "Name of the cluster that the disk must belong to",
            ("--cluster",),
            required=True,
        ),
        Option(
            "plug",
            OptionKind.STRING,
            "Name of the node; the default is nodename",
            ("-n", "--plug"),
            aliases=("port",),
        ),
        Option(
            "power_timeout",
            OptionKind.SECOND,
            "Seconds to wait for the node to acknowledge the pill",
            ("--power-timeout",),
            default="8",
        ),
    ),
    actions=(Action.OFF, Action.STATUS, Action.MONITOR, Action.METADATA, Action.VALIDATE_ALL),
    open=Victim,
)


def main() -> int:
    return run_from_process(AGENT)
