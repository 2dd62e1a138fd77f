"""The proof that this node could start each of its groups: it is ready, its files are the same, its data is fresh."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping

from hamgr.config.durations import show
from hamgr.config.model import Config, DrillGroupConfig
from hamgr.core.cluster import GroupState
from hamgr.core.node import Node
from hamgr.drill.exchange import Unanswered
from hamgr.drill.listing import DIRECTORY, MISSING, Listing, differences, lies_in
from hamgr.drill.results import Fault, Outcome, Voice, skipped
from hamgr.drill.surveyor import READING, Findings, Surveyor
from hamgr.health.readiness import Readiness
from hamgr.links.seal import Key
from hamgr.machine.words import about, counted

MOST_NAMED = 20
"""Files of one group that differ."""

UP_TO_DATE, NOT_CONNECTED, DISKLESS = "UpToDate", "DUnknown", "Diskless"
"""States of a disk of DRBD."""


class ReserveProof:
    """key: the one that this node seals with now."""

    def __init__(
        self, config: Config, node: Node, readiness: Readiness, surveyor: Surveyor, key: Callable[[], Key]
    ) -> None:
        self._config = config
        self._node = node
        self._readiness = readiness
        self._surveyor = surveyor
        self._key = key
        self.subjects = tuple(surveyor.nodes)

    async def prove(self, *, asked: bool) -> list[Outcome]:
        if asked or not self._readiness.examined:
            await self._readiness.examine()
        key = self._key()
        try:
            own = await self._surveyor.survey(key, self.subjects)
        except Unanswered as error:
            return [skipped(group, str(error)) for group in self.subjects]
        theirs: dict[str, Listing] = {}
        problems: dict[str, str] = {}
        for first in {nodes[0] for nodes in self._surveyor.nodes.values()} - {self._node.name}:
            try:
                theirs |= await self._surveyor.listings_of(first, key, own)
            except Unanswered as error:
                problems[first] = str(error)
        return [await self._outcome(group, own[group], theirs.get(group), problems) for group in self.subjects]

    async def _outcome(self, group: str, own: Findings, theirs: Listing | None, problems: Mapping[str, str]) -> Outcome:
        me, first = self._node.name, self._surveyor.nodes[group][0]
        wanted = self._config.drill.groups.get(group, DrillGroupConfig())
        differing: list[Fault] = []
        if own.listed and theirs is not None:
            differing = await asyncio.to_thread(list, differing_files(group, wanted, first, theirs, me, own.files))
        report = self._node.own_groups.report(group)
        runs = report.state is not GroupState.STOPPED
        faults = {fault.key: fault for fault in (*differing[:MOST_NAMED], *own_files(group, wanted, me, own))}
        found = (*self._unready(group), *faults.values(), *(() if runs else old_data(wanted, me, own)))
        gap = ""
        if not own.listed:
            gap = "the files were not compared" + (": those of another group hang" if own.untouched else "")
        elif first != me and theirs is None:
            gap = f"the files were not compared: {problems.get(first, f'{first} could not list its own')}"
        elif len(differing) > MOST_NAMED:
            gap = f"{len(differing)} files differ; only the first {MOST_NAMED} are named"
        elif not self._readiness.examined:
            gap = f"`hamgr check --node {me}` did not come to its end: look into the log of {me}"
        elif self._node.condition.standby:
            gap = f"{me} is on standby (hamgr online {me})"
        elif report.unready and report.soon and not runs:
            gap = report.unready
        elif not runs and (silent := [name for name, disks in own.drbd.items() if not disks]):
            gap = f"`drbdadm dstate {silent[0]}` tells nothing on {me}"
        if gap:
            return Outcome(group, gap, found, whole=False)
        files = sum(mark not in (MISSING, DIRECTORY) for mark in own.files.values())
        proven = [f"{me} runs {group}" if runs else f"{me} could start {group}"]
        if files and first != me:
            proven.append(f"{counted(files, 'file')} as on {first}")
        if (own.ages or own.drbd) and not runs:
            proven.append("its data is fresh")
        return Outcome(group, "; ".join(proven), found)

    def _unready(self, group: str) -> Iterator[Fault]:
        """What hamgrd knows already."""
        me, report = self._node.name, self._node.own_groups.report(group)
        for key, text in self._readiness.faults.items():
            # An alert that does not get through, or a certificate that ends, hinders no start.
            if key.startswith((f"group.{group}.", "cluster.", "this machine")):
                yield Fault(
                    key, f"{key}: {text}", f"Mend it on {me}; `hamgr check --node {me}` checks it", Voice.SILENT
                )
        if report.barred:
            cure = f"Mend the service on {me}, then run `hamgr cleanup {group} --node {me}`"
            yield Fault("its failure", f"{group} has failed on {me}: {report.failure}", cure, Voice.SILENT)
        if report.unready and not report.soon and report.state is GroupState.STOPPED:
            cure = f"Mend that on {me}. If it is replicated data, connect it and let it catch up"
            yield Fault("its resources", f"{me} is not ready for {group}: {report.unready}", cure)


def differing_files(
    group: str, wanted: DrillGroupConfig, first: str, theirs: Listing, me: str, ours: Listing
) -> Iterator[Fault]:
    cure = f"Make it the same on {first} and {me}. If it may differ, add it to exclude in [drill.group.{group}]"
    for path, text in differences(first, theirs, me, ours):
        # Each node tells by itself that it lacks a file that the user has named.
        if path not in wanted.files or MISSING not in (theirs.get(path), ours.get(path)):
            yield Fault(path, text, cure, Voice.ALERT if lies_in(path, wanted.files) else Voice.DOUBT)


def own_files(group: str, wanted: DrillGroupConfig, me: str, own: Findings) -> Iterator[Fault]:
    table = f"[drill.group.{group}]"
    if own.hangs:
        text = f"{me} did not read the files within {READING:g} s: it waited for {own.hangs}"
        yield Fault(
            "the reading of files", text, f"Mend the disk or mount on {me}, or add the path to exclude in {table}"
        )
    if own.too_much:
        yield Fault(
            "the number of files", own.too_much, f"Name less in files, or more in exclude, in {table}", Voice.DOUBT
        )
    for path in wanted.files:
        if own.files.get(path) == MISSING:
            yield Fault(path, f"{path} is missing on {me}", f"Copy it to {me}, or take it out of files in {table}")


def old_data(wanted: DrillGroupConfig, me: str, own: Findings) -> Iterator[Fault]:
    """Of a node that does not run the group."""
    cure = f"Mend the job that copies the data to {me}, and run it"
    for path, age in own.ages.items():
        key, allowed = f"the age of {path}", wanted.fresh[path]
        if age is None:
            yield Fault(key, f"{path} is missing on {me}", cure)
        elif age > allowed:
            yield Fault(key, f"{path} on {me} is {about(age)} old, allowed {show(allowed)}", cure)
        elif -age > allowed:
            text = f"{path} on {me} is dated {about(-age)} ahead, so its age is unknown"
            yield Fault(key, text, "Compare `date -u` on the nodes, and turn NTP on")
    for name, volumes in own.drbd.items():
        # A disk that has lost its peer stays UpToDate, though it gets nothing new.
        disks = [volume.split("/") for volume in volumes]
        if any(here != UP_TO_DATE or set(peers) == {NOT_CONNECTED} for here, *peers in disks):
            text = f"the data of DRBD resource {name} on {me} may be old: its disks are {', '.join(volumes)}"
            cure = f"Run `drbdadm status {name}` on {me}; connect it, and let it catch up"
            may_be_meant = all(here == DISKLESS and UP_TO_DATE in peers for here, *peers in disks)
            yield Fault(f"DRBD {name}", text, cure, Voice.DOUBT if may_be_meant else Voice.ALERT)
