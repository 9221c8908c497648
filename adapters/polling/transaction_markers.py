"""Finds out whether a topic is currently written in transactions, whose markers count toward its rate."""

import time
from itertools import islice
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool, known_values
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.describe_producers import describe_producers
from ktui.adapters.cluster.topics import Topic

_SAMPLED_PARTITIONS: Final = 3
"""The number of partitions to check. A few suffice, because most producers write to the whole topic."""
_RECENT_MS: Final = 120_000


async def has_recent_markers(pool: LinkPool, topic: Topic) -> bool:
    """Return True if one of the first partitions has a recent transaction marker. False proves nothing."""
    leaders = LeaderMap([topic])
    sampled = list(islice(leaders.online(topic.name), _SAMPLED_PARTITIONS))
    results = await KafkaClient(pool).on_leaders(
        ApiKey.DESCRIBE_PRODUCERS, sampled, describe_producers, leaders
    )
    since_ms = time.time() * 1000 - _RECENT_MS
    # During a transaction, the time is that of a record, which Kafka Streams copies from its input.
    return any(
        producer.coordinator_epoch >= 0
        and (producer.last_write_ms >= since_ms or producer.open_since_offset is not None)
        for producers in known_values(results).values()
        for producer in producers
    )
