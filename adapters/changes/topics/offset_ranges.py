"""Reads the start and end offsets and the sizes of partitions from their leaders."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.types import OffsetRange, TopicDescription, TopicPartition


async def fetch_offset_ranges(admin: AdminClient, topic: TopicDescription) -> dict[int, OffsetRange]:
    """Return the offset ranges by partition index, without the partitions whose offsets are unknown."""
    results = await admin.client.offset_ranges(topic.topic_partitions, LeaderMap([topic]))
    return {index: offsets for (_, index), offsets in known_values(results).items()}


async def fetch_leader_sizes(
    client: KafkaClient, partitions: Sequence[TopicPartition], leaders: LeaderMap
) -> dict[TopicPartition, int]:
    """Return the bytes on each leader's disk, without the partitions whose size is unknown."""

    async def send(link: Link, led: Mapping[str, Sequence[int]]) -> dict[TopicPartition, int]:
        sizes = (await describe_log_dirs(link)).replica_bytes
        keys = ((name, index) for name, indexes in led.items() for index in indexes)
        return {(name, index): sizes[name][index] for name, index in keys if index in sizes.get(name, ())}

    return known_values(await client.on_leaders(ApiKey.DESCRIBE_LOG_DIRS, partitions, send, leaders))


def total_offset_span(topic: TopicDescription, extents: dict[int, OffsetRange]) -> int | None:
    """Return the sum of end minus start offset over all partitions, or None if a partition's range is unknown."""
    if any(partition.index not in extents for partition in topic.partitions):
        return None
    return sum(offsets.end - offsets.first for offsets in extents.values())
