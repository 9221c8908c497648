"""Diagnoses a group that consumes but keeps falling behind. Does no I/O.

A partition that receives far more than the others is hot. If members have several partitions each, more members
would help. Otherwise the members are too slow for the produce rate.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from ktui.adapters.groups.why.churn import flapping_members
from ktui.adapters.groups.why.facts import GroupFacts, PartitionFacts
from ktui.adapters.groups.why.finding import Finding, LagCause, ThroughputEvidence
from ktui.adapters.groups.why.stalls import (
    exceeds_stall_timeout,
    partitions_by_member,
    stuck_partitions,
    uses_manual_assignment,
)
from ktui.adapters.groups.why.throughput import (
    BEHIND_S,
    MemberThroughput,
    throughput_if_falling_behind,
    time_lag_s,
    written_per_s,
)

_HOT_RATE_FACTOR: Final = 3.0
"""A hot partition receives at least this multiple of the other partitions' average produce rate."""
_HOT_SHARE_OF_LAG: Final = 0.6
"""A hot partition also has at least this fraction of the topic's lag."""
_HOT_KEY_SHARE: Final = 0.5
"""A key is reported if at least this fraction of the records have it."""


class TopicLoad(NamedTuple):
    """The partition count, produce rate and lag of a topic, over the partitions that the group consumes."""

    partitions: int
    written: float
    lag: int


class SlowMember(NamedTuple):
    """A member that is falling behind, with those of its partitions that receive writes."""

    parts: Sequence[PartitionFacts]
    pace: MemberThroughput

    def lagging_partitions(self, now: float) -> list[PartitionFacts]:
        """Return the member's partitions with a time lag of at least `BEHIND_S`."""
        return [part for part in self.parts if time_lag_s(part, now) >= BEHIND_S]


def find_throughput_causes(facts: GroupFacts) -> Iterator[Finding]:
    """Yield a finding for each hot partition, and one for all the members that lag on most of their partitions."""
    for member in _slow_members(facts):
        for part in member.lagging_partitions(facts.now):
            if _is_hot(facts, part):
                yield _hot_partition_finding(facts, part, member.pace)
    if lagging := _uniformly_slow_members(facts):
        would_help = _would_more_members_help(facts, lagging)
        yield _slow_members_finding(
            facts, lagging, LagCause.TOO_FEW_MEMBERS if would_help else LagCause.TOO_SLOW
        )


def is_undecided(facts: GroupFacts) -> bool:
    """Return whether a member is falling behind, but on too few partitions to identify the cause yet."""
    return bool(_slow_members(facts)) and not any(True for _ in find_throughput_causes(facts))


@lru_cache(maxsize=1)
def _slow_members(facts: GroupFacts) -> list[SlowMember]:
    """Return the members that are falling behind, except those that are stalled for another reason.

    None are returned while members keep leaving and rejoining, because that also reduces throughput.
    """
    if flapping_members(facts.rosters, facts.now):
        return []
    found = []
    stuck_parts = stuck_partitions(facts)
    without_members = [list(facts.partitions)] if uses_manual_assignment(facts) else []
    for parts in partitions_by_member(facts) if facts.members else without_members:
        active = [part for part in parts if part.transaction is None and written_per_s(part) > 0]
        if any(part in stuck_parts for part in parts) or all(
            exceeds_stall_timeout(part, facts.now) for part in active
        ):
            continue  # The rate before it stopped is not its real throughput.
        if (pace := throughput_if_falling_behind(active, facts.now)) is not None:
            found.append(SlowMember(active, pace))
    return found


def _uniformly_slow_members(facts: GroupFacts) -> list[SlowMember]:
    """Return the slow members that lag on most of their partitions, and not because of a hot partition."""
    return [
        member
        for member in _slow_members(facts)
        if 2 * len(lagging := member.lagging_partitions(facts.now)) > len(member.parts)
        and not any(_is_hot(facts, part) for part in lagging)
    ]


@lru_cache(maxsize=1)
def _load_by_topic(facts: GroupFacts) -> Mapping[str, TopicLoad]:
    """Return the partition count, produce rate and lag of each of the group's topics."""
    by_topic: defaultdict[str, list[PartitionFacts]] = defaultdict(list)
    for part in facts.partitions:
        by_topic[part.topic].append(part)
    return {
        topic: TopicLoad(len(parts), sum(map(written_per_s, parts)), sum(part.lag for part in parts))
        for topic, parts in by_topic.items()
    }


def _is_hot(facts: GroupFacts, part: PartitionFacts) -> bool:
    """Return whether the partition has a disproportionate share of its topic's writes and lag."""
    load = _load_by_topic(facts)[part.topic]
    written = written_per_s(part)
    if load.partitions < 2:
        return False
    others = (load.written - written) / (load.partitions - 1)
    return written >= _HOT_RATE_FACTOR * others and part.lag >= _HOT_SHARE_OF_LAG * load.lag


def _hot_partition_finding(facts: GroupFacts, part: PartitionFacts, pace: MemberThroughput) -> Finding:
    """Build the finding for a hot partition, including its dominant key if it has one."""
    load = _load_by_topic(facts)[part.topic]
    hot_key = part.busy_key if part.busy_key is not None and part.busy_key.share >= _HOT_KEY_SHARE else None
    evidence = ThroughputEvidence(
        pace.written,
        pace.read,
        len(facts.members),
        load.partitions,
        share=written_per_s(part) / load.written,
        key_share=None if hot_key is None else hot_key.share,
    )
    key = None if hot_key is None else hot_key.key
    return Finding(LagCause.HOT_PARTITION, evidence, part.topic, part.index, key=key, since=pace.since)


def _would_more_members_help(facts: GroupFacts, behind: Sequence[SlowMember]) -> bool:
    """Return whether most of the group is lagging and has partitions that new members could take over."""
    if facts.is_share_group:  # Any number of its members can consume one partition.
        return True
    busy = _active_partitions(facts)
    lagging = sum(len(member.parts) for member in behind)
    return 0 < len(facts.members) < len(busy) <= 2 * lagging and any(
        len(member.parts) > 1 for member in behind
    )


def _active_partitions(facts: GroupFacts) -> list[PartitionFacts]:
    """Return the group's partitions that receive writes."""
    return [part for part in facts.partitions if written_per_s(part) > 0]


def _slow_members_finding(facts: GroupFacts, behind: Sequence[SlowMember], cause: LagCause) -> Finding:
    """Build a `too-slow` or `too-few-members` finding from the combined rates of the slow members."""
    written = sum(member.pace.written for member in behind)
    read = sum(member.pace.read for member in behind)
    members = len(facts.members)
    partitions = len(_active_partitions(facts))
    needed = None
    if cause is LagCause.TOO_FEW_MEMBERS and read > 0:
        needed = max(members + 1, math.ceil(members * written / read))
        needed = needed if facts.is_share_group else min(partitions, needed)
    lagging = [part.key for member in behind for part in member.lagging_partitions(facts.now)]
    topics = {topic for topic, _ in lagging}
    starts = [member.pace.since for member in behind]
    known = [since for since in starts if since is not None]
    return Finding(
        cause,
        ThroughputEvidence(written, read, members, partitions, needed),
        next(iter(topics)) if len(topics) == 1 else None,
        lagging[0][1] if len(lagging) == 1 else None,
        since=min(known) if len(known) == len(starts) else None,
    )
