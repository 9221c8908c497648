"""Where the partitions that groups read begin and end, asked of their leaders."""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import Final, NamedTuple, TypeVar

from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.requests.offsets.pieces import in_pieces
from ktui.adapters.client.requests.offsets.table import decode
from ktui.adapters.client.requests.offsets.wire import EARLIEST, LATEST, MOST_PARTITIONS
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.partitions import NO_LEADER, Column, column
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.steps import StepPace, Steps, at_once, in_steps, portions
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.requests.group_offsets import CommittedOffsets
from ktui.adapters.rates.sampling.offsets_line import OffsetsLine, OffsetsLinks, Request

T = TypeVar("T")

ANSWER_S: Final = 4.0

Parts = dict[str, list[int]]
"""Partition indexes by topic."""


def by_leader(topics: TopicMap, keys: Iterable[TopicPartition]) -> dict[int, Parts]:
    """The partitions by the broker that leads them; those without a leader, or of no topic, are left out."""
    return at_once(_by_leader(topics, keys))


async def by_leaders(topics: TopicMap, keys: Iterable[TopicPartition]) -> dict[int, Parts]:
    """The same, however many they are; nobody may add to the keys meanwhile."""
    return await in_steps(_by_leader(topics, keys))


def _by_leader(topics: TopicMap, keys: Iterable[TopicPartition]) -> Steps[dict[int, Parts]]:
    found: defaultdict[int, Parts] = defaultdict(dict)
    wanted: defaultdict[str, set[int]] = defaultdict(set)
    for some in portions(keys):
        for name, index in some:
            wanted[name].add(index)
        yield
    pace = StepPace()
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


def keys_in(*several: Parts) -> Iterator[TopicPartition]:
    """The same, one by one."""
    return ((name, index) for parts in several for name, indexes in parts.items() for index in indexes)


async def places_in(parts: Parts, places: Iterable[PartitionOffset]) -> set[PartitionOffset]:
    """Those in these partitions."""
    return await in_steps(_places_in({name: frozenset(indexes) for name, indexes in parts.items()}, places))


def _places_in(
    parts: Mapping[str, frozenset[int]], places: Iterable[PartitionOffset]
) -> Steps[set[PartitionOffset]]:
    found: set[PartitionOffset] = set()
    for some in portions(places):
        found.update(place for place in some if place.partition in parts.get(place.topic, ()))
        yield
    return found


class LeaderRanges(NamedTuple):
    """Of partitions of one leader, or of several; those with an error are absent."""

    ends: Mapping[TopicPartition, tuple[int, float]]
    """The next record's offset, and `time.monotonic()` of the answer."""
    starts: Mapping[TopicPartition, int]
    """The first offset that is kept."""


def joined(answers: Iterable[LeaderRanges | None]) -> LeaderRanges:
    """Those of several leaders; None: one that did not answer."""
    ends: dict[TopicPartition, tuple[int, float]] = {}
    starts: dict[TopicPartition, int] = {}
    for answer in answers:
        if answer is not None:
            ends |= answer.ends
            starts |= answer.starts
    return LeaderRanges(ends, starts)


async def ranges_of_all(pool: OffsetsLinks, leader: int, parts: Parts) -> LeaderRanges:
    """AdapterError."""
    ends = await end_offsets(pool, leader, parts)
    return LeaderRanges(ends, await start_offsets(pool, leader, parts))


async def ranges_at_new_leaders(
    client: KafkaClient, topics: TopicMap, old_leader: int, keys: Collection[TopicPartition]
) -> LeaderRanges:
    """Return the ranges of those partitions that fresh metadata assigns to another leader."""
    names = {name for name, _ in keys}
    leaders = LeaderMap(filter(None, map(topics.get, names)))
    await client.refresh_leaders(leaders, names)
    moved = [key for key in keys if leaders.leader(key) not in (old_leader, NO_LEADER)]
    ranges, at = known_values(await client.offset_ranges(moved, leaders)), time.monotonic()
    return LeaderRanges(
        {key: (offsets.end, at) for key, offsets in ranges.items()},
        {key: offsets.first for key, offsets in ranges.items()},
    )


async def ranges_of_late(
    pool: OffsetsLinks, leader: int, parts: Parts, committed: Iterable[CommittedOffsets]
) -> LeaderRanges:
    """Where they end, and where those begin that are not read up to their end, by these offsets."""
    ends = await end_offsets(pool, leader, parts)
    late = await in_steps(_unread(committed, ends))
    return LeaderRanges(ends, await start_offsets(pool, leader, late) if late else {})


def in_both(one: Collection[TopicPartition], other: Collection[TopicPartition]) -> Iterator[TopicPartition]:
    """One by one: a set of them would be made in one piece."""
    fewer, more = sorted((one, other), key=len)
    return filter(more.__contains__, fewer)


def _unread(
    committed: Iterable[CommittedOffsets], ends: Mapping[TopicPartition, tuple[int, float]]
) -> Steps[Parts]:
    late: defaultdict[str, set[int]] = defaultdict(set)
    pace = StepPace()
    for offsets in committed:
        for key in in_both(offsets, ends):
            if offsets[key].offset < ends[key][0]:
                late[key[0]].add(key[1])
            if pace.is_over():
                yield
                pace.restart()
    return {topic: sorted(late[topic]) for topic in sorted(late)}


async def end_offsets(
    pool: OffsetsLinks, leader: int, parts: Parts
) -> dict[TopicPartition, tuple[int, float]]:
    """The next record's offset, and `time.monotonic()` of the answer; partitions with an error are absent."""
    return await _offsets(pool, leader, parts, LATEST, lambda offset, at: (offset, at))


async def start_offsets(pool: OffsetsLinks, leader: int, parts: Parts) -> dict[TopicPartition, int]:
    """The first offset that is kept; partitions with an error are absent."""
    return await _offsets(pool, leader, parts, EARLIEST, lambda offset, _: offset)


async def _offsets(
    pool: OffsetsLinks, leader: int, parts: Parts, at: int, value: Callable[[int, float], T]
) -> dict[TopicPartition, T]:
    line = OffsetsLine(pool, leader, timeout_s=ANSWER_S)
    found: dict[TopicPartition, T] = {}
    for piece in in_pieces(parts, MOST_PARTITIONS):
        told = await line.ask(Request(tuple(piece), at))
        answer = (await in_steps(decode(told.version, told.data))).answer
        rows = answer.rows
        for name, first, end in rows.topics:
            for row in range(first, end):
                if not rows.errors[row]:
                    found[name, rows.indexes[row]] = value(answer.offsets[row], told.at)
    return found
