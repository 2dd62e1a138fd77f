"""The arbiter's host and the nodes' sessions with it: one call at a time, stored before it is answered."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

from hamgr.core.cluster_state import ClusterState
from hamgr.core.events import ArbiterAnswered, ArbiterLost
from hamgr.core.messages import ArbiterAnswer, ArbiterReport
from hamgr.core.tiebreak.decide import Answer, ArbiterEffect, ClusterArbiter, Explain, Store, VoteBook, WakeAt
from hamgr.core.tiebreak.records import put_back
from hamgr.core.tiebreak.seats import Seats
from hamgr.sim.machines.machine import Machine
from hamgr.sim.machines.process import Process
from hamgr.sim.universe import Universe

WHO = "arbiter"
HOME, STRANGER = "a1", "57"
"""The identities of the arbiter's store at first, and of the store of another one, which answers by mistake."""
STALL = 1.5
"""Seconds until a session that nothing comes through is seen to be broken, at most."""

Answered = Callable[[str, ArbiterAnswer], None]
"""Hears each answer, with the identity of the store that it comes from."""

Call = Callable[[float], list[ArbiterEffect]]


class Stranger(ClusterArbiter):
    """It voted in this cluster once, and knows of no other store: the nodes alone must see that it is the wrong one."""

    def _ours(self, report: ArbiterReport) -> bool:
        return True


@dataclass(slots=True)
class Kept:
    """A store. revision: of its book; a write of a shared one is refused if it is another than its writer saw. copies:
    backups of it, one of each moment."""

    store: str = HOME
    book: VoteBook = VoteBook()
    revision: int = 0
    shared: bool = False
    copies: list[VoteBook] = field(default_factory=lambda: [VoteBook()])

    def put(self, book: VoteBook, seen: int) -> bool:
        if self.shared and seen != self.revision:
            return False
        self.lay(book)
        self.copies.append(book)
        return True

    def lay(self, book: VoteBook) -> None:
        """By a human's hand."""
        self.book = book
        self.revision += 1


