"""What one node does with its own groups: it obeys orders, recovers failures on the spot, and knows what runs.

The rule that keeps two owners apart on this side: a group is started only under an order of the current epoch, and
every order ends with the epoch, with the lease, or with a newer order. So that a reader can check that rule, all that
changes the state of a group is in this one file.
"""

from __future__ import annotations

import enum
from collections import Counter
from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace

from hamgr.core.cluster import GroupSpec, GroupState
from hamgr.core.cluster_state import FAILURES_KEPT, LONGEST_FAILURE
from hamgr.core.effects import Kind, Probe, StartGroup, StopGroup
from hamgr.core.local.outbox import Outbox
from hamgr.core.messages import GroupReport

STOP_GRACE = 5.0
"""Seconds beyond a group's stop time-out after which a host that reports nothing counts as a failed stop."""


LONGEST_WAIT = 4
"""So many times its failure time-out a group is kept away from a node at most, however often it failed there."""

LOOK_AGAIN = 30.0
"""Seconds between two looks at a group that can't be stopped, and that hamgr did not start: somebody may mend it."""

LOOK_IN_MAINTENANCE = 10.0
"""Seconds between two looks at a group in a maintenance of its own that does not run here: somebody may start it."""


class Instruction(enum.Enum):
    """What the coordinator of this epoch said about a group.

    NONE: nothing yet; leave it as it is. KEEP: it may go on running, but not be started.
    """

    NONE = "none"
    RUN = "run"
    KEEP = "keep"
    RELEASE = "release"


class Busy(enum.Enum):
    IDLE = "idle"
    PROBE = "probe"
    START = "start"
    STOP = "stop"


_LOADED = (GroupState.STARTED, GroupState.STARTING)

_ENDS: dict[Busy, frozenset[GroupState]] = {
    Busy.IDLE: frozenset({GroupState.FAILED}),
    Busy.PROBE: frozenset({GroupState.STARTED, GroupState.STOPPED, GroupState.FAILED}),
    Busy.START: frozenset({GroupState.STARTED, GroupState.FAILED}),
    Busy.STOP: frozenset({GroupState.STOPPED, GroupState.STOP_FAILED}),
}
"""Which reports end which operation; any other belongs to one that was superseded."""


@dataclass(slots=True)
class LocalGroup:
    spec: GroupSpec
    state: GroupState = GroupState.UNKNOWN
    busy: Busy = Busy.IDLE
    instruction: Instruction = Instruction.NONE
    probed: bool = False
    """Its state was found by probing or by an action in the current epoch."""
    restarts: int = 0
    failed_at: float = float("-inf")
    barred: bool = False
    given_up: int = 0
    """How often it was barred since it last ran here for its whole failure time-out."""
    runs_since: float = float("inf")
    stop_by: float = float("inf")
    detail: str = ""
    unready: str = ""
    """Why it can't be started here yet; "" when it can."""
    soon: bool = False
    begun: bool = True
    """hamgr may have started it here since the boot, and no stop came to its end after that."""
    look_at: float = float("inf")
    failure: str = ""
    """What its service said when it failed last; "" once an operator has cleaned up. failure_at: seconds since 1970."""
    failure_at: float = 0.0
    cleared: str = ""
    """As in the `Order` that lets it run, until its start has told that."""

    @property
    def barred_until(self) -> float:
        """Each failure waits twice as long as the one before."""
        return self.failed_at + self.spec.failure_timeout * min(2 ** max(0, self.given_up - 1), LONGEST_WAIT)

    @property
    def proven_at(self) -> float:
        """When it will have run here for so long that earlier failures don't count any more."""
        return self.runs_since + self.spec.failure_timeout

    @property
    def due(self) -> float:
        """When the passing of time may change something of it."""
        never = float("inf")
        barred, proven = self.barred_until if self.barred else never, self.proven_at if self.given_up else never
        return min(self.stop_by, self.look_at, barred, proven)

    @property
    def doubtful(self) -> bool:
        return self.given_up > 0 and self.state is GroupState.STOPPED

    @property
    def active(self) -> bool:
        """May anything of it be running? Only STOPPED says no."""
        return self.state is not GroupState.STOPPED

    @property
    def may_change(self) -> bool:
        """Another configuration of it may take the place of this one."""
        return self.state is GroupState.STOPPED or self.untold

    @property
    def untold(self) -> bool:
        """Nobody can tell whether it runs. If it does, hamgr did not start it: that is no reason to fence this node."""
        return self.state is GroupState.STOP_FAILED and not self.begun


