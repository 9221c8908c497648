"""Record sequences that create `Record` objects only on access.

A tail can read tens of thousands of records per second, but a screen shows only a few dozen.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, repeat
from typing import Final, NamedTuple, overload

from ktui.adapters.client.batches.compiled_reader import RawRecord
from ktui.adapters.records.record import HEADER_OVERHEAD, OVERHEAD, Record, TimestampType
from ktui.adapters.records.record_columns import RecordColumns

_SMALL_BATCH_BYTES: Final = 1 << 16
"""The batch size up to which measuring the individual values is not worthwhile."""


class RecordsSize(NamedTuple):
    """The memory footprint of a sequence of records."""

    kept: int
    """The approximate memory use in bytes, calculated as in `Record.kept_bytes`."""
    longest: int
    """The length of the longest value, in bytes."""


class BatchOrigin(NamedTuple):
    """The topic, partition and timestamp type shared by all records in a batch."""

    topic: str
    partition: int
    kind: TimestampType


class LazyRecords(Sequence[Record]):
    """A sequence of consecutive raw records from one partition, converted to `Record` objects on access.

    It is immutable, so it can be read from any thread.
    """

    def __init__(
        self,
        topic: str,
        partition: int,
        kind: TimestampType,
        raws: Sequence[RawRecord],
        most_bytes: int | None = None,
    ) -> None:
        """Wrap the raw records. `most_bytes` is an upper bound on their total size including headers, if known."""
        self._max_bytes = most_bytes
        self.origin = BatchOrigin(topic, partition, kind)
        self.raws = raws

    def __len__(self) -> int:
        return len(self.raws)

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> LazyRecords: ...

    def __getitem__(self, index: int | slice) -> Record | LazyRecords:
        if isinstance(index, slice):
            return LazyRecords(*self.origin, self.raws[index])
        return _build_record(self.origin, self.raws[index])

    def __iter__(self) -> Iterator[Record]:
        return map(_build_record, repeat(self.origin), self.raws)

    def size(self) -> RecordsSize:
        """Estimate the memory used by these records and the length of their longest value."""
        raws, max_bytes = self.raws, self._max_bytes
        headers = [raw.headers for raw in raws if raw.headers]
        memory = OVERHEAD * len(raws) + HEADER_OVERHEAD * sum(map(len, headers))
        if max_bytes is not None and max_bytes <= _SMALL_BATCH_BYTES:
            return RecordsSize(memory + max_bytes, max_bytes)
        lengths = [len(raw.value or b"") for raw in raws]
        if max_bytes is None:
            max_bytes = sum(lengths) + sum([len(raw.key or b"") for raw in raws])
            max_bytes += sum(
                len(name) + len(content or b"") for name, content in chain.from_iterable(headers)
            )
        return RecordsSize(memory + max_bytes, max(lengths, default=0))


class MixedRecords(Sequence[Record]):
    """A sequence of raw records from several partitions, in any order, converted to `Record` objects on access."""

    def __init__(self, origins: Sequence[BatchOrigin], raws: Sequence[RawRecord], size: RecordsSize) -> None:
        """Wrap the raw records. `size` is an estimate for all of them, and no value is longer than `size.longest`."""
        self._origins = origins
        self.raws = RecordColumns.of(raws)
        self._size = size

    def __len__(self) -> int:
        return len(self.raws)

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> MixedRecords: ...

    def __getitem__(self, index: int | slice) -> Record | MixedRecords:
        if isinstance(index, slice):
            raws = self.raws[index]
            memory = self._size.kept * len(raws) // max(1, len(self.raws))
            return MixedRecords(self._origins[index], raws, RecordsSize(memory, self._size.longest))
        return _build_record(self._origins[index], self.raws[index])

    def __iter__(self) -> Iterator[Record]:
        rows = zip(self._origins, self.raws.rows(), strict=False)
        for (topic, partition, kind), (offset, at, key, value, headers) in rows:
            # Keywords would slow down a call that is made for every record.
            yield Record(topic, partition, offset, -1 if at is None else at, kind, key, value, headers)

    def size(self) -> RecordsSize:
        """Return the estimated memory use and maximum value length of these records."""
        return self._size

    def topics(self) -> Iterator[str]:
        """Yield the topic name of each record without creating `Record` objects."""
        return (origin.topic for origin in self._origins)


def count_older(records: Iterable[Record], at_ms: int) -> int:
    """Return the number of records with a timestamp before `at_ms`, without creating `Record` objects."""
    if isinstance(records, ChainedRecords):
        return sum(count_older(part, at_ms) for part in records.parts)
    if isinstance(records, MixedRecords):
        times = records.raws.timestamps
    else:
        times = [item.timestamp for item in (records.raws if isinstance(records, LazyRecords) else records)]
    return len([at for at in times if at is not None and 0 <= at < at_ms])


def _build_record(origin: BatchOrigin, raw: RawRecord) -> Record:
    """Create a `Record` from a raw record and the fields shared by its batch."""
    topic, partition, timestamp_type = origin
    timestamp = raw.timestamp
    # Keywords would slow down a call that is made for every record.
    return Record(
        topic,
        partition,
        raw.offset,
        -1 if timestamp is None else timestamp,
        timestamp_type,
        raw.key,
        raw.value,
        tuple(raw.headers),
    )


class ChainedRecords(Sequence[Record]):
    """A read-only concatenation of several short record sequences."""

    def __init__(self, parts: Sequence[Sequence[Record]]) -> None:
        self.parts = tuple(parts)
        self._ends: list[int] = []
        end = 0
        for part in self.parts:
            end += len(part)
            self._ends.append(end)

    def __len__(self) -> int:
        return self._ends[-1] if self._ends else 0

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> Sequence[Record]: ...

    def __getitem__(self, index: int | slice) -> Record | Sequence[Record]:
        if isinstance(index, slice):
            return list(self)[index]
        part_index = bisect_right(self._ends, index)
        return self.parts[part_index][index - (self._ends[part_index - 1] if part_index else 0)]

    def __iter__(self) -> Iterator[Record]:
        return chain.from_iterable(self.parts)
