"""Fetches the timestamp of the newest record in topics, with one request per leader (Kafka 3.0 and later)."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, islice
from operator import attrgetter
from typing import Final

from ktui.adapters.client.client import KafkaClient, LinkPool, known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import OffsetSpec, TopicPartition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.errors import NotSupportedError

MAX_BATCH_PARTITIONS: Final = 2_000
"""The limit of partitions per batch, because the leader reads a segment of each."""
MAX_BATCHES: Final = 5


async def fetch_last_writes(
    pool: LinkPool, topics: Iterable[Topic], *, timeout_s: float
) -> dict[str, int | None]:
    """Return each topic's newest record timestamp in milliseconds, or None for a topic without records.

    A topic is omitted unless the result is known for all of its partitions. It is also omitted if it has records,
    but no timestamp is reported, as when they are all in tiered storage.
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
    batch = list[Topic]()
    remaining = MAX_BATCH_PARTITIONS
    for topic in sorted(topics, key=attrgetter("partition_count")):
        if topic.partition_count > MAX_BATCH_PARTITIONS:
            break
        if topic.partition_count > remaining:
            yield batch
            batch = []
            remaining = MAX_BATCH_PARTITIONS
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
    newest = {
        name: max((timestamp for key in keys if (timestamp := known[key]) is not None), default=None)
        for name, keys in wanted.items()
        if all(key in known for key in keys)
    }
    undated = [key for name, timestamp in newest.items() if timestamp is None for key in wanted[name]]
    empty = await _find_empty(client, undated, leaders)
    return {name: at for name, at in newest.items() if at is not None or empty.issuperset(wanted[name])}


async def _find_empty(
    client: KafkaClient, partitions: Sequence[TopicPartition], leaders: LeaderMap
) -> set[TopicPartition]:
    """Return the partitions whose start and end offsets are known to be equal."""
    ends = known_values(await client.list_offsets(partitions, OffsetSpec.LATEST, leaders))
    written = [key for key, end in ends.items() if end]
    starts = known_values(await client.list_offsets(written, OffsetSpec.EARLIEST, leaders))
    return {key for key, end in ends.items() if starts.get(key, 0) == end}
