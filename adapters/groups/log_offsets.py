"""Queries partition leaders for the start and end offsets of the partitions that groups consume."""

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.offsets.chunks import chunk_partitions
from ktui.adapters.client.requests.offsets.table import decode
from ktui.adapters.client.requests.offsets.wire import EARLIEST, LATEST, MAX_PARTITIONS_PER_REQUEST
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER, Column, column
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.steps import Steps, StepTimer, run_steps, run_steps_sync, step_chunks
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.rates.sampling.offsets_channel import LeaderOffsetsRequest, OffsetsChannel, OffsetsLinks

RESPONSE_TIMEOUT_S: Final = 4.0

type Parts = dict[str, list[int]]
"""Partition indexes by topic."""


def group_by_leader(topics: TopicMap, keys: Iterable[TopicPartition]) -> dict[int, Parts]:
    """Group the partitions by leader, omitting those that have no leader or whose topic is unknown."""
    return run_steps_sync(_group_by_leader_in_steps(topics, keys))


async def group_by_leader_async(topics: TopicMap, keys: Iterable[TopicPartition]) -> dict[int, Parts]:
    """Group the partitions by leader, yielding to the event loop. `keys` must not change meanwhile."""
    return await run_steps(_group_by_leader_in_steps(topics, keys))


def _group_by_leader_in_steps(topics: TopicMap, keys: Iterable[TopicPartition]) -> Steps[dict[int, Parts]]:
    found: defaultdict[int, Parts] = defaultdict(dict)
    wanted: defaultdict[str, set[int]] = defaultdict(set)
    for chunk in step_chunks(keys):
        for name, index in chunk:
            wanted[name].add(index)
        yield
    pace = StepTimer()
    for name, indexes in wanted.items():
        topic = topics.get(name)
        if topic is None:
            continue
        leaders = column(topic.table, Column.LEADER)
        for index in sorted(indexes):
            if index < len(leaders) and leaders[index] >= 0:
                found[leaders[index]].setdefault(name, []).append(index)
            if pace.is_over():
                yield
                pace.restart()
    return dict(found)


def iter_partitions(*several: Parts) -> Iterator[TopicPartition]:
    """Iterate over the (topic, index) pairs in these mappings of partition indexes by topic."""
    return ((name, index) for parts in several for name, indexes in parts.items() for index in indexes)


async def offsets_in_partitions(parts: Parts, places: Iterable[PartitionOffset]) -> set[PartitionOffset]:
    """Return the offsets in `places` that belong to the given partitions."""
    return await run_steps(
        _filter_offsets_in_steps({name: frozenset(indexes) for name, indexes in parts.items()}, places)
    )


def _filter_offsets_in_steps(
    parts: Mapping[str, frozenset[int]], offsets: Iterable[PartitionOffset]
) -> Steps[set[PartitionOffset]]:
    """Return the offsets that belong to the given partitions, incrementally."""
    found: set[PartitionOffset] = set()
    for chunk in step_chunks(offsets):
        found.update(offset for offset in chunk if offset.partition in parts.get(offset.topic, ()))
        yield
    return found


class LeaderRanges(NamedTuple):
    """The start and end offsets reported by one or more leaders. Partitions with an error are absent."""

    ends: Mapping[TopicPartition, tuple[int, float]]
    """The end offset of each partition, with the `time.monotonic()` of the response."""
    starts: Mapping[TopicPartition, int]
    """The log start offset of each partition."""


def merge_ranges(responses: Iterable[LeaderRanges | None]) -> LeaderRanges:
    """Merge the offset ranges of several leaders. None stands for a leader that did not respond."""
    ends: dict[TopicPartition, tuple[int, float]] = {}
    starts: dict[TopicPartition, int] = {}
    for ranges in responses:
        if ranges is not None:
            ends |= ranges.ends
            starts |= ranges.starts
    return LeaderRanges(ends, starts)


def fits_one_request(parts: Parts) -> bool:
    """Return whether one ListOffsets request covers the partitions."""
    return sum(map(len, parts.values())) <= MAX_PARTITIONS_PER_REQUEST


