"""Makes this node's announcements fit for the journal: no secrets, a bounded size, and no flood."""

from __future__ import annotations

from collections import Counter

from hamgr.admin.audit.entries import one_line
from hamgr.admin.redaction import Redaction
from hamgr.core.effects import Announce
from hamgr.machine.words import counted, first_few
from hamgr.v1 import admin_pb2 as pb

LONGEST_TEXT, LONGEST_EVENT = 400, 900
"""Bytes. An event fits into one parcel."""

SAME_BURST, SAME_EVERY = 30, 60.0
"""So many events of one kind about one thing are kept at once, and then one in so many seconds."""

GROUPS_BURST, GROUPS_EVERY = 10_000, 1.0
"""The same for the events of all groups together. Their flood never pushes out an event of a node."""

_OWN_WORDS = ("node-", "vote-", "view", "coordinator", "group-start", "group-stop", "ip-request-resp")
"""These kinds quote no program, so they can't hold a secret."""

_QUOTING = ("said", "why")


class Floodgate:
    """Each `now` is in seconds of the monotonic clock."""

    def __init__(self) -> None:
        self._calm_at: dict[int, float] = {}
        """When each subject will have its whole burst again."""
        self._groups_calm_at = float("-inf")
        self._dropped: Counter[str] = Counter()

    def admits(self, said: Announce, now: float) -> bool:
        subject = hash((said.kind, said.node, said.group, said.link))
        same = max(now, self._calm_at.get(subject, now)) + SAME_EVERY
        groups = max(now, self._groups_calm_at) + GROUPS_EVERY * bool(said.group)
        if same > now + SAME_BURST * SAME_EVERY or (said.group and groups > now + GROUPS_BURST * GROUPS_EVERY):
            self._dropped[said.kind.value] += 1
            return False
        self._calm_at[subject], self._groups_calm_at = same, groups
        return True

    def review(self, now: float) -> str:
        """What was dropped since the last review, in words; "" for nothing."""
        self._calm_at = {subject: at for subject, at in self._calm_at.items() if at > now}
        dropped, self._dropped = self._dropped, Counter()
        kinds = first_few([f"{count} {kind}" for kind, count in dropped.most_common()], 5, "more kinds")
        return f"{counted(dropped.total(), 'event')} ({kinds})" if dropped else ""


def fitted(said: Announce, redaction: Redaction) -> pb.Event:
    """Without its number, its times and its reporter."""

    def scrubbed(text: str) -> str:
        return one_line(redaction.scrub(text[: 16 * LONGEST_TEXT]), LONGEST_TEXT)

    kind = said.kind.value
    event = pb.Event(kind=kind, node=said.node, group=said.group, link=said.link)
    event.text = one_line(said.text, LONGEST_TEXT) if kind.startswith(_OWN_WORDS) else scrubbed(said.text)
    facts = {name: scrubbed(fact) if name in _QUOTING else fact for name, fact in said.facts.items()}
    for name in sorted(facts, key=lambda name: len(facts[name])):
        room = min(LONGEST_TEXT, LONGEST_EVENT - 100 - event.ByteSize() - len(name))  # 100: what the journal adds
        if room > 10:
            event.facts[name] = one_line(facts[name], room)
    return event