class Arbitration:
    """The third host. Sessions keep the order of what they carry; a cut one stalls, then breaks.

    Several processes may share a store (etcd): then each looks the book up before each call, and hears what its own
    nodes report alone. (Real ones pass that on to each other; here it is worse.)
    """

    def __init__(
        self, universe: Universe, machines: Mapping[str, Machine], answered: Answered, kept: Kept, who: str
    ) -> None:
        self._universe = universe
        self._machines = machines
        self._answered = answered
        self._rng = universe.rng("arbiter")
        self.kept = kept
        self.nodes: set[str] = set()
        """Those whose arbiter's address leads here."""
        self._who = who
        self._arbiter: ClusterArbiter | None = None
        self._seats = Seats(0.0)
        self._known = VoteBook()
        self._revision = 0
        self._life = 0
        self._calls: deque[Call] = deque()
        self._busy = False
        self._storing: VoteBook | None = None
        self._timer = 0
        self.store_fails = False
        self._cut: set[str] = set()
        self._sessions: dict[str, Process] = {}
        self._up_at: dict[Process, float] = {}
        self._down_at: dict[Process, float] = {}

    # -- the host -----------------------------------------------------------------------------------------------

    @property
    def up(self) -> bool:
        return self._arbiter is not None

    @property
    def store(self) -> str:
        return self.kept.store

    @property
    def voter(self) -> bool:
        return self.kept.book.voter

    @property
    def newest_state(self) -> ClusterState:
        """What is on its disk."""
        return self.kept.book.state

    def start(self) -> None:
        if self._arbiter is None:
            self._life += 1
            make = Stranger if self.store == STRANGER else ClusterArbiter
            self._arbiter = make(self._read(), self.store)
            self._seats = Seats(self._universe.engine.now)
            self._note("starts")

    def crash(self) -> None:
        if self._arbiter is None:
            return
        if self._storing is not None and self._rng.random() < 0.5:
            self.kept.put(self._storing, self._revision)
        self._storing = None
        self._arbiter = None
        self._calls.clear()
        self._busy = False
        self._note("is dead")
        self._sessions.clear()
        for machine in self._machines.values():
            if machine.name in self.nodes:
                self._break(machine.name, "the connection was refused")

    def wipe(self) -> None:
        """Its record is lost, and a human brings the store's identity back."""
        assert self._arbiter is None
        self.kept.lay(VoteBook())

    def restore(self) -> None:
        """Its record is lost; a backup of any earlier moment takes its place, as by `hamgr-arbiter restore`."""
        assert self._arbiter is None
        self.kept.lay(put_back(self._rng.choice(self.kept.copies), VoteBook()))

    def replace(self) -> None:
        """A new store takes the place of this one, which nobody ever sees again."""
        self.wipe()
        self.kept.store = f"{int(self.store, 16) + 1:x}"

    def _read(self) -> VoteBook:
        self._known, self._revision = self.kept.book, self.kept.revision
        return self._known

    def _note(self, text: str) -> None:
        self._universe.note(self._who, text)

    def _call(self, life: int, call: Call) -> None:
        if self._arbiter is None or life != self._life:
            return
        self._calls.append(call)
        self._next()

    def _next(self) -> None:
        while self._calls and not self._busy and self._arbiter is not None:
            call = self._calls.popleft()
            if self.kept.shared:
                self._busy = True
                self._universe.engine.after(self._disk_time(), self._looked_up, self._life, call)
            else:
                self._perform(call(self._universe.engine.now))

    def _looked_up(self, life: int, call: Call) -> None:
        """The book as it is now, which is after what the call is about came in."""
        arbiter = self._arbiter
        if arbiter is None or life != self._life:
            return
        self._busy = False
        if self.kept.revision != self._revision:
            arbiter.restore(self._read())
        self._perform(call(self._universe.engine.now))
        self._next()

    def _disk_time(self) -> float:
        low, high = self._universe.conditions.disk
        return low if low == high else self._rng.uniform(low, high * 5)

    def _perform(self, effects: list[ArbiterEffect]) -> None:
        self._universe.digest(self._who, repr(effects))
        for index, effect in enumerate(effects):
            match effect:
                case Store(book):
                    self._busy = True
                    self._storing = book
                    self._universe.engine.after(self._disk_time(), self._stored, self._life, book, effects[index + 1 :])
                    return
                case Answer(node, answer):
                    self._answered(self.store, answer)
                    self._answer(node, ArbiterAnswered(answer))
                case WakeAt(time):
                    self._timer += 1
                    self._universe.engine.at(time, self._tick, self._life, self._timer)
                case Explain(text):
                    self._note(text)

    def _tick(self, life: int, timer: int) -> None:
        if timer == self._timer:
            arbiter = self._arbiter
            if arbiter is not None:
                self._call(life, arbiter.tick)

    def _stored(self, life: int, book: VoteBook, behind: list[ArbiterEffect]) -> None:
        arbiter = self._arbiter
        if arbiter is None or life != self._life:
            return
        self._busy = False
        self._storing = None
        rng, fails = self._rng, self._universe.conditions.store_fails
        if self.store_fails or (fails and rng.random() < fails):
            chance, seen = rng.random(), self._revision
            if chance < 0.5:
                self.kept.put(book, seen)
            elif chance < 0.7 and self.kept.shared:
                # A request that was given up may be carried out yet, if nobody wrote before.
                self._universe.engine.after(rng.uniform(0.0, 3.0), self._put_late, book, seen)
            self._unsure(arbiter)
        elif self.kept.put(book, self._revision):
            self._known, self._revision = book, self.kept.revision
            self._perform(behind)
        else:
            self._unsure(arbiter)
        self._next()

    def _put_late(self, book: VoteBook, seen: int) -> None:
        self.kept.put(book, seen)

    def _unsure(self, arbiter: ClusterArbiter) -> None:
        self._note("could not store its vote")
        arbiter.restore(self._known)
        arbiter.restore(self._read())

    # -- the sessions -------------------------------------------------------------------------------------------

    def cut(self, node: str) -> None:
        self._cut.add(node)
        self._universe.engine.after(STALL * self._rng.random(), self._stalled, node)

    def heal(self, node: str = "") -> None:
        self._cut -= {node} if node else set(self._cut)

    def _stalled(self, node: str) -> None:
        if node in self._cut:
            self._break(node, "the session does not answer")

    def _break(self, node: str, reason: str) -> None:
        process = self._machines[node].process
        if process is not None:
            process.post(ArbiterLost(reason))
            self._lost(process)

    def _lost(self, process: Process) -> None:
        """The session of this life of a node has ended, as `arbiter.serving.handler` sees it."""
        arbiter, node = self._arbiter, process.name
        if arbiter is not None and self._sessions.get(node) is process:
            self._seats.left(node, process.incarnation)
            self._call(self._life, lambda now: arbiter.lost(now, node))

    def dismiss(self, node: str) -> None:
        """The node turns to another arbiter."""
        self._break(node, "it turned to another address")
        self._sessions.pop(node, None)
        self.nodes.remove(node)

    def process_ended(self, process: Process) -> None:
        self._up_at.pop(process, None)
        self._down_at.pop(process, None)
        self._universe.engine.after(self._delay(), self._lost, process)

    def _delay(self) -> float:
        conditions, rng = self._universe.conditions, self._rng
        low, high = conditions.latency
        delay = low if low == high else rng.uniform(low, high)
        if conditions.tail and rng.random() < conditions.tail:
            delay += rng.random() * conditions.tail_time
        return delay

    def report(self, process: Process, report: ArbiterReport) -> None:
        node, engine = process.name, self._universe.engine
        if self._arbiter is None:
            engine.after(0.01, process.post, ArbiterLost("the connection was refused"))
            return
        if node in self._cut:
            return
        at = max(engine.now + self._delay(), self._up_at.get(process, 0.0))
        self._up_at[process] = at
        engine.at(at, self._reported, self._life, process, report)

    def _reported(self, life: int, process: Process, report: ArbiterReport) -> None:
        arbiter = self._arbiter
        if arbiter is not None:
            self._call(life, lambda now: self._heard(now, arbiter, process, report))

    def _heard(
        self, now: float, arbiter: ClusterArbiter, process: Process, report: ArbiterReport
    ) -> list[ArbiterEffect]:
        """As `arbiter.serving.handler`: one life speaks for each node, and another one gets no vote."""
        node, incarnation = process.name, process.incarnation
        member = arbiter.member(node)
        if self._seats.takes(now, node, incarnation, process.label, report.deadtime, member):
            if process.alive:
                self._sessions[node] = process
            arbiter.recall(node, incarnation)
            return arbiter.report(now, node, incarnation, report)
        refusal = ArbiterAnswer(report.sent_us, False, 0, refused="another life speaks for it", store=self.store)
        self._universe.engine.after(self._delay(), process.post, ArbiterAnswered(refusal))
        return []

    def _answer(self, node: str, event: ArbiterAnswered) -> None:
        process = self._sessions.get(node)
        if process is None or not process.alive or node in self._cut or node not in self.nodes:
            return
        at = max(self._universe.engine.now + self._delay(), self._down_at.get(process, 0.0))
        self._down_at[process] = at
        self._universe.engine.at(at, process.post, event)
