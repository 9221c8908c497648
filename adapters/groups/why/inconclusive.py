"""Decides whether observing a group for longer could improve the diagnosis. Does no I/O."""

from collections.abc import Sequence
from dataclasses import replace
from math import inf
from typing import Final

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.health import stalled_since
from ktui.adapters.groups.model import GroupDetail, GroupPartition, LagStatus
from ktui.adapters.groups.verdict import is_stuck
from ktui.adapters.groups.why.churn import flapping_members, may_be_flapping
from ktui.adapters.groups.why.facts import GroupFacts, PartitionFacts
from ktui.adapters.groups.why.rules import REBALANCE_S, diagnose_lag, may_end_soon
from ktui.adapters.groups.why.stalls import (
    LONG_PAUSE_S,
    has_paused,
    is_busy_elsewhere,
    is_off_by_one,
    is_stalled,
    may_only_seem_busy,
    partitions_by_member,
    uses_manual_assignment,
)
from ktui.adapters.groups.why.throughput import (
    BEHIND_S,
    commit_times,
    has_enough_commits,
    may_fall_behind,
    throughput_if_falling_behind,
    time_lag_s,
)
from ktui.adapters.groups.why.throughput_rules import is_undecided

MAX_INSPECTION_S: Final = 55.0
"""The longest useful observation. The sessions of dead members have expired by then."""
_THROUGHPUT_WINDOW_S: Final = 35.0
"""The span of commits that shows whether a member is falling behind."""
_CHURN_WINDOW_S: Final = 8.0
"""The time within which frequent member churn becomes visible."""
_WAITING: Final = (LagStatus.STALLED, LagStatus.OPEN_TRANSACTION)
_OTHER_STALLS: Final = (LagStatus.STOPPED, LagStatus.BEYOND_END)
"""The statuses of stalls that are not about a record."""

type PartitionPosition = tuple[TopicPartition, int | None]
"""A partition and its committed offset."""


def with_known_stalls(facts: GroupFacts, watched: GroupDetail | None) -> GroupFacts:
    """Return the facts with what `watched` knows about the partitions that it shows stalled at the same offset."""
    if watched is None:
        return facts
    known = {
        ((seen.topic, seen.index), seen.committed): seen
        for seen in watched.partitions or ()
        if seen.status in _WAITING
        or (seen.stall and seen.status not in _OTHER_STALLS and is_stuck(seen, watched))
    }

    def observed(part: PartitionFacts) -> PartitionFacts:
        if (seen := known.get((part.key, part.committed))) is None:
            return part
        if seen.status is LagStatus.OPEN_TRANSACTION:
            return replace(part, held_s=inf)
        return _with_known_stall(part, seen, watched)

    return replace(facts, partitions=tuple(map(observed, facts.partitions))) if known else facts


def _with_known_stall(part: PartitionFacts, seen: GroupPartition, watched: GroupDetail) -> PartitionFacts:
    """Mark a partition as fully observed, and adopt the verdict and start time of the problem list.

    It also adopts a shorter usual pause. The commit log does not show the time in which no records were waiting.
    """
    pauses = (part.usual_pause_s, None if seen.stall is None else seen.stall.paused_s)
    pause_s = min((each for each in pauses if each is not None), default=None)
    part = replace(part, watched_s=inf, usual_pause_s=pause_s)
    if not is_stuck(seen, watched):
        return part
    since = stalled_since(watched, [seen]) or inf
    return replace(part, is_listed_as_stuck=True, seen_from=min(part.seen_from, since))


def is_inconclusive(facts: GroupFacts) -> bool:
    """Return whether observing the group for longer could change the diagnosis.

    If its history is known, a healthy group can be recognized immediately.
    """
    if facts.watched_s >= MAX_INSPECTION_S or facts.missing_sources:
        return False
    if facts.is_awaited:
        return True
    if facts.standby_of is not None:
        return False
    if may_be_flapping(facts.rosters, facts.now) and not flapping_members(facts.rosters, facts.now):
        return True
    if not facts.members:
        return uses_manual_assignment(facts) and _may_be_stalled(facts, facts.partitions)
    if not facts.knows_past and facts.watched_s < _CHURN_WINDOW_S:
        return True
    if facts.moving_since is not None:
        return facts.now - facts.moving_since < REBALANCE_S
    return (
        any(may_end_soon(part, facts.now) for part in facts.partitions)
        or any(_may_be_stalled(facts, parts) for parts in partitions_by_member(facts))
        or any(_may_fall_behind(parts, facts.now) for parts in partitions_by_member(facts))
        or is_undecided(facts)
    )


def pauses_without_cause(facts: GroupFacts) -> set[PartitionPosition]:
    """Return the positions at which members have paused, if the diagnosis has no cause to report.

    The lag elsewhere that excuses such a pause may be gone soon.
    """
    paused = [part for part in facts.partitions if part.owner is not None and has_paused(part, facts.now)]
    if not paused or facts.standby_of is not None or is_off_by_one(facts) or diagnose_lag(facts):
        return set()
    return {(part.key, part.committed) for part in paused}


def _may_be_stalled(facts: GroupFacts, parts: Sequence[PartitionFacts]) -> bool:
    """Return whether one of a member's partitions has paused without a confirmed stall, and the member is not
    certainly busy elsewhere.
    """
    now = facts.now
    paused = [
        part
        for part in parts
        if part.stalled_since(now) is not None
        and not is_stalled(part, now)
        and (has_paused(part, now) or not part.moves)
    ]
    return (bool(paused) and not is_busy_elsewhere(parts, paused, now)) or may_only_seem_busy(parts, now)


def _may_fall_behind(parts: Sequence[PartitionFacts], now: float) -> bool:
    """Return whether a member is consuming with lag, but has too few commits to show whether the lag keeps growing."""
    timestamps = commit_times(parts, now)
    if (
        not timestamps
        or now - timestamps[-1] >= BEHIND_S
        or timestamps[-1] - timestamps[0] >= _THROUGHPUT_WINDOW_S
    ):
        return False
    if not has_enough_commits(timestamps):
        return any(time_lag_s(part, now) > LONG_PAUSE_S for part in parts)
    return may_fall_behind(parts, timestamps) and throughput_if_falling_behind(parts, now) is None
