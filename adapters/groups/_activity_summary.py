"""The immutable conclusions from a group's history that accompany its `GroupDetail`."""

from __future__ import annotations

from typing import Final, NamedTuple

from ktui.adapters.client.types import TopicPartition


class ActivitySummary(NamedTuple):
    """What a group's history says about its current lag."""

    restarted: frozenset[TopicPartition] = frozenset()
    """The stalled partitions whose consumers have left and returned since the stall began."""
    crash_looping: frozenset[TopicPartition] = frozenset()
    """Those of them whose consumers keep doing so."""
    losing_ground: frozenset[TopicPartition] = frozenset()
    """The partitions that a consumer without membership reads too slowly."""
    resumed_at: float | None = None
    """When a lagging group last resumed after an absence, a stall or a rewind, in seconds since the epoch."""
    has_only_stalled: bool = False
    """Whether the group has left or waited for minutes without a commit since it was found far behind."""


NO_ACTIVITY: Final = ActivitySummary()
