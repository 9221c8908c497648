"""Keeps each group's history until the group is deleted, whatever happens to its cached offsets."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from math import inf
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.steps import Steps, step_chunks
from ktui.adapters.groups._activity.ground import Ground
from ktui.adapters.groups._activity.presence import Presence
from ktui.adapters.groups._activity.progress import CRASH_LOOP_RETURNS, Interruptions, Progress
from ktui.adapters.groups._activity_summary import NO_ACTIVITY, ActivitySummary
from ktui.adapters.groups.health import FAR_BEHIND_S, RECENT_S
from ktui.adapters.groups.model import (
    NORMAL_TIME_LAG_S,
    GroupDescription,
    GroupListing,
    GroupPartition,
    LagTimeline,
    LastActive,
    PartitionsWithTotals,
    append_lag_sample,
)
from ktui.adapters.groups.snapshot import GroupsSnapshot

DELETED_AFTER_S: Final = 300.0
"""The time for which the history of a group outlives its place in the group list."""
_MAX_LASTING_PARTITIONS: Final = 10
"""The number of a group's partitions whose history outlives the cache. One is enough to continue a problem."""
_FIRST_COMMIT_WAIT_S: Final = 180.0
"""How long a group can pass as slow without a commit. Old timestamps make a group that has just stopped look slow."""
_NEVER_SEEN: Final = Presence()


@dataclass(slots=True)
class GroupRecord:
    """The history of one group."""

    presence: Presence = _NEVER_SEEN
    interruptions: Interruptions = field(default_factory=Interruptions)
    progress: dict[TopicPartition, Progress] = field(default_factory=dict)
    ground: dict[TopicPartition, Ground] = field(default_factory=dict)
    """The partitions that are far behind while the group has no members."""
    lags: LagTimeline = ()
    lasting: tuple[TopicPartition, ...] = ()
    """The lagging partitions whose history must survive eviction and a restart."""
    behind_since: float | None = None
    """When the group fell behind, according to its commit log."""
    stopped: LastActive | None = None
    """The last activity in the commit log, if the group was never seen with members."""
    found_behind_at: float | None = None
    """The monotonic time of the sample that began the current period of being far behind."""

    def progress_of(self, key: TopicPartition) -> Progress:
        return self.progress.setdefault(key, Progress(self.interruptions))

    def sample_lag(self, parts: PartitionsWithTotals, now: float) -> Steps[None]:
        """Add a known lag to the timeline, except on topics that the group no longer reads, where it only grows."""
        lag, topics = parts.totals.lag, frozenset(self.presence.topics or ())
        if lag is None:
            return
        for chunk in step_chunks(parts if lag and topics else ()):
            lag -= sum(part.lag or 0 for part in chunk if part.topic not in topics)
            yield
        self.lags = append_lag_sample(self.lags, now, lag)

    def follow_lag(self, parts: PartitionsWithTotals | None, clock_offset_s: float) -> Steps[ActivitySummary]:
        """Record the latest lag, and summarize the history. `clock_offset_s` converts monotonic to wall time."""
        if parts is None:
            return NO_ACTIVITY
        behind_s = inf if parts.totals.behind_s is None else parts.totals.behind_s
        if behind_s < FAR_BEHIND_S:
            self.interruptions.resumptions, self.found_behind_at = 0, None
        if behind_s < NORMAL_TIME_LAG_S:
            self.ground, self.lasting = {}, ()
            return NO_ACTIVITY
        returns: dict[TopicPartition, int] = {}
        ground: dict[TopicPartition, Ground] = {}
        worst: list[tuple[bool, float, TopicPartition]] = []
        sampled_at = moved_at = -inf
        for chunk in step_chunks(parts):
            for part in chunk:
                if (progress := self.progress.get(key := (part.topic, part.index))) is None:
                    continue
                if (part.behind_s or 0.0) >= FAR_BEHIND_S:
                    sampled_at, moved_at = (
                        max(sampled_at, progress.sampled_at),
                        max(moved_at, progress.waiting_since),
                    )
                since = progress.stalled_since(part.behind_s)
                if part.standing and (count := self.interruptions.returns_after(since)):
                    returns[key] = count
                if followed := self._ground_after(part):
                    ground[key] = followed
                if part.lag != 0 and self._is_in_use(part.topic, followed):
                    worst.append((not (followed and followed.losses), since, key))
            worst = sorted(worst)[:_MAX_LASTING_PARTITIONS]
            yield
        self.ground, self.lasting = ground, tuple(key for *_, key in worst)
        resumed_at = self.interruptions.trend_start + clock_offset_s
        return ActivitySummary(
            frozenset(returns),
            frozenset(key for key, count in returns.items() if count >= CRASH_LOOP_RETURNS),
            frozenset(key for key, each in ground.items() if each.is_losing),
            None if resumed_at == -inf else resumed_at,
            sampled_at > -inf and self._has_only_stalled(sampled_at, moved_at),
        )

    def _has_only_stalled(self, sampled_at: float, moved_at: float) -> bool:
        """Record a sample of the partitions that are far behind, whose offsets last changed at `moved_at`."""
        if self.found_behind_at is None:
            self.found_behind_at = sampled_at
        have_left = self.interruptions.is_empty and self.presence.seen_at is not None
        return moved_at <= self.found_behind_at <= sampled_at - (0.0 if have_left else _FIRST_COMMIT_WAIT_S)

    def _is_in_use(self, topic: str, ground: Ground | None) -> bool:
        if ground is not None and ground.losses:
            return True
        return self.presence.seen_at is not None and topic in (self.presence.topics or (topic,))

    def _ground_after(self, part: GroupPartition) -> Ground | None:
        """Return a partition's new ground. It outlasts the last commit, so that a crash does not end the problem."""
        if self.presence.has_members or (part.standing is not None and part.standing.for_s >= RECENT_S):
            return None
        before = self.ground.get((part.topic, part.index))
        if part.committed is None or part.end is None or part.behind_s is None:
            return before
        if part.behind_s < FAR_BEHIND_S:
            return before if part.is_behind_at_least else None
        return before.after(part.committed, part.end) if before else Ground.first(part.committed, part.end)

    def shrink(self) -> None:
        """Release all that a problem does not depend on, so that an evicted group takes little memory."""
        self.progress = {key: self.progress[key] for key in self.lasting if key in self.progress}
        self.ground = {key: self.ground[key] for key in self.lasting if key in self.ground}
        self.lags = self.lags if self.lasting else ()


