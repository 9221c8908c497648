"""Counts the sampled records of each partition, and weights the counts by how much each partition was written."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from heapq import nlargest
from itertools import accumulate
from operator import attrgetter
from typing import Final

from ktui.adapters.records.key_stats.counter import DistinctCounter, KeyCount, KeyCounter
from ktui.adapters.records.key_stats.model import MAX_TOP_KEYS, KeyShare, KeyStats, Percentiles
from ktui.adapters.records.record import Record

_SIGNIFICANT_DIGITS: Final = 3
_SHARE_DECIMALS: Final = 12
"""The precision of a share, which removes floating-point noise such as 1.0000000000000002."""


@dataclass(slots=True)
class SizeHistogram:
    """The number of sizes in each of a bounded number of buckets, and the exact maximum."""

    buckets: Counter[int] = field(default_factory=Counter)
    largest: int = 0

    def add(self, sizes: Iterable[int]) -> None:
        """Count each size in the bucket that it rounds up to."""
        for size, count in Counter(sizes).items():
            step = 10 ** max(0, len(str(size)) - _SIGNIFICANT_DIGITS)
            self.buckets[size + -size % step] += count
            self.largest = max(self.largest, size)


@dataclass(slots=True)
class PartitionTally:
    """The counts of one partition's sample."""

    offsets: int = 0
    """The offsets that were scanned, including transaction markers, aborted records and gaps from compaction."""
    records: int = 0
    null_keys: int = 0
    tombstones: int = 0
    key_sizes: SizeHistogram = field(default_factory=SizeHistogram)
    value_sizes: SizeHistogram = field(default_factory=SizeHistogram)


class Tally:
    """The counts of a whole sample."""

    def __init__(self) -> None:
        self.partitions: dict[int, PartitionTally] = {}
        self.keys = KeyCounter()
        self.distinct = DistinctCounter()
        self.records = 0

    def add(self, partition: int, records: Sequence[Record], offsets: int) -> None:
        """Count the records that were found in this many offsets of a partition."""
        if not offsets:
            return
        keys = [record.key for record in records if record.key is not None]
        value_sizes = [len(record.value) for record in records if record.value is not None]
        tally = self.partitions.setdefault(partition, PartitionTally())
        tally.offsets += offsets
        tally.records += len(records)
        tally.null_keys += len(records) - len(keys)
        tally.tombstones += len(records) - len(value_sizes)
        tally.key_sizes.add(map(len, keys))
        tally.value_sizes.add(value_sizes)
        self.keys.add(records)
        self.distinct.add(keys)
        self.records += len(records)

    def estimate(self, stats: KeyStats, written: Mapping[int, range]) -> KeyStats:
        """Return `stats` with the counts of the sample, and with the estimates for the offsets in `written`."""
        if not self.records:
            return replace(stats, partitions_read=len(self.partitions))
        # A sampled record stands for this many records, however many of the offsets hold none.
        weights = {index: len(written[index]) / tally.offsets for index, tally in self.partitions.items()}

        def weighted(count: Callable[[PartitionTally], int]) -> float:
            return sum(weights[index] * count(tally) for index, tally in self.partitions.items())

        def percentiles(sizes: Callable[[PartitionTally], SizeHistogram]) -> Percentiles | None:
            return _percentiles([(weights[index], sizes(tally)) for index, tally in self.partitions.items()])

        covered = weighted(attrgetter("records"))
        # The partitions that were not read count too, or the keys of the others would look hotter than they are.
        total = covered * sum(map(len, written.values())) / weighted(attrgetter("offsets"))
        return replace(
            stats,
            records_read=self.records,
            partitions_read=len(self.partitions),
            keys=_top_keys(self.keys.counts, {index: weight / total for index, weight in weights.items()}),
            distinct_keys=self.distinct.count,
            is_distinct_exact=self.distinct.is_exact,
            null_keys=sum(tally.null_keys for tally in self.partitions.values()),
            null_key_share=weighted(attrgetter("null_keys")) / covered,
            tombstones=sum(tally.tombstones for tally in self.partitions.values()),
            tombstone_share=weighted(attrgetter("tombstones")) / covered,
            key_sizes=percentiles(attrgetter("key_sizes")),
            value_sizes=percentiles(attrgetter("value_sizes")),
        )


def _top_keys(counts: Iterable[KeyCount], record_shares: Mapping[int, float]) -> tuple[KeyShare, ...]:
    """Merge each key's counts from all partitions, given the share of one sampled record of each partition."""

    def share_of(each: KeyCount) -> float:
        return each.count * record_shares[each.record.partition]

    by_key: defaultdict[bytes | None, list[KeyCount]] = defaultdict(list)
    for each in counts:
        by_key[each.record.key].append(each)
    top = nlargest(MAX_TOP_KEYS, by_key.values(), key=lambda group: sum(map(share_of, group)))
    return tuple(
        KeyShare(
            group[0].record,
            round(sum(map(share_of, group)), _SHARE_DECIMALS),
            sum(each.count for each in group),
            tuple(each.record.partition for each in sorted(group, key=share_of, reverse=True)),
        )
        for group in top
    )


def _percentiles(histograms: Sequence[tuple[float, SizeHistogram]]) -> Percentiles | None:
    """Return the percentiles of several weighted histograms, or None if they are empty."""
    merged: defaultdict[int, float] = defaultdict(float)
    for weight, histogram in histograms:
        for size, count in histogram.buckets.items():
            merged[size] += weight * count
    if not merged:
        return None
    sizes, largest = sorted(merged), max(histogram.largest for _, histogram in histograms)
    totals = list(accumulate(merged[size] for size in sizes))
    p50, p95, p99 = (
        min(
            largest, next(size for size, total in zip(sizes, totals, strict=True) if total >= at * totals[-1])
        )
        for at in (0.5, 0.95, 0.99)
    )
    return Percentiles(p50, p95, p99, largest)
