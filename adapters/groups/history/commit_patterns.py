"""Reads how often a group committed before monitoring began, and when it last did.

This prevents a group that commits every five minutes from being reported as stuck.
"""

import time
from collections.abc import Awaitable, Callable, Container, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import pairwise
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.groups.consumed import consumed_partitions
from ktui.adapters.groups.health import (
    FAR_BEHIND_S,
    INACTIVE_S,
    appears_healthy,
    is_far_behind,
    needs_commit_interval,
    stopped_before_monitoring,
)
from ktui.adapters.groups.history.commits import Commit, Commits
from ktui.adapters.groups.history.model import GroupLog
from ktui.adapters.groups.model import GroupDetail, LastActive, Stall
from ktui.adapters.groups.stall_policy import ALERTS
from ktui.adapters.groups.verdict import overdue_stall_s
lazy from ktui.adapters.groups.history.lag import behind_since
lazy from ktui.adapters.groups.history.log_reader import ReadLimits, read_group_log

READ_INTERVAL_S: Final = 1.0
"""The interval between commit log reads. It limits the load when all groups stall at once."""
RETRY_INTERVAL_S: Final = 30.0
"""The delay before a failed log read is retried. Its broker may have been briefly unavailable."""
MAX_STOPPED_GROUPS: Final = 50
"""The maximum number of stopped groups whose logs are read only to date them. A cluster may have thousands."""
_MAX_BYTES: Final = 2 << 20
_TIMEOUT_S: Final = 3.0


class CommitPattern(NamedTuple):
    """The latest commit and the commit interval of one partition."""

    offset: int
    """The latest committed offset."""
    moved_at: float
    """The time when this offset was first committed, in seconds since the epoch."""
    paused_s: float | None
    """The longest recent pause between commits, or None if too few are known."""


class GroupCommitPatterns(NamedTuple):
    """A group's commit patterns by partition, in `of`, which is empty if its commit log may not be read."""

    of: Mapping[TopicPartition, CommitPattern]
    behind_since: float | None = None
    """The time when the group fell behind, in seconds since the epoch, or None if it keeps up or this is unknown."""
    has_failed: bool = False
    """Whether reading the log failed for a reason other than permissions."""
    last_active: LastActive | None = None
    """The last commit or membership change, or None if the log has neither."""
    returns: tuple[float, ...] = ()
    """The times at which a member joined the empty group, oldest first."""

    def stop(self, now: float) -> LastActive | None:
        """Return when an empty group stopped. A member that has only just left may have hung long before."""
        active = self.last_active
        if active is None or not self.of or now - active.at >= FAR_BEHIND_S:
            return active
        return active._replace(at=max(pattern.moved_at for pattern in self.of.values()))

    def date(self, detail: GroupDetail) -> GroupDetail:
        """Add to one sample of an empty group when it stopped, and how long an overdue offset has stood still."""
        if (active := self.stop(now := detail.read_at or 0.0)) is None:
            return detail
        detail = replace(detail, stopped_at=active.at, assigned_topics=active.topics)
        overdue_s = 0.0
        for part in consumed_partitions(detail):
            if (pattern := self.of.get((part.topic, part.index))) and pattern.offset == part.committed:
                stall = Stall(min(now - pattern.moved_at, part.behind_s or 0.0), pattern.paused_s)
                overdue_s = max(overdue_s, overdue_stall_s(part, stall))
        return replace(detail, activity=detail.activity._replace(overdue_s=overdue_s))


type ReadCommitPatterns = Callable[[str], Awaitable[GroupCommitPatterns]]


class CommitPatternReader:
    """A callable that reads a group's commit patterns from the newest part of its log. It never raises AdapterError."""

    def __init__(self, pool: BrokerPool, snapshot: Callable[[], ClusterSnapshot]) -> None:
        self._pool = pool
        self._snapshot = snapshot

    async def __call__(self, group: str) -> GroupCommitPatterns:
        past = await read_group_log(self._pool, group, limits=ReadLimits(_MAX_BYTES, _TIMEOUT_S))
        if past.whole_from is None and past.reason is not None and not past.is_denied:
            return GroupCommitPatterns({}, has_failed=True)
        since = await behind_since(self._pool, self._snapshot().topics, past)
        patterns = commit_patterns_by_partition(past)
        return GroupCommitPatterns(
            patterns, since, last_active=last_active(past), returns=_return_times(past)
        )


def _return_times(past: GroupLog) -> tuple[float, ...]:
    # Kafka 4 logs a new group as an empty generation 0 before its first member joins.
    changes = pairwise(each for each in past.generations if each.number)
    return tuple(after.at_ms / 1000 for before, after in changes if before.members == () and after.members)


