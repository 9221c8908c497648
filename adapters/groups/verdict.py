"""Derives a group's progress from its offsets. Membership only decides how long a stall is tolerated.

The ledger remembers a verdict until a commit disproves it, so an incident that gets worse never looks like a recovery.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from enum import Enum, auto
from typing import Final, NamedTuple

from ktui.adapters.common.steps import Steps, step_chunks
from ktui.adapters.groups.activity_summary import FirstCommitWait
from ktui.adapters.groups.consumed import as_consumed, consumed_partitions, select_consumed
from ktui.adapters.groups.health import (
    ABANDONED_S,
    FAR_BEHIND_S,
    has_members,
    is_catching_up,
    is_overdue,
    is_recently_active,
    is_stalled_too_long,
    is_still_committed,
    unread_s,
)
from ktui.adapters.groups.model import GroupDetail, GroupPartition, LagStatus, Stall

_CONSOLE_GROUP: Final = re.compile(r"(console|perf)-consumer-\d+")
_BLOCKED: Final = frozenset(
    {LagStatus.STALLED, LagStatus.STOPPED, LagStatus.BEYOND_END, LagStatus.OPEN_TRANSACTION}
)


class GroupProgress(Enum):
    IDLE = auto()
    PROGRESSING = auto()
    LOSING_GROUND = auto()
    STALLED = auto()
    UNKNOWN = auto()


class Verdict(NamedTuple):
    """A group's progress, and the partitions that show it."""

    progress: GroupProgress
    parts: Sequence[GroupPartition] = ()
    has_stopped: bool = False
    """Whether the stall is one of consumers that are gone, rather than stuck."""


def judge(detail: GroupDetail, watched_s: float | None = None, *, must_run: bool = False) -> Steps[Verdict]:
    """Return a group's progress. `watched_s` is the length of a one-off observation."""
    stuck = list[GroupPartition]()
    stopped = list[GroupPartition]()
    lagging = list[GroupPartition]()
    lags: set[int | None] = set()
    absence_s = absent_s(detail)
    is_gone = not has_members(detail) and (absence_s is None or absence_s >= FAR_BEHIND_S)
    for chunk in step_chunks((yield from select_consumed(detail))):
        lags.update(part.lag for part in chunk)
        stuck += (part for part in chunk if part.stall and is_stuck(part, detail, watched_s))
        stopped += (part for part in chunk if is_gone and _has_stopped(part, detail))
        lagging += (part for part in chunk if (part.behind_s or 0.0) >= FAR_BEHIND_S)
        yield
    if stuck := stuck + stuck_before_first_commit(detail):
        return Verdict(GroupProgress.STALLED, stuck)
    if stopped and (must_run or is_expected_back(detail) or not detail.activity.losing_ground):
        return Verdict(GroupProgress.STALLED, stopped, has_stopped=True)
    if lagging:
        return Verdict(_trend(detail, lagging, is_one_off=watched_s is not None), lagging)
    if None in lags:
        return Verdict(GroupProgress.UNKNOWN)
    return Verdict(GroupProgress.PROGRESSING if any(lags) else GroupProgress.IDLE)


def group_status(detail: GroupDetail) -> LagStatus | None:
    """Return the worst status of the partitions that a group reads, including those that it has yet to commit."""
    status = as_consumed(detail).status
    is_stuck_without_joining = (
        status is LagStatus.STOPPED and detail.last_member_at is None and detail.activity.stuck
    )
    return LagStatus.STALLED if is_stuck_without_joining or stuck_before_first_commit(detail) else status


def is_stuck(part: GroupPartition, detail: GroupDetail, watched_s: float | None = None) -> bool:
    """Return whether a partition's consumer has run for too long without a commit, even if it has left since."""
    if part.stall and (part.topic, part.index) in detail.activity.stuck and is_overdue(part):
        return has_members(detail) or (part.stall.for_s < ABANDONED_S and not is_disposable(detail))
    return part.status in _BLOCKED and has_members(detail) and is_stalled_too_long(part, detail, watched_s)


