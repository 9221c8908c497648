"""Record sequences that create `Record` objects only on access.

A tail can read tens of thousands of records per second, but a screen shows only a few dozen.
"""

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property, lru_cache
from itertools import accumulate, chain, repeat
from operator import add
from typing import Final, overload

from ktui.adapters.common.columns import group_indexes, pick
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.record import Record, TimestampType, headers_size
from ktui.adapters.records.record_columns import RecordColumns, RecordsSize, lengths_of
lazy from ktui.adapters.client.batches.compiled_reader import RawRecord

_BATCH_RECORDS: Final = 1_000
_BATCH_BYTES: Final = 1 << 20


@dataclass(frozen=True, eq=False, slots=True)
class BatchOrigin:
    """The topic, partition and timestamp type shared by all records in a batch.

    It is compared by identity, which makes a column of origins fast to look up.
    """

    topic: str
    partition: int
    kind: TimestampType


shared_origin: Final = lru_cache(maxsize=4096)(BatchOrigin)


class LazyRecords(Sequence[Record]):
    """A sequence of consecutive raw records from one partition, converted to `Record` objects on access.

    It is immutable, so it can be read from any thread.
    """

    def __init__(self, topic: str, partition: int, kind: TimestampType, raws: Sequence[RawRecord]) -> None:
        self.origin = shared_origin(topic, partition, kind)
        self.raws = raws

    def __len__(self) -> int:
        return len(self.raws)

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> LazyRecords: ...

    def __getitem__(self, index: int | slice) -> Record | LazyRecords:
        if isinstance(index, slice):
            return LazyRecords(self.origin.topic, self.origin.partition, self.origin.kind, self.raws[index])
        return _build_record(self.origin, self.raws[index])

    def __iter__(self) -> Iterator[Record]:
        return map(_build_record, repeat(self.origin), self.raws)

    def size(self) -> RecordsSize:
        """Estimate the memory used by these records and the length of their longest value."""
        return RecordColumns.of(self.raws).size()


class MixedRecords(Sequence[Record]):
    """The columns of records from several partitions, in any order, converted to `Record` objects on access."""

    def __init__(
        self,
        origins: Sequence[BatchOrigin],
        raws: Sequence[RawRecord],
        size: RecordsSize | None = None,
        cuts: Sequence[int] = (),
    ) -> None:
        """Wrap the raw records. `size` is an estimate for all of them, and no value is longer than `size.longest`."""
        self.origins = origins
        self.raws = RecordColumns.of(raws)
        self.cuts = cuts if any(cuts) else ()
        """The `Record.cut` of each record, or nothing if no value is truncated."""
        self._size = size

    @classmethod
    def of(cls, records: Sequence[Record]) -> MixedRecords:
        """Return the records as columns, converting them if necessary."""
        if isinstance(records, MixedRecords):
            return records
        if isinstance(records, LazyRecords):
            return cls([records.origin] * len(records), records.raws)
        origins = [shared_origin(each.topic, each.partition, each.timestamp_type) for each in records]
        return cls(origins, records, cuts=[each.cut for each in records])

    def __len__(self) -> int:
        return len(self.origins)

    @overload
    def __getitem__(self, index: int) -> Record: ...

    @overload
    def __getitem__(self, index: slice) -> MixedRecords: ...

    def __getitem__(self, index: int | slice) -> Record | MixedRecords:
        if not isinstance(index, slice):
            return _build_record(self.origins[index], self.raws[index], self.cuts[index] if self.cuts else 0)
        count = len(range(len(self))[index])
        if count == len(self) and index.step is None:
            return self
        size = self._size and self._size._replace(kept=self._size.kept * count // max(1, len(self)))
        return MixedRecords(self.origins[index], self.raws[index], size, self.cuts[index])

    def __iter__(self) -> Iterator[Record]:
        rows = zip(self.origins, self.raws.rows(), self.cuts or repeat(0), strict=False)
        for origin, (offset, at, key, value, headers), cut in rows:
            # Keywords would slow down a call that is made for every record.
            yield Record(origin.topic, origin.partition, offset, at, origin.kind, key, value, headers, cut)

    def picked(self, indexes: Sequence[int]) -> MixedRecords:
        """Return the records at these indexes."""
        if indexes == range(len(self)):
            return self
        cuts = self.cuts and pick(self.cuts, indexes)
        return MixedRecords(pick(self.origins, indexes), self.raws.picked(indexes), cuts=cuts)

    def data(self, part: RecordPart) -> list[bytes | None]:
        """Return the keys or the values."""
        return self.raws.keys if part is RecordPart.KEY else self.raws.values

    def size(self) -> RecordsSize:
        """Return the estimated memory use and maximum value length of these records."""
        if self._size is None:
            self._size = self.raws.size()
        return self._size

    def sizes(self) -> list[int]:
        """Return the `Record.size` of each record."""
        sizes = map(add, lengths_of(self.raws.keys), lengths_of(self.raws.values), strict=False)
        if any(self.raws.headers):
            sizes = map(add, sizes, map(headers_size, self.raws.headers), strict=False)
        return list(map(add, sizes, self.cuts, strict=False) if self.cuts else sizes)

    @cached_property
    def _topics(self) -> set[str]:
        return {origin.topic for origin in set(self.origins)}

    def topics(self) -> list[str]:
        """Return the topic name of each record."""
        if len(self._topics) == 1:
            return [*self._topics] * len(self)
        return [origin.topic for origin in self.origins]

    def by_topic(self) -> dict[str, Sequence[int]]:
        """Return the indexes of each topic's records."""
        return group_indexes(self.topics(), range(len(self)))


def in_batches(records: Sequence[Record]) -> Iterator[MixedRecords]:
    """Yield the records in parts that are small enough to decode at once."""
    for start in range(0, len(records), _BATCH_RECORDS):
        batch = MixedRecords.of(records[start : start + _BATCH_RECORDS])
        if batch.size().longest * len(batch) <= _BATCH_BYTES:
            yield batch
            continue
        ends = [0, *accumulate(lengths_of(batch.raws.values))]
        first = 0
        while first < len(batch):
            stop = bisect_right(ends, ends[first] + _BATCH_BYTES, first + 2) - 1
            yield batch[first:stop]
            first = stop


def count_older(records: Iterable[Record], at_ms: int) -> int:
    """Return the number of records with a timestamp before `at_ms`, without creating `Record` objects."""
    if isinstance(records, ChainedRecords):
        return sum(count_older(part, at_ms) for part in records.parts)
    if isinstance(records, MixedRecords):
        times: Sequence[int | None] = records.raws.timestamps
    else:
        times = [item.timestamp for item in (records.raws if isinstance(records, LazyRecords) else records)]
    return len([at for at in times if at is not None and 0 <= at < at_ms])


def _build_record(origin: BatchOrigin, raw: RawRecord, cut: int = 0) -> Record:
    """Create a `Record` from a raw record and the fields shared by its batch."""
    timestamp = raw.timestamp
    # Keywords would slow down a call that is made for every record.
    return Record(
        origin.topic,
        origin.partition,
        raw.offset,
        -1 if timestamp is None else timestamp,
        origin.kind,
        raw.key,
        raw.value,
        tuple(raw.headers),
        cut,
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
