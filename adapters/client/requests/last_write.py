"""ListOffsets (2) with MAX_TIMESTAMP: the largest record timestamp of each partition (Kafka 3.0, version 7)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any, Final

from ktui.adapters.client.connections.codec import ApiKey, exchange
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.error_codes import error_for_code
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import RequestError

_MAX_TIMESTAMP: Final = -3
_FIRST_VERSION: Final = 7


async def max_timestamps(
    link: Link, partitions: Mapping[str, Sequence[int]]
) -> dict[TopicPartition, int | RequestError | None]:
    """Return each timestamp in ms, or None if no record on the leader's disk has one."""
    request = {
        "replica_id": -1,
        "isolation_level": 0,
        "topics": [
            {
                "name": topic,
                "partitions": [{"partition_index": index, "timestamp": _MAX_TIMESTAMP} for index in indexes],
            }
            for topic, indexes in partitions.items()
        ],
        "timeout": timedelta(seconds=5),
    }
    response = await exchange(link, ApiKey.LIST_OFFSETS, request, lowest=_FIRST_VERSION)
    return {
        (topic.name, partition.partition_index): _parse_timestamp(topic.name, partition)
        for topic in response.topics
        for partition in topic.partitions
    }


def _parse_timestamp(topic: str, partition: Any) -> int | RequestError | None:
    """Return the timestamp or error in a partition's response entry, or None if it has no timestamp."""
    if partition.error_code:
        return error_for_code(partition.error_code, needs=f"Describe on topic {topic}")
    return int(partition.timestamp) if partition.offset >= 0 and partition.timestamp >= 0 else None