def last_active(past: GroupLog) -> LastActive | None:
    """Return when the group was last active, and the topics that it committed in the hour before its last commit.

    Offsets on a topic that a job has dropped remain for days, and retention overtakes them.
    """
    committed_at = {
        key: commits[-1].at_ms / 1000
        for key, commits in past.commits.items()
        if commits[-1].offset is not None
    }
    newest = max(committed_at.values(), default=0.0)
    topics = sorted({topic for (topic, _), at in committed_at.items() if newest - at < INACTIVE_S})
    at = max((newest, *(generation.at_ms / 1000 for generation in past.generations[-1:])))
    return LastActive(at, tuple(topics) or None) if at else None


def commit_patterns_by_partition(past: GroupLog) -> Mapping[TopicPartition, CommitPattern]:
    """Return the commit pattern of each partition that has commits in the log."""
    found = {key: _commit_pattern(commits, past.whole_from) for key, commits in past.commits.items()}
    return {key: pattern for key, pattern in found.items() if pattern is not None}


def _commit_pattern(commits: Commits, whole_from: int | None) -> CommitPattern | None:
    """Derive one partition's commit pattern, or return None if it has no current offset or the log is unusable."""
    moves = list(_offset_changes(commits))
    if whole_from is None or not moves or moves[-1].offset is None:
        return None
    moved_at = [move.at_ms / 1000 for move in moves]
    return CommitPattern(moves[-1].offset, moved_at[-1], ALERTS.logged_pause_s(moved_at, whole_from / 1000))


def _offset_changes(commits: Commits) -> Iterator[Commit]:
    """Yield the commits that changed the offset. A stuck consumer may commit the same offset repeatedly."""
    before = None
    for commit in commits:
        if commit.offset != before:
            yield commit
        before = commit.offset


class CommitPatternQueue:
    """A queue of the groups whose commit log should be read: once when they stall, and again when far behind."""

    def __init__(self) -> None:
        self._waiting: dict[str, bool] = {}
        self._already_read: dict[str, bool] = {}
        """Whether each group was far behind when it was read. An entry is removed when the group recovers."""
        self._retry_at: dict[str, float] = {}
        """The groups whose log could not be read, and when to retry each."""
        self._stopped: dict[str, bool] = {}
        """The groups that stopped before monitoring began, and whether each is still queued."""
        self._reading: str | None = None

    def offer(self, details: Iterable[GroupDetail]) -> None:
        """Queue the groups whose commit log is needed, and drop those that have recovered."""
        for detail in details:
            name = detail.name
            is_late = is_far_behind(detail)
            if not stopped_before_monitoring(detail):
                self._stopped.pop(name, None)
            elif len(self._stopped) < MAX_STOPPED_GROUPS:
                self._stopped.setdefault(name, True)
            if appears_healthy(detail) and not is_late:
                for table in (self._already_read, self._waiting, self._retry_at):
                    table.pop(name, None)
            elif is_late > self._already_read.get(name, False) or (
                self._needs_read(name) and (is_late or needs_commit_interval(detail))
            ):
                self._waiting[name] = is_late

    def keep_only(self, names: Container[str]) -> None:
        """Release the slots of stopped groups that are not in `names` because they were deleted."""
        self._stopped = {name: is_queued for name, is_queued in self._stopped.items() if name in names}

    def pending(self) -> frozenset[str]:
        """Return the lagging groups whose log is queued or being read."""
        return frozenset(filter(None, (*self._waiting, self._reading)))

    def _needs_read(self, name: str) -> bool:
        """Return whether the group's log has not been read yet, or a failed read is due for a retry."""
        return name not in self._already_read or time.monotonic() >= self._retry_at.get(name, inf)

    def next(self) -> str | None:
        """Dequeue the next group, preferring stalled groups to stopped ones, or return None if the queue is empty."""
        name = next(iter(self._waiting), None)
        if name is not None:
            self._already_read[name] = self._waiting.pop(name)
            self._reading = name
            self._retry_at.pop(name, None)
        elif (
            name := next((group for group, is_queued in self._stopped.items() if is_queued), None)
        ) is not None:
            self._stopped[name] = False
        return name

    async def read(self, name: str, read: ReadCommitPatterns) -> GroupCommitPatterns:
        """Read a group's commit patterns with `read`. If that fails, return an empty result and allow a later retry."""
        found = await read(name)
        self._reading = None
        if found.has_failed:
            self._retry_at[name] = time.monotonic() + RETRY_INTERVAL_S
        return found
