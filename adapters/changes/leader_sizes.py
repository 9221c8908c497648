"""Reads the sizes of partitions from their leaders."""

from collections.abc import Mapping, Sequence

from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.types import TopicPartition


async def fetch_leader_sizes(
    client: KafkaClient, partitions: Sequence[TopicPartition], leaders: LeaderMap
) -> dict[TopicPartition, int]:
    """Return the bytes on each leader's disk, without the partitions whose size is unknown."""

    async def send(link: Link, led: Mapping[str, Sequence[int]]) -> dict[TopicPartition, int]:
        sizes = (await describe_log_dirs(link)).replica_bytes
        keys = ((name, index) for name, indexes in led.items() for index in indexes)
        return {(name, index): sizes[name][index] for name, index in keys if index in sizes.get(name, ())}

    return known_values(await client.on_leaders(ApiKey.DESCRIBE_LOG_DIRS, partitions, send, leaders))
