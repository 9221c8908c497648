"""Counts the sampled records of each range, and weights the counts by the offsets that the range represents."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from heapq import nlargest
from itertools import accumulate
from typing import Final, NamedTuple

from ktui.adapters.records.key_stats.counter import DistinctCounter, KeyCount, KeyCounter
from ktui.adapters.records.key_stats.model import MAX_TOP_KEYS, KeyShare, KeyStats, Percentiles
from ktui.adapters.records.key_stats.sample_ranges import SampleRange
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
class RangeTally:
    """The counts of one range."""

    planned: int
    """The range's length. A limit or an error can end the range earlier."""
    offsets: int = 0
    """The offsets that were scanned, including transaction markers, aborted records and gaps from compaction."""
    records: int = 0
    null_keys: int = 0
    tombstones: int = 0
    key_sizes: SizeHistogram = field(default_factory=SizeHistogram)
    value_sizes: SizeHistogram = field(default_factory=SizeHistogram)


class PartitionEstimate(NamedTuple):
    """The estimates for one partition. The shares are fractions of that partition's records."""

    records_read: int
    density: float
    """The fraction of the offsets that hold a committed record."""
    null_key_share: float
    top: KeyCount | None
    top_share: float


class Tally:
    """The counts of a whole sample.

    Each range has its own weight. The byte limit ends ranges of large records early, so with one weight per
    partition, their keys and sizes would look rare.
    """

    def __init__(self, readable: Mapping[int, range]) -> None:
        """Create the tally for a sample of these offsets of each partition."""
        self.partitions: dict[int, dict[int, RangeTally]] = {}
        """The counts of the ranges that were read, by partition and first offset."""
        self.records = 0
        self._readable = readable
        self._keys = KeyCounter()
        self._distinct = DistinctCounter()

    def add(self, sample_range: SampleRange, records: Sequence[Record], offsets: int) -> None:
        """Count the records that were found in this many offsets of a range."""
        if not offsets:
            return
        keys = [record.key for record in records if record.key is not None]
        value_sizes = [len(record.value) for record in records if record.value is not None]
        sample_ranges = self.partitions.setdefault(sample_range.partition, {})
        tally = sample_ranges.setdefault(sample_range.offsets.start, RangeTally(len(sample_range.offsets)))
        tally.offsets += offsets
        tally.records += len(records)
        tally.null_keys += len(records) - len(keys)
        tally.tombstones += len(records) - len(value_sizes)
        tally.key_sizes.add(map(len, keys))
        tally.value_sizes.add(value_sizes)
        self._keys.add(records, sample_range.offsets.start)
        self._distinct.add(keys)
        self.records += len(records)

    @property
    def represented(self) -> int:
        """Return the number of offsets that the sample represents: the readable ones of the partitions it read."""
        return sum(len(self._readable[partition]) for partition in self.partitions)

    def _weights(self, partition: int) -> dict[int, float]:
        """Return the number of records that one sampled record represents, for each range of a partition."""
        sample_ranges = self.partitions.get(partition, {})
        planned = sum(tally.planned for tally in sample_ranges.values())
        return {
            start: len(self._readable[partition]) * tally.planned / (planned * tally.offsets)
            for start, tally in sample_ranges.items()
        }

    def estimate(self, stats: KeyStats) -> KeyStats:
        """Return `stats` with the counts of the sample, and with the estimates for all of its window."""
        if not self.records:
            return replace(stats, partitions_read=len(self.partitions))
        weights = {partition: self._weights(partition) for partition in self.partitions}
        tallies = [
            (weights[partition][start], tally)
            for partition, sample_ranges in self.partitions.items()
            for start, tally in sample_ranges.items()
        ]
        covered = sum(weight * tally.records for weight, tally in tallies)
        # The offsets that are not represented count too, or the sampled keys would look hotter than they are.
        total = covered * stats.records_written / self.represented
        return replace(
            stats,
            records_read=self.records,
            partitions_read=len(self.partitions),
            keys=_top_keys(
                self._keys.counts, lambda each: _weighted_count(each, weights[each.record.partition]) / total
            ),
            distinct_keys=self._distinct.count,
            is_distinct_exact=self._distinct.is_exact,
            null_keys=sum(tally.null_keys for _, tally in tallies),
            null_key_share=sum(weight * tally.null_keys for weight, tally in tallies) / covered,
            tombstones=sum(tally.tombstones for _, tally in tallies),
            tombstone_share=sum(weight * tally.tombstones for weight, tally in tallies) / covered,
            key_sizes=_percentiles([(weight, tally.key_sizes) for weight, tally in tallies]),
            value_sizes=_percentiles([(weight, tally.value_sizes) for weight, tally in tallies]),
        )

    def estimate_partition(self, partition: int) -> PartitionEstimate | None:
        """Return the estimates for one partition, or None if none of its records were read."""
        weights = self._weights(partition)
        tallies = [(weight, self.partitions[partition][start]) for start, weight in weights.items()]
        if not (records := sum(weight * tally.records for weight, tally in tallies)):
            return None
        own = (each for each in self._keys.counts if each.record.partition == partition)
        top = max(own, key=lambda each: _weighted_count(each, weights), default=None)
        return PartitionEstimate(
            sum(tally.records for _, tally in tallies),
            records / len(self._readable[partition]),
            sum(weight * tally.null_keys for weight, tally in tallies) / records,
            top,
            0.0 if top is None else _weighted_count(top, weights) / records,
        )


def _weighted_count(key: KeyCount, weights: Mapping[int, float]) -> float:
    """Estimate the number of records with a key in one partition, given the weights of its ranges."""
    return sum(count * weights[start] for start, count in key.by_range.items())


def _top_keys(counts: Iterable[KeyCount], share_of: Callable[[KeyCount], float]) -> tuple[KeyShare, ...]:
    """Merge each key's counts from all partitions, and return the keys with the largest shares."""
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
    sizes = sorted(merged)
    largest = max(histogram.largest for _, histogram in histograms)
    totals = list(accumulate(merged[size] for size in sizes))
    p50, p95, p99 = (
        min(
            largest, next(size for size, total in zip(sizes, totals, strict=True) if total >= at * totals[-1])
        )
        for at in (0.5, 0.95, 0.99)
    )
    return Percentiles(p50, p95, p99, largest)
