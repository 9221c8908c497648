"""Derives the input of a lag diagnosis from a recorded group, so that the demo can run the real rules."""

from collections.abc import Callable
from math import inf

from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.groups.model import GroupDetail, GroupPartition
from ktui.adapters.groups.why.facts import GroupFacts, OffsetMove, PartitionFacts, UnreadRecord
from ktui.adapters.groups.why.inspection import leaderless_issues

type KeyAt = Callable[[TopicPartition, float], bytes | None]
"""A function that returns the key of a partition's first record at or after a time."""


def recorded_facts(group: GroupDetail, snapshot: ClusterSnapshot, now: float, key_at: KeyAt) -> GroupFacts:
    """Return what the recording shows about a group. It has no commit log, so only a stall has a history."""
    parts = tuple(_partition_facts(part, now, key_at) for part in group.partitions or ())
    return GroupFacts(
        group.name,
        now,
        watched_s=inf,
        state=None if group.description is None else group.description.state,
        members=() if group.description is None else group.description.members,
        partitions=parts,
        broker_issues=tuple(leaderless_issues(snapshot, [part.key for part in parts])),
    )


def _partition_facts(part: GroupPartition, now: float, key_at: KeyAt) -> PartitionFacts:
    moved_at = now if part.stall is None else now - part.stall.for_s
    pause_s = None if part.stall is None else part.stall.paused_s
    step = 0 if pause_s is None or part.throughput is None else part.throughput.written * pause_s
    unread = None
    if part.committed is not None and part.lag:
        unread = UnreadRecord(part.committed, moved_at, key_at((part.topic, part.index), moved_at))
    return PartitionFacts(
        part.topic,
        part.index,
        committed=part.committed,
        start=part.start,
        end=part.end,
        owner=part.member,
        moves=() if part.committed is None else (OffsetMove(moved_at, part.committed),),
        unread=unread,
        usual_pause_s=pause_s,
        usual_step=round(step),
    )