class OwnGroups:
    """The groups of this node. `changed` asks for a new report."""

    def __init__(
        self, me: str, outbox: Outbox, groups: tuple[GroupSpec, ...], begun: Collection[str] | None = None
    ) -> None:
        """begun: the groups that hamgr may have started here since the boot; None: any."""
        self.me = me
        self._outbox = outbox
        self.groups = {group.name: LocalGroup(group, begun=begun is None or group.name in begun) for group in groups}
        # A node asks for these after every event. With a thousand groups it must not look at each for that.
        self.load = 0
        """The sum of the priorities of the groups that run, or are being started."""
        self._in_state = Counter(group.state for group in self.groups.values())
        self._due = float("inf")
        """No group has a deadline before this time."""
        self.changed = False
        self.may_start = False
        """This node holds its lease and is fit to run something."""
        self.hands_off = False
        """In maintenance, as it is on disk here, nothing is started or stopped, whatever fails."""
        self.left_alone: frozenset[str] = frozenset()
        """The same for some groups, by the maintenance of a node or a group."""
        self._worked_on: frozenset[str] = frozenset()
        self.epoch_at = 0.0
        """When the clock of `now` began, in seconds since 1970: for people."""

    @property
    def running(self) -> tuple[str, ...]:
        return tuple(name for name, group in self.groups.items() if group.state is GroupState.STARTED)

    @property
    def all_stopped(self) -> bool:
        return self._in_state[GroupState.STOPPED] == len(self.groups)

    @property
    def stop_failed(self) -> list[str]:
        """What hamgr started here and can't stop."""
        if not self._in_state[GroupState.STOP_FAILED]:
            return []
        return [name for name, group in self.groups.items() if group.state is GroupState.STOP_FAILED and group.begun]

    @property
    def untold(self) -> tuple[str, ...]:
        return tuple(name for name, group in self.groups.items() if group.untold)

    @property
    def ours_stopped(self) -> bool:
        """Nothing runs here that hamgr started."""
        if self._in_state[GroupState.STOPPED] + self._in_state[GroupState.STOP_FAILED] < len(self.groups):
            return False
        return not any(group.active and not group.untold for group in self.groups.values())

    @property
    def managed_stopped(self) -> bool:
        """As `ours_stopped`, but for the groups that are left alone."""
        if not self.left_alone:
            return self.ours_stopped
        return all(group.may_change or name in self.left_alone for name, group in self.groups.items())

    @property
    def left_running(self) -> tuple[str, ...]:
        return tuple(name for name in sorted(self.left_alone) if not self.groups[name].may_change)

    def is_hands_off(self, name: str) -> bool:
        """In any maintenance."""
        return self.hands_off or name in self.left_alone

    @property
    def probed(self) -> bool:
        return all(group.probed for group in self.groups.values())

    def may_mend(self, name: str) -> bool:
        """It runs here by an order of this epoch, and it is not in hands of ours that stop or probe it."""
        group = self.groups[name]
        ordered = group.instruction is Instruction.RUN and not group.barred and not self.is_hands_off(name)
        return ordered and group.state is GroupState.STARTED and group.busy is Busy.IDLE

    def released(self, name: str) -> bool:
        """It is stopped here, and shall stay so."""
        group = self.groups[name]
        idle = group.state is GroupState.STOPPED and group.busy is Busy.IDLE
        return idle and group.instruction is Instruction.RELEASE and not self.is_hands_off(name)

    def reports(self) -> tuple[GroupReport, ...]:
        failed = sorted((group.failure_at, name) for name, group in self.groups.items() if group.failure)
        left_out = {name for _at, name in failed[:-FAILURES_KEPT]}
        return tuple(
            replace(self.report(name), failure="", failed_at=0.0) if name in left_out else self.report(name)
            for name in self.groups
        )

    def report(self, name: str) -> GroupReport:
        group = self.groups[name]
        return GroupReport(
            name,
            group.state,
            group.barred,
            group.detail,
            group.unready,
            group.soon,
            group.doubtful,
            untouched=not group.begun,
            failure=group.failure,
            failed_at=group.failure_at if group.failure else 0.0,
        )

    def allow_starts(self, may_start: bool) -> None:
        self.may_start = may_start

    def set_time_of_day(self, now: float, since_1970: float) -> None:
        self.epoch_at = since_1970 - now

    def report_sent(self) -> None:
        self.changed = False

    def unready(self, name: str, reason: str, soon: bool) -> None:
        group = self.groups[name]
        self.changed |= (group.unready, group.soon) != (reason, soon)
        group.unready, group.soon = reason, soon

    def new_epoch(self) -> None:
        """Orders of the earlier epoch end; every group is probed anew (what runs keeps running)."""
        for name, group in self.groups.items():
            group.instruction = Instruction.NONE
            stuck = group.state is GroupState.STOP_FAILED
            # What is on its way is not stopped. A slow start or stop holds up no decision on the other groups.
            group.probed = stuck or group.busy in (Busy.START, Busy.STOP)
            if group.busy is Busy.PROBE or (group.busy is Busy.IDLE and not stuck):
                group.busy = Busy.PROBE
                self._outbox.act(Probe(name))
        self.changed = True

    def void_orders(self) -> None:
        """The lease ran out, or no coordinator is followed: nothing may be started anymore."""
        for group in self.groups.values():
            group.instruction = Instruction.NONE

    def order(self, now: float, run: Collection[str], keep: Collection[str], cleared: str = "") -> None:
        run, keep = set(run), set(keep)
        for name, group in self.groups.items():
            if name in run:
                if group.instruction is not Instruction.RUN:
                    group.cleared = cleared if group.state is not GroupState.STARTED else ""
                group.instruction = Instruction.RUN
            else:
                group.instruction = Instruction.KEEP if name in keep else Instruction.RELEASE
            self._reconcile(now, name, group)
        self.changed = True

    def give_up(self, now: float, reason: str) -> None:
        """Stop everything, whatever its state: each group after those that were started after it. To be called again
        until all is stopped."""
        if self.hands_off:
            return
        managed = {name: group for name, group in self.groups.items() if name not in self.left_alone}
        # One that can't be stopped is not waited for.
        running = (one for one in managed.values() if one.active and one.state is not GroupState.STOP_FAILED)
        needed = {leader for one in running for leader in one.spec.after}
        for name, group in managed.items():
            group.instruction = Instruction.RELEASE
            busy = group.busy is Busy.STOP or group.state is GroupState.STOP_FAILED
            if group.active and not busy and name not in needed:
                self._stop(now, name, group, reason)

    def leave_alone(self, hands_off: bool, groups: Collection[str] = (), this_node: bool = False) -> None:
        """The maintenance begins or ends here. At its end every group is looked at, since orders that came meanwhile
        were not obeyed, and humans were at work. hands_off: it is one of the whole cluster. groups: these are in one of
        their own, or of their node. this_node: it is in one.

        Nothing is started by such an order: our reports may have let the coordinator give the group to another since.
        """
        before = list(self.groups) if self.hands_off else sorted(self.left_alone)
        self.hands_off = hands_off
        self._worked_on = frozenset(name for name in groups if name in self.groups)
        self.left_alone = frozenset(self.groups) if this_node else self._worked_on
        for name in self._worked_on:
            group = self.groups[name]
            group.look_at = min(group.look_at, self._next_look(self._outbox.now, group))
            self._due = min(self._due, group.due)
        for name in (one for one in before if not self.is_hands_off(one)):
            group = self.groups[name]
            if group.state in (GroupState.STOPPED, GroupState.FAILED) and group.instruction is Instruction.RUN:
                group.instruction = Instruction.NONE
            self.look(name)

    def look(self, name: str) -> None:
        """Probe it, unless a start or a stop will tell."""
        group = self.groups[name]
        if group.busy in (Busy.IDLE, Busy.PROBE) and group.state is not GroupState.STOP_FAILED:
            group.busy = Busy.PROBE
            self._outbox.act(Probe(name))

    def _next_look(self, now: float, group: LocalGroup) -> float:
        if group.spec.name in self._worked_on and group.state in (GroupState.STOPPED, GroupState.FAILED):
            return now + LOOK_IN_MAINTENANCE
        return now + LOOK_AGAIN if group.untold else float("inf")

    def cleanup(self, now: float, name: str) -> None:
        """An operator mended what was broken: forget the failures, try a failed stop again."""
        group = self.groups[name]
        group.barred = False
        group.given_up = 0
        group.restarts = 0
        group.detail = group.failure = ""
        self.changed = True
        if group.state is GroupState.STOP_FAILED and not self.is_hands_off(name):
            self._stop(now, name, group, "an operator asked for another try")
        else:
            self._reconcile(now, name, group)

    def reported(self, now: float, name: str, state: GroupState, detail: str) -> None:
        """The host came to the end of a probe, start or stop, or a monitor found the group failed."""
        group = self.groups[name]
        if state not in _ENDS[group.busy]:
            return
        if group.busy is Busy.IDLE and group.state is not GroupState.STARTED:
            return
        was_start = group.busy is Busy.START
        was_stop = group.busy is Busy.STOP
        before = group.state
        group.busy = Busy.IDLE
        group.stop_by = float("inf")
        self._set_state(group, state)
        if state is not GroupState.STARTED:
            group.runs_since = float("inf")
        elif before is not GroupState.STARTED:
            group.runs_since = now
        group.probed = True
        group.detail = detail
        self.changed = True
        if state is GroupState.STOPPED and was_stop:
            group.begun = False
        if before is GroupState.STOP_FAILED and state is GroupState.FAILED:
            self._set_state(group, GroupState.STOP_FAILED)  # it was only looked at again
        group.look_at = self._next_look(now, group)
        if was_start or was_stop:
            self._ended(now, name, group, state)
        if state is GroupState.FAILED and (was_start or before is GroupState.STARTED):
            self._failed(now, name, group, "start" if was_start else "run")
        self._due = min(self._due, group.due)
        self._reconcile(now, name, group)

    def _ended(self, now: float, name: str, group: LocalGroup, state: GroupState) -> None:
        """Tell how a start or a stop ended."""
        if state is GroupState.STARTED:
            self._outbox.tell(Kind.GROUP_STARTED, f"{name} runs on {self.me}", self.me, name)
        elif state is GroupState.STOPPED:
            self._outbox.tell(Kind.GROUP_STOPPED, f"{name} is stopped on {self.me}", self.me, name)
        elif state is GroupState.STOP_FAILED:
            text = f"{name} can't be stopped on {self.me}: {group.detail}"
            if not group.begun:
                text += f"; hamgr has not started it there since the boot, so {self.me} need not be fenced"
            self._tell_failure(text, group, "stop")
            if group.begun:
                self._remember(now, group, f"it can't be stopped: {group.detail}")

    def unasked(self, now: float, lease_until: float, name: str, reason: str) -> None:
        """The host can't begin a stop or a probe: no process can be made, say. That is no failure, and is no reason to
        fence this node. Only after its lease the stop has no more than its time: others wait for it then."""
        group = self.groups[name]
        if group.busy not in (Busy.STOP, Busy.PROBE):
            return
        if group.busy is Busy.STOP:
            group.stop_by = max(group.stop_by, min(now, lease_until) + group.spec.stop_timeout + STOP_GRACE)
        if group.detail != reason:
            group.detail = reason
            self.changed = True
            what = "stopped" if group.busy is Busy.STOP else "looked at"
            text = f"{name} can't be {what} on {self.me} yet, and stays as it is: {reason}; hamgr keeps trying"
            self._outbox.tell(Kind.WARNING, text, self.me, name)

    def _failed(self, now: float, name: str, group: LocalGroup, during: str) -> None:
        if now - group.failed_at > group.spec.failure_timeout:
            group.restarts = 0
        group.failed_at = now
        text = f"{name} failed on {self.me}: {group.detail}"
        if self.is_hands_off(name):
            self._tell_failure(f"{text}; it is left as it is (maintenance)", group, during)
            return
        self._remember(now, group, group.detail)
        if group.instruction is Instruction.KEEP:
            text += "; it stays stopped until the takeover rule allows a start"
        elif group.restarts < group.spec.restarts:
            group.restarts += 1
            text += f"; restarting it here ({group.restarts} of {group.spec.restarts})"
        else:
            group.barred = True
            group.given_up += 1
            text += (
                f"; it moves, and stays away from {self.me} until `hamgr cleanup {name}`;"
                f" if no other node can run it, it is tried here again after {group.barred_until - now:g} s"
            )
        self._tell_failure(text, group, during)

    def _tell_failure(self, text: str, group: LocalGroup, during: str) -> None:
        self._outbox.tell(Kind.GROUP_FAILED, text, self.me, group.spec.name, during=during, said=group.detail)

    def _remember(self, now: float, group: LocalGroup, said: str) -> None:
        words = " ".join(said.split())[:LONGEST_FAILURE]
        group.failure, group.failure_at = words or "it said nothing", self.epoch_at + now

    def _reconcile(self, now: float, name: str, group: LocalGroup) -> None:
        if self.is_hands_off(name):
            return
        run = group.instruction is Instruction.RUN and not group.barred and self.may_start
        if group.state is GroupState.STOPPED and group.instruction is Instruction.RUN and not run:
            # Our report of it lets the coordinator give the group to another: only a new order may start it here.
            group.instruction = Instruction.NONE
        if group.busy is Busy.STOP or group.state is GroupState.STOP_FAILED:
            return
        if group.busy is Busy.START:
            if group.instruction is Instruction.RELEASE:
                self._stop(now, name, group, "the coordinator asked for it")
            return
        if group.state is GroupState.STOPPED and run:
            self._start(name, group)
        elif group.busy is Busy.PROBE:
            if group.instruction is Instruction.RELEASE and group.state in (GroupState.STARTED, GroupState.FAILED):
                self._stop(now, name, group, "the coordinator asked for it")
        elif group.state is GroupState.FAILED:
            # Nothing of a failed group is left half running, whoever is to run it next.
            self._stop(now, name, group, "it failed")
        elif group.state is GroupState.STARTED and (group.instruction is Instruction.RELEASE or group.barred):
            self._stop(now, name, group, "the coordinator asked for it")

    def _set_state(self, group: LocalGroup, state: GroupState) -> None:
        self.load += group.spec.priority * ((state in _LOADED) - (group.state in _LOADED))
        self._in_state[group.state] -= 1
        self._in_state[state] += 1
        group.state = state

    def _start(self, name: str, group: LocalGroup) -> None:
        group.busy = Busy.START
        group.begun = True
        self._set_state(group, GroupState.STARTING)
        self.changed = True
        facts, group.cleared = {"cleared": group.cleared} if group.cleared else {}, ""
        self._outbox.tell(Kind.GROUP_STARTING, f"starting {name} on {self.me}", self.me, name, **facts)
        self._outbox.act(StartGroup(name))

    def _stop(self, now: float, name: str, group: LocalGroup, reason: str) -> None:
        group.busy = Busy.STOP
        self._set_state(group, GroupState.STOPPING)
        group.stop_by = now + group.spec.stop_timeout + STOP_GRACE
        self._due = min(self._due, group.due)
        self.changed = True
        self._outbox.tell(Kind.GROUP_STOPPING, f"stopping {name} on {self.me}: {reason}", self.me, name, reason=reason)
        self._outbox.act(StopGroup(name))

    def expire(self, now: float) -> None:
        if now < self._due:
            return
        for name, group in self.groups.items():
            if now >= group.stop_by:
                self.reported(now, name, GroupState.STOP_FAILED, "the stop did not finish")
            if now >= group.look_at:
                group.look_at = float("inf")
                if group.busy is Busy.IDLE:
                    group.busy = Busy.PROBE
                    self._outbox.act(Probe(name))
            if group.barred and now >= group.barred_until:
                group.barred = False
                group.restarts = 0
                self.changed = True
            if group.given_up and now >= group.proven_at:
                group.given_up = 0
        self._due = min(group.due for group in self.groups.values())

    def deadlines(self, before: float = float("inf")) -> Iterator[float]:
        """At least those that come before this time."""
        if before <= self._due:
            return
        for group in self.groups.values():
            if group.busy is Busy.STOP:
                yield group.stop_by
            if group.untold:
                yield group.look_at
            if group.barred:
                yield group.barred_until
            elif group.given_up:
                yield group.proven_at