class ActivityLedger:
    """The histories of all groups. It is used from one thread."""

    def __init__(self) -> None:
        self.records: dict[str, GroupRecord] = {}
        self.revision = 0
        """A number that changes when a group gains its first member, loses its last one or is deleted."""
        self._absent_since: dict[str, float] = {}

    def of(self, name: str) -> GroupRecord:
        """Return a group's record, and create it if necessary."""
        if name not in self.records:
            self.records[name] = GroupRecord()
        return self.records[name]

    def follow_members(
        self,
        name: str,
        described: GroupDescription | None,
        listed: GroupListing | None,
        read_at: float,
        now: float,
    ) -> None:
        """Record a report from `read_at`, in seconds since the epoch. `now` is the monotonic time."""
        record = self.of(name)
        before, record.presence = record.presence, record.presence.after(described, listed, read_at)
        has_members = record.presence.has_members
        if has_members and before.has_members is False:
            record.interruptions.note_return(now)
        record.interruptions.is_empty = has_members is False
        self.revision += has_members != before.has_members

    def clear_progress(self) -> None:
        """Discard the timing of all commits, because the clock that measured it has stood still."""
        for record in self.records.values():
            record.progress = {}

    def last_active(self) -> dict[str, LastActive]:
        """Return when each group was last seen with members."""
        return {
            name: LastActive(record.presence.seen_at, record.presence.topics)
            for name, record in self.records.items()
            if record.presence.seen_at is not None
        }

    def remember(self, last_active: Mapping[str, LastActive]) -> None:
        """Add sightings of members that were made elsewhere, unless later ones are known."""
        for name, (at, topics) in last_active.items():
            record = self.of(name)
            self.revision += record.presence.seen_at is None
            if at > (record.presence.seen_at or -inf):
                record.presence = record.presence._replace(seen_at=at, topics=topics)

    def drop_deleted(self, view: GroupsSnapshot, is_offline: Callable[[str], bool], now: float) -> None:
        """Delete the records of groups that a complete list has omitted for `DELETED_AFTER_S`."""
        is_complete = view.is_listed and not view.stale_coordinators
        absent = self.records.keys() - view.by_name.keys() if is_complete else set()
        self._absent_since = {
            name: self._absent_since.get(name, now) for name in absent if not is_offline(name)
        }
        for name, since in self._absent_since.items():
            if now - since >= DELETED_AFTER_S:
                del self.records[name]
                self.revision += 1
