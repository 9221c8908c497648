"""The immutable conclusions from a group's history that accompany its `GroupDetail`."""

from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition


class Loss(NamedTuple):
    """The deleted records that a group has recently skipped, and when it last did, in seconds since the epoch."""

    records: int
    at: float


class FirstCommitWait(NamedTuple):
    """How long records have waited in a partition without an offset, and the group's usual commit interval."""

    key: TopicPartition
    for_s: float
    pause_s: float | None


class ActivitySummary(NamedTuple):
    """What a group's history says about its current lag."""

    restarted: frozenset[TopicPartition] = frozenset()
    """The stalled partitions whose consumers have left and returned since the stall began."""
    stuck: frozenset[TopicPartition] = frozenset()
    """The stalled partitions that no deployment explains. Only a commit ends their stall."""
    losing_ground: frozenset[TopicPartition] = frozenset()
    """The partitions that a consumer without membership reads too slowly."""
    resumed_at: float | None = None
    """When a lagging group last resumed after an absence, a stall or a rewind, in seconds since the epoch."""
    is_settling: bool = False
    """Whether that was too recently for a trend."""
    awaits_commit: bool = False
    """Whether no commit was observed yet. Old timestamps make a group that has just stopped look slow."""
    was_slow: bool = False
    """Whether the group was losing ground when its commits last showed its speed."""
    unstarted: tuple[FirstCommitWait, ...] = ()
    """The first few assigned partitions in which records wait for the first commit."""
    needs_members: bool = False
    """Whether only the assignments can show if there are such partitions."""
    loss: Loss | None = None
    overdue_s: float = 0.0
    """The longest stall that began before monitoring did, if it exceeds the usual commit interval."""


NO_ACTIVITY: Final = ActivitySummary()
