"""Fetches the timestamp of the newest record in topics, with one request per leader (Kafka 3.0 and later)."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from operator import attrgetter
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool, known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import NotSupportedError

MAX_BATCH_PARTITIONS: Final = 2_000
"""The limit of partitions per batch, because the leader reads a segment of each."""
MAX_BATCHES: Final = 5


async def fetch_last_writes(
    pool: LinkPool, topics: Iterable[Topic], *, timeout_s: float
) -> dict[str, int | None]:
    """Return each topic's newest record timestamp in milliseconds, or None for a topic without records.

    A topic is omitted unless the result is known for all of its partitions.
    """
    timestamps: dict[str, int | None] = {}
    for batch in islice(_batch_topics(topics), MAX_BATCHES):
        timestamps |= await _fetch_batch(KafkaClient(pool, timeout_s=timeout_s), batch)
    return timestamps


def _batch_topics(topics: Iterable[Topic]) -> Iterator[Sequence[Topic]]:
    """Yield batches of topics with at most `MAX_BATCH_PARTITIONS` partitions each, skipping topics that are
    larger than that.

    Small topics come first, so that a large one does not crowd them out.
    """
    batch, remaining = list[Topic](), MAX_BATCH_PARTITIONS
    for topic in sorted(topics, key=attrgetter("partition_count")):
        if topic.partition_count > MAX_BATCH_PARTITIONS:
            break
        if topic.partition_count > remaining:
            yield batch
            batch, remaining = [], MAX_BATCH_PARTITIONS
        batch.append(topic)
        remaining -= topic.partition_count
    yield batch


async def _fetch_batch(client: KafkaClient, topics: Sequence[Topic]) -> dict[str, int | None]:
    """Return the newest record timestamp of each topic whose partitions all responded. Raises NotSupportedError."""
    leaders = LeaderMap(topics)
    online = {topic: leaders.online(topic.name) for topic in topics}
    wanted = {topic.name: keys for topic, keys in online.items() if 0 < len(keys) == topic.partition_count}
    results = await client.max_timestamps(chain.from_iterable(wanted.values()), leaders)
    for result in results.values():
        if isinstance(result, NotSupportedError):
            raise result
    known = known_values(results)
    return {
        name: max((timestamp for key in keys if (timestamp := known[key]) is not None), default=None)
        for name, keys in wanted.items()
        if all(key in known for key in keys)
    }
