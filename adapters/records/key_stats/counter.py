"""Counts the frequent keys and the distinct keys of a stream of records, in bounded memory."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from hashlib import blake2b
from operator import attrgetter
from typing import Final

from ktui.adapters.records.record import Record

_MAX_KEPT_BYTES: Final = 12 << 20
"""Enough for about 30,000 short keys."""
_MAX_HASHES: Final = 1 << 16


@dataclass(slots=True)
class KeyCount:
    """The number of records with one key in one partition."""

    record: Record
    """The first counted record, without its value. Its headers may be needed to decode and mask the key."""
    count: int
    """A lower bound, which is exact unless the key was evicted earlier."""
    upper_bound: int
    by_range: dict[int, int]
    """`count`, divided among the ranges of the partition in which the records were found."""


class KeyCounter:
    """A counter of keys by partition, which ignores null keys.

    It is a Misra-Gries summary that evicts in bulk: when its memory is full, it drops the rarer half of the keys.
    It tracks an upper bound instead of decrementing, so the count of a key that was never evicted stays exact.
    """

    def __init__(self, max_bytes: int = _MAX_KEPT_BYTES) -> None:
        self._max_bytes = max_bytes
        self._kept_bytes = 0
        self._counts: dict[tuple[int, bytes | None], KeyCount] = {}
        self.max_error = 0
        """The most by which a count can be too low."""

    @property
    def counts(self) -> Collection[KeyCount]:
        return self._counts.values()

    def add(self, records: Iterable[Record], sample_range: int = 0) -> None:
        """Count the keys of these records. `sample_range` identifies the part of the partition that holds them."""
        for record in records:
            if record.key is None:
                continue
            if (known := self._counts.get((record.partition, record.key))) is not None:
                known.count += 1
                known.upper_bound += 1
                known.by_range[sample_range] = known.by_range.get(sample_range, 0) + 1
                continue
            kept = record._replace(value=None)
            self._counts[record.partition, record.key] = KeyCount(
                kept, 1, self.max_error + 1, {sample_range: 1}
            )
            self._kept_bytes += kept.kept_bytes()
            if self._kept_bytes > self._max_bytes:
                self._evict()

    def most_frequent(self, partition: int) -> KeyCount | None:
        """Return the most frequent key of a partition, or None if it has no keys."""
        counts = (each for each in self.counts if each.record.partition == partition)
        return max(counts, key=attrgetter("count"), default=None)

    def _evict(self) -> None:
        """Drop the rarest keys until half of the memory is free."""
        for each in sorted(self.counts, key=attrgetter("upper_bound")):
            if 2 * self._kept_bytes <= self._max_bytes:
                break
            del self._counts[each.record.partition, each.record.key]
            self._kept_bytes -= each.record.kept_bytes()
            self.max_error = max(self.max_error, each.upper_bound)


class DistinctCounter:
    """A counter of distinct keys that is exact up to its capacity, and then an estimate within about 1%.

    It keeps the 64-bit hashes that are multiples of a step, and doubles the step whenever it is full.
    """

    def __init__(self, capacity: int = _MAX_HASHES) -> None:
        self._capacity = capacity
        self._hashes: set[int] = set()
        self._step = 1

    @property
    def count(self) -> int:
        return len(self._hashes) * self._step

    @property
    def is_exact(self) -> bool:
        return self._step == 1

    def add(self, keys: Iterable[bytes]) -> None:
        """Count those of the keys that have not been seen before."""
        hashes = (int.from_bytes(blake2b(key, digest_size=8).digest()) for key in set(keys))
        self._hashes.update(value for value in hashes if not value % self._step)
        while len(self._hashes) > self._capacity:
            self._step *= 2
            self._hashes = {value for value in self._hashes if not value % self._step}
