"""ListOffsets (2) with MAX_TIMESTAMP: the largest record timestamp of each partition (Kafka 3.0, version 7)."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.offsets.search import search_offsets
from ktui.adapters.client.requests.offsets.wire import MAX_TIMESTAMP
from ktui.adapters.client.types import OffsetSearch, TopicPartition
from ktui.adapters.common.errors import AdapterError, NotSupportedError


async def max_timestamps(
    link: Link, partitions: Mapping[str, Sequence[int]]
) -> dict[TopicPartition, int | AdapterError | None]:
    """Return each timestamp in ms, or None if no record on the leader's disk has one. Raises NotSupportedError."""
    found, errors = search = OffsetSearch(defaultdict(dict), {})
    await search_offsets(link, partitions, MAX_TIMESTAMP, search)
    if isinstance(error := next(iter(errors.values()), None), NotSupportedError):
        raise error
    results: dict[TopicPartition, int | AdapterError | None] = {}
    for topic, indexes in partitions.items():
        timestamps = {index: one.timestamp_ms for index, one in found[topic].items() if one.timestamp_ms >= 0}
        results |= {(topic, index): errors.get((topic, index), timestamps.get(index)) for index in indexes}
    return results
