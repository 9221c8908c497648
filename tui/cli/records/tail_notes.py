"""Reports problems while `ktui tail` runs, so that an unreadable topic does not look idle or hung."""

import re
from math import inf
from typing import Final

from ktui.adapters.common.formats import and_more
from ktui.adapters.records.account import START_GAPS, GapKind
from ktui.adapters.records.reading.engine import give_up_after_s
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.tui.lists.search_messages import describe_backlog

_GRACE_S: Final = 3.0
"""How long reads must fail or lag before they are reported. An ordinary leader change is shorter."""
_REPEAT_S: Final = 60.0
"""The pause between notes that differ only in numbers, as retries and throttling do. The summary lists the rest."""
_BLOCKED_S: Final = 30.0
"""How long one transaction must block a partition before it is reported. Most commit within seconds."""
_RAISE_LIMIT: Final = "Raise it with --max-bytes-per-second."


class LiveNotes:
    """A tracker that reports new notes, and the start and end of each outage."""

    def __init__(self) -> None:
        self._reported: tuple[str, ...] = ()
        self._quiet_until: dict[str, float] = {}
        self._failing_since: dict[tuple[str, int], float] = {}
        """When each partition began to fail. The time is infinite once the failure has been reported."""
        self._outage_topics: frozenset[str] = frozenset()
        """The topics whose outage has been reported."""
        self._reported_gaps: set[str] = set()
        self._has_reported_older = False
        self._blocked_since: dict[tuple[str, int, int | None], float] = {}
        """When each open transaction was first seen, by topic, partition and last stable offset."""
        self._backlog_due_at: float | None = None
        """When the backlog is reported next, or None while the tail keeps up."""
        self._has_reported_backlog = False

    def take(self, view: TailSnapshot, now: float) -> list[str]:
        """Return the messages that are new since the previous snapshot."""
        if not view.spec.follows:
            return self._outage_messages(view, now)  # The summary reports the rest.
        self._quiet_until = {shape: until for shape, until in self._quiet_until.items() if until > now}
        notes = []
        for note in view.notes:
            shape = re.sub(r"\d[\d.,]*", "", note)
            if note not in self._reported and shape not in self._quiet_until:
                self._quiet_until[shape] = now + _REPEAT_S
                notes.append(note)
        self._reported = view.notes
        return [
            *notes,
            *self._lasting_messages(view, notes),
            *self._transaction_messages(view, now),
            *self._outage_messages(view, now),
            *self._backlog_messages(view, now),
        ]

    def _lasting_messages(self, view: TailSnapshot, notes: list[str]) -> list[str]:
        """Return what is reported only once: a different start, a topic that is no longer read, and older records."""
        account = view.account
        # The summary follows at once if the whole tail has ended.
        ended = (GapKind.TOPIC_DELETED, GapKind.FAILED) if view.stopped is None else ()
        gaps = [gap for gap in account.of_kind(*START_GAPS, *ended) if gap.message not in self._reported_gaps]
        self._reported_gaps.update(gap.message for gap in gaps)
        messages = [gap.message for gap in gaps if not gap.repeats(notes)]
        if account.older_note and not self._has_reported_older:
            self._has_reported_older = True
            messages.append(account.older_note)
        return messages

    def _transaction_messages(self, view: TailSnapshot, now: float) -> list[str]:
        """Return a message for each topic in which a transaction has just been open for too long."""
        self._blocked_since = {
            (key := (topic.spec.topic, place.partition, place.end)): self._blocked_since.get(key, now)
            for topic in view.topics or (view,)
            for place in topic.places
            if place.held_back
        }
        overdue = [key for key, since in self._blocked_since.items() if now - since >= _BLOCKED_S]
        self._blocked_since |= dict.fromkeys(overdue, inf)
        topics = {topic for topic, _, _ in overdue}
        return [gap.message for gap in view.account.of_kind(GapKind.OPEN_TRANSACTION) if gap.topic in topics]

    def _backlog_messages(self, view: TailSnapshot, now: float) -> list[str]:
        """Return a message each minute while the tail is behind, and one when it has caught up."""
        message = describe_backlog(view, _RAISE_LIMIT)
        if message is None:
            if self._has_reported_backlog and (view.counts.behind or view.stopped):
                return []
            has_caught_up = self._has_reported_backlog
            self._has_reported_backlog = False
            self._backlog_due_at = None
            return ["The tail has caught up."] if has_caught_up else []
        if self._backlog_due_at is None:
            self._backlog_due_at = now + _GRACE_S
        if now < self._backlog_due_at:
            return []
        self._has_reported_backlog = True
        self._backlog_due_at = now + _REPEAT_S
        return [f"The tail is {message}"]

    def _outage_messages(self, view: TailSnapshot, now: float) -> list[str]:
        running = {
            topic.spec.topic for topic in view.topics or (view,) if not (topic.stopped or view.stopped)
        }
        causes = {
            (gap.topic, partition): gap.cause
            for gap in view.account.of_kind(GapKind.UNAVAILABLE)
            if gap.topic in running
            for partition in gap.partitions
        }
        self._failing_since = {key: self._failing_since.get(key, now) for key in causes}
        if not causes:
            has_resumed = bool(self._outage_topics & running)
            self._outage_topics = frozenset()
            return ["Reading has resumed."] if has_resumed else []
        if all(now - since < _GRACE_S for since in self._failing_since.values()):
            return []
        # One message covers the partitions that began to fail at about the same time.
        unreported = [key for key, since in self._failing_since.items() if since != inf]
        first = min(unreported, key=self._failing_since.__getitem__)
        self._failing_since |= dict.fromkeys(unreported, inf)
        self._outage_topics |= {topic for topic, _ in unreported}
        more = and_more(len(unreported) - 1)
        return [
            f"Cannot read partition {first[0]}-{first[1]}{more}: {causes[first]}. {_describe_retries(view.spec)}"
        ]


def _describe_retries(spec: TailSpec) -> str:
    if spec.follows:
        return "Retrying."
    return f"Retrying for up to {give_up_after_s(spec):g} seconds after all other partitions are read."
