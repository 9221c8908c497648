"""Maps a group to its partition of `__consumer_offsets`."""

from typing import Final

from ktui.adapters.cluster.coordinator_partition import coordinator_partition

OFFSETS: Final = "__consumer_offsets"


def partition_of(group: str, partitions: int) -> int:
    """Return the index of the `__consumer_offsets` partition that stores the group, given the partition count."""
    return coordinator_partition(group, partitions)
