"""Reads the start and end offsets of partitions from their leaders."""

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.client import known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import OffsetRange, TopicDescription


async def fetch_offset_ranges(admin: BrokerAdmin, topic: TopicDescription) -> dict[int, OffsetRange]:
    """Return the offset ranges by partition index, without the partitions whose offsets are unknown."""
    results = await admin.client.offset_ranges(topic.topic_partitions, LeaderMap([topic]))
    return {index: offsets for (_, index), offsets in known_values(results).items()}


def total_offset_span(topic: TopicDescription, extents: dict[int, OffsetRange]) -> int | None:
    """Return the sum of end minus start offset over all partitions, or None if a partition's range is unknown."""
    if any(partition.index not in extents for partition in topic.partitions):
        return None
    return sum(offsets.end - offsets.first for offsets in extents.values())
