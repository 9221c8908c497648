"""Describes when a partition's offset last moved, and what the members have done since. Does no I/O."""

from itertools import pairwise
from typing import NamedTuple

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.groups.activity.progress import COMMIT_GRACE_S, REPEATS
from ktui.adapters.groups.why.facts import GroupFacts, PartitionFacts


class LastCommit(NamedTuple):
    key: TopicPartition
    at: float
    is_exact: bool
    """If not, the offset has been the same for at least that long."""
    departures: int
    """The number of members that have left since."""


def last_commit(facts: GroupFacts, topic: str | None, index: int | None) -> LastCommit | None:
    """Describe the given partition, or else the lagging one that has stood still for longest."""
    parts = (
        part
        for part in facts.partitions
        if part.moves
        and topic in (None, part.topic)
        and (part.index == index or (index is None and part.lag))
    )
    if (part := min(parts, key=lambda each: each.moved_at, default=None)) is None:
        return None
    changes = (pair for pair in pairwise(facts.rosters) if pair[1].at > part.moved_at)
    departures = sum(len(before.members.keys() - after.members.keys()) for before, after in changes)
    return LastCommit(part.key, part.moved_at, len(part.moves) > 1, departures)


def has_outlasted_members(facts: GroupFacts, part: PartitionFacts) -> bool:
    """Return whether members ran during a stall for longer, or more often, than a shutdown or a deployment explains."""
    if (since := part.stalled_since(facts.now)) is None:
        return False
    longest_s = 0.0
    run_s = 0.0
    restarts = 0
    cohort = set[str]()
    for roster, following in pairwise(facts.rosters):
        run_s = run_s + max(0.0, following.at - max(roster.at, since)) if roster.members else 0.0
        longest_s = max(longest_s, run_s)
        if roster.members and cohort.isdisjoint(roster.members):
            restarts = restarts + (roster.at > since)
            cohort = set(roster.members)
    return restarts >= REPEATS or longest_s >= max(
        part.stall_timeout_s, COMMIT_GRACE_S + (part.usual_pause_s or 0.0)
    )
