"""Fetches the first unread record of each partition, whose timestamp gives a group's time lag."""

from collections.abc import Collection, Iterable

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.batch_times import BatchTimesCache
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.record_search import PARTITIONS_PER_FETCH, RecordSearch
from ktui.adapters.groups.record_search import FirstRecord as FirstRecord
from ktui.adapters.groups.record_search import FirstRecords as FirstRecords


async def read_first_records(
    client: KafkaClient, topics: TopicMap, places: Iterable[PartitionOffset], *, is_pipelined: bool = False
) -> FirstRecords:
    """Return the first record at each offset, and omit the partitions that cannot be read now.

    With `is_pipelined`, a first request that covers all offsets does not wait for the responses to earlier requests.
    Raises AdapterError if a leader does not respond, or if a quota prevents reading anything.
    """
    search = RecordSearch(client, topics, BatchTimesCache())
    await search.run(places, is_pipelined=is_pipelined)
    return search.found


def fits_one_fetch(positions: Collection[PartitionOffset]) -> bool:
    """Return whether the search at these offsets of one leader starts with exactly one request."""
    return 0 < len(positions) == len({position[:2] for position in positions}) <= PARTITIONS_PER_FETCH
