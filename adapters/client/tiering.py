"""Finds the part of a log that can be fetched without making the broker read tiered storage."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey, supports
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.list_offsets import known_offsets
from ktui.adapters.client.requests.offsets.wire import EARLIEST_LOCAL, FIRST_VERSIONS
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import AdapterError

NOTHING_LOCAL: Final = 1 << 63
"""The local start of a tiered partition whose broker does not report it."""


async def local_start_offsets(
    client: KafkaClient, topics: Mapping[str, Topic], partitions: Iterable[TopicPartition]
) -> dict[TopicPartition, int | AdapterError]:
    """Return the first offset on the leader's disk, or an error, for each partition that may be tiered."""

    async def send(link: Link, led: Mapping[str, Sequence[int]]) -> dict[TopicPartition, int | AdapterError]:
        starts: dict[TopicPartition, int | AdapterError] = {
            (name, index): NOTHING_LOCAL if topics[name].settings.is_tiered else 0
            for name, indexes in led.items()
            for index in indexes
        }
        if await supports(link, ApiKey.LIST_OFFSETS, FIRST_VERSIONS[EARLIEST_LOCAL]):
            reported = await known_offsets(link, led, EARLIEST_LOCAL)
            starts.update((key, start) for key, start in reported.items() if start >= 0)
        return starts

    keys = [key for key in partitions if _may_be_tiered(topics[key[0]])]
    return (
        await client.on_leaders(ApiKey.LIST_OFFSETS, keys, send, LeaderMap(topics.values())) if keys else {}
    )


def _may_be_tiered(topic: Topic) -> bool:
    """Return whether the topic is tiered, or its configs are unknown."""
    return topic.settings.is_tiered or topic.settings.cleanup_policy is None