def partly_stuck(detail: GroupDetail) -> tuple[int, int] | None:
    """Return the numbers of stuck and of consumed partitions, or None unless only some partitions are stuck."""
    parts = consumed_partitions(detail)
    stuck = sum(part.status is LagStatus.STALLED or is_stuck(part, detail) for part in parts)
    stuck += len(stuck_before_first_commit(detail))
    return (stuck, len(parts)) if 0 < stuck < len(parts) else None


def stuck_before_first_commit(detail: GroupDetail) -> list[GroupPartition]:
    """Return the assigned partitions without an offset in which records have waited for too long."""
    parts = map(as_stalled, detail.activity.unstarted)
    return [
        part for part in parts if is_stuck(part, detail) and (part.topic, part.index) in detail.uncommitted
    ]


def as_stalled(wait: FirstCommitWait) -> GroupPartition:
    """Describe a partition without an offset so that the rules for stalls apply to it."""
    stall = Stall(wait.for_s, wait.pause_s, is_whole=True)
    return GroupPartition(*wait.key, None, None, None, status=LagStatus.STALLED, stall=stall)


def overdue_stall_s(part: GroupPartition, stall: Stall) -> float:
    """Return a stall's length if that alone makes it overdue, or else 0. An old record may only be a backlog."""
    is_unusual = part.is_off_by_one is not None and is_overdue(replace(part, stall=stall, behind_s=None))
    return stall.for_s if is_unusual else 0.0


def absent_s(detail: GroupDetail) -> float | None:
    """Return the time since the group's last member or logged commit, or None if neither is known."""
    since = detail.last_member_at or detail.stopped_at
    return None if since is None else (detail.read_at or 0.0) - since


def is_disposable(detail: GroupDetail) -> bool:
    """Return whether one of Kafka's own tools named the group for a single run. Nobody returns to such a group."""
    return _CONSOLE_GROUP.fullmatch(detail.name) is not None


def is_expected_back(detail: GroupDetail) -> bool:
    """Return whether ktui saw members whose absence is an outage."""
    return (
        detail.last_member_at is not None
        and (absent_s(detail) or 0.0) < ABANDONED_S
        and not is_disposable(detail)
    )


def has_finished_run(detail: GroupDetail) -> bool:
    """Return whether a job has just caught up and left, going by the produce rate instead of record timestamps."""
    if has_members(detail) or detail.last_member_at is None or (absent_s(detail) or 0.0) >= FAR_BEHIND_S:
        return False
    parts = as_consumed(detail).partitions
    activity = detail.activity
    if not parts or detail.is_partial or activity.stuck or activity.restarted:
        return False
    return all(
        part.lost == 0
        and part.lag is not None
        and part.throughput
        and part.lag <= FAR_BEHIND_S * part.throughput.written
        for part in parts
    )


def _has_stopped(part: GroupPartition, detail: GroupDetail) -> bool:
    is_first_sample = part.stall is None and detail.last_member_at is None
    has_waited = part.status is LagStatus.STOPPED and unread_s(part) >= FAR_BEHIND_S
    return has_waited and (is_first_sample or not is_still_committed(part))


def _trend(detail: GroupDetail, lagging: Sequence[GroupPartition], *, is_one_off: bool) -> GroupProgress:
    """Judge a group that is far behind. Only commits show its speed: the lag of a finished job grows too."""
    activity = detail.activity
    has_just_committed = any(part.stall is None for part in lagging)
    if not (has_members(detail) or is_recently_active(detail) or activity.losing_ground):
        return GroupProgress.UNKNOWN
    if activity.was_slow and activity.awaits_commit and has_finished_run(detail):
        return GroupProgress.PROGRESSING  # It caught up while ktui was not running.
    is_running = detail.steady_since is not None or bool(activity.losing_ground)
    has_evidence = has_just_committed or (is_running and not activity.was_slow)
    if activity.is_settling or not has_evidence or (activity.awaits_commit and not is_one_off):
        return GroupProgress.LOSING_GROUND if activity.was_slow else GroupProgress.UNKNOWN
    return GroupProgress.PROGRESSING if is_catching_up(detail) else GroupProgress.LOSING_GROUND
