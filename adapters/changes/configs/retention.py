"""Counts the records that a topic's old retention keeps and its new retention deletes.

Kafka deletes whole segments, so some of these records survive until their segment is deleted.
"""

import time
from collections.abc import Mapping, Sequence
from dataclasses import field
from math import isfinite
from typing import Final

from ktui.adapters.changes.configs.reductions import Reduction
from ktui.adapters.changes.leader_sizes import fetch_leader_sizes
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.changes.size_bound import size_bound
from ktui.adapters.client.client import KafkaClient, known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import offset_or_end
from ktui.adapters.client.types import OffsetRange, TopicDescription, TopicPartition
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AdapterError
from ktui.frozen import frozen, mutable

MAX_COUNTED_PARTITIONS: Final = 10_000
"""Each lookup by time reads a broker's disk, and a broker default can reach every partition."""
type _Ranges = Mapping[TopicPartition, OffsetRange]
type _Numbers = Mapping[TopicPartition, int]


@frozen
class ReducedTopic:
    topic: TopicDescription
    reduction: Reduction
    max_message_bytes: str | None = None


@mutable
class TopicLoss:
    """The records that one topic loses."""

    topic: TopicDescription
    deleted: dict[int, range] = field(default_factory=dict)
    """The offsets by partition. Those beyond a size limit are estimated from the average record size."""
    deleted_bytes: int | None = 0
    """An estimate, or None if a partition's size is unknown."""
    may_overcount: bool = False
    """Whether `deleted` may include records that the old retention time deletes too, because its lookup failed."""
    compacted: int = 0
    """The number of records that compaction may replace."""
    uncounted: int = 0
    """The number of partitions that may hold records, and whose loss is unknown."""
    lacks_sizes: bool = False
    """Whether a size limit could not be compared, because a partition's size is unknown."""

    @property
    def records(self) -> int:
        return sum(map(len, self.deleted.values()))


async def count_losses(client: KafkaClient, reduced: Sequence[ReducedTopic]) -> list[TopicLoss]:
    """Return the losses of the topics that may lose records. If there are too many, the last ones are uncounted."""
    keys = [key for one in reduced for key in one.topic.topic_partitions][:MAX_COUNTED_PARTITIONS]
    reductions = {one.topic.name: one.reduction for one in reduced}
    names = {name for name, _ in keys}
    topics = [one.topic for one in reduced if one.topic.name in names]
    leaders = LeaderMap(topics)
    ranges = known_values(unknown_to_none(await best_effort(client.offset_ranges(keys, leaders))) or {})
    filled = {key: log for key, log in ranges.items() if log.first < log.end}
    lookup = TimeLookup.for_topics(client, topics, leaders, is_exact=False)
    new_ms = {name: one.time.new for name, one in reductions.items() if one.time and one.time.new is not None}
    limited = [key for key in filled if reductions[key[0]].size]
    starts, sizes = await gather_pair(
        _first_kept(lookup, filled, new_ms), _read_sizes(client, limited, leaders)
    )
    # The usual change deletes nothing, and needs neither of the following reads.
    losing = {key: log for key, log in filled.items() if starts.get(key, log.first) > log.first}
    unsized = [key for key in losing if not reductions[key[0]].size]
    old_ms = {
        name: int(one.time.old) for name, one in reductions.items() if one.time and isfinite(one.time.old)
    }
    old_starts, other_sizes = await gather_pair(
        _first_kept(lookup, losing, old_ms), _read_sizes(client, unsized, leaders)
    )
    sizes = {**sizes, **other_sizes}
    unread_old_starts = {key for key in losing if key[0] in old_ms} - old_starts.keys()
    losses = []
    for one in reduced:
        loss = TopicLoss(one.topic)
        for key in one.topic.topic_partitions:
            if key in filled:
                size = (
                    None if one.reduction.is_tiered else sizes.get(key)
                )  # Brokers report only the local size.
                log = _Log(
                    filled[key],
                    size,
                    size_bound(filled[key], one.max_message_bytes),
                    old_starts.get(key),
                    starts.get(key),
                )
                _add_partition(loss, key[1], one.reduction, log)
                loss.may_overcount |= key[1] in loss.deleted and key in unread_old_starts
            elif key not in ranges:
                loss.uncounted += 1
        if loss.deleted or loss.compacted or loss.uncounted:
            losses.append(loss)
    return losses


@frozen
class _Log:
    """A partition that holds records, and the first offsets that the old and the new retention time keep."""

    offsets: OffsetRange
    size: int | None
    size_bound: int | None
    old_start: int | None
    new_start: int | None

    @property
    def count(self) -> int:
        return self.offsets.end - self.offsets.first

    def surely_fits(self, limit: int | None) -> bool:
        """Return whether a size limit keeps every record of a partition whose size is unknown."""
        return (
            self.size is None
            and limit is not None
            and self.size_bound is not None
            and self.size_bound <= limit
        )

    def first_within(self, limit: float) -> int:
        """Return the first offset that a size limit keeps."""
        if self.size is None or self.size <= limit:
            return self.offsets.first
        return self.offsets.end - int(self.count * limit / self.size)


def _add_partition(loss: TopicLoss, index: int, reduction: Reduction, log: _Log) -> None:
    if reduction.starts_compaction:
        loss.compacted += log.count
    old_start = log.offsets.first if log.old_start is None else log.old_start
    new_start = log.offsets.first if log.new_start is None else log.new_start
    is_unknown = reduction.time is not None and log.new_start is None
    if reduction.size is not None and not log.surely_fits(reduction.size.new):
        if reduction.size.new is None or log.size is None:
            is_unknown = True
            loss.lacks_sizes |= log.size is None and not reduction.is_tiered
        else:
            old_start = max(old_start, log.first_within(reduction.size.old))
            new_start = max(new_start, log.first_within(reduction.size.new))
    loss.uncounted += is_unknown
    if deleted := range(old_start, min(new_start, log.offsets.end)):
        loss.deleted[index] = deleted
        if log.size is None or loss.deleted_bytes is None:
            loss.deleted_bytes = None
        else:
            loss.deleted_bytes += log.size * len(deleted) // log.count


async def _first_kept(lookup: TimeLookup, logs: _Ranges, retention_ms: Mapping[str, int]) -> _Numbers:
    """Return the first offset that each topic's retention time keeps, for the partitions where that is known."""
    logs = {key: log for key, log in logs.items() if key[0] in retention_ms}
    if not logs:
        return {}
    now_ms = round(time.time() * 1000)
    cutoffs = {name: now_ms - retention_ms[name] for name, _ in logs}
    results = unknown_to_none(await best_effort(lookup.find(logs, cutoffs))) or {}
    return {
        key: offset_or_end(result, logs[key].end)
        for key, result in results.items()
        if not isinstance(result, AdapterError)
    }


async def _read_sizes(client: KafkaClient, keys: Sequence[TopicPartition], leaders: LeaderMap) -> _Numbers:
    if not keys:
        return {}
    return unknown_to_none(await best_effort(fetch_leader_sizes(client, keys, leaders))) or {}