async def fetch_ranges(pool: OffsetsLinks, leader: int, parts: Parts) -> LeaderRanges:
    """Fetch the start and end offsets of the partitions from their leader. Raises AdapterError."""
    return LeaderRanges(
        *await gather_pair(end_offsets(pool, leader, parts), start_offsets(pool, leader, parts))
    )


async def ranges_at_new_leaders(
    client: KafkaClient, topics: TopicMap, old_leader: int, keys: Collection[TopicPartition]
) -> LeaderRanges:
    """Return the ranges of those partitions that fresh metadata assigns to another leader."""
    names = {name for name, _ in keys}
    leaders = LeaderMap(filter(None, map(topics.get, names)))
    await client.refresh_leaders(leaders, names)
    moved = [key for key in keys if leaders.leader(key) not in (old_leader, NO_LEADER)]
    ranges = known_values(await client.offset_ranges(moved, leaders))
    at = time.monotonic()
    return LeaderRanges(
        {key: (offsets.end, at) for key, offsets in ranges.items()},
        {key: offsets.first for key, offsets in ranges.items()},
    )


async def fetch_lagging_ranges(
    pool: OffsetsLinks, leader: int, parts: Parts, committed: Iterable[CommittedOffsets]
) -> LeaderRanges:
    """Fetch the end offsets of all the partitions, and the start offsets of those where `committed` has lag."""
    ends = await end_offsets(pool, leader, parts)
    lagging = await run_steps(_lagging_partitions(committed, ends))
    return LeaderRanges(ends, await start_offsets(pool, leader, lagging) if lagging else {})


def common_partitions(
    one: Collection[TopicPartition], other: Collection[TopicPartition]
) -> Iterator[TopicPartition]:
    """Iterate over the partitions that are in both collections.

    This is lazy, because building a set would block the event loop.
    """
    fewer, more = sorted((one, other), key=len)
    return filter(more.__contains__, fewer)


def _lagging_partitions(
    committed: Iterable[CommittedOffsets], ends: Mapping[TopicPartition, tuple[int, float]]
) -> Steps[Parts]:
    """Return the partitions in which any committed offset is before the end."""
    lagging: defaultdict[str, set[int]] = defaultdict(set)
    pace = StepTimer()
    for offsets in committed:
        for key in common_partitions(offsets, ends):
            if offsets[key].offset < ends[key][0]:
                lagging[key[0]].add(key[1])
            if pace.is_over():
                yield
                pace.restart()
    return {topic: sorted(lagging[topic]) for topic in sorted(lagging)}


async def end_offsets(
    pool: OffsetsLinks, leader: int, parts: Parts
) -> dict[TopicPartition, tuple[int, float]]:
    """Fetch each partition's end offset with the `time.monotonic()` of the response, omitting those with an error."""
    return await _list_offsets(pool, leader, parts, LATEST, lambda offset, at: (offset, at))


async def start_offsets(pool: OffsetsLinks, leader: int, parts: Parts) -> dict[TopicPartition, int]:
    """Fetch each partition's log start offset, omitting those with an error."""
    return await _list_offsets(pool, leader, parts, EARLIEST, lambda offset, _: offset)


async def _list_offsets[T](
    pool: OffsetsLinks, leader: int, parts: Parts, at: int, value: Callable[[int, float], T]
) -> dict[TopicPartition, T]:
    """Send ListOffsets to the leader in chunks, and map each offset and its response time through `value`."""
    line = OffsetsChannel(pool, leader, timeout_s=RESPONSE_TIMEOUT_S)
    found: dict[TopicPartition, T] = {}
    for chunk in chunk_partitions(parts, MAX_PARTITIONS_PER_REQUEST):
        response = await line.send(LeaderOffsetsRequest(tuple(chunk), at))
        decoded = (await run_steps(decode(response.version, response.data))).answer
        rows = decoded.rows
        for name, first, end in rows.topics:
            for row in range(first, end):
                if not rows.errors[row]:
                    found[name, rows.indexes[row]] = value(decoded.offsets[row], response.at)
    return found
