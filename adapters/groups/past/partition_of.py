"""Which partition of `__consumer_offsets` has a group."""

from __future__ import annotations

from typing import Final

from ktui.adapters.cluster.coordinator_partition import coordinator_partition

OFFSETS: Final = "__consumer_offsets"


def partition_of(group: str, partitions: int) -> int:
    """Return the partition that stores the group."""
    return coordinator_partition(group, partitions)
