"""Produces the records of a verified backup, and translates the source's offsets into the target's."""

import asyncio
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import zip_longest
from operator import attrgetter
from typing import Final, NamedTuple

from ktui.adapters.client.batches.builder import BatchBuilder
from ktui.adapters.client.producer import Producer, ProducerBatch
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.topics.backups.batch_limits import batch_limits
from ktui.adapters.topics.backups.file_format import NO_TIMESTAMP, StoredRecord, to_bytes, to_headers
from ktui.adapters.topics.backups.verification import Progress, VerifiedBackup

_BATCH_BYTES: Final = 512 << 10
_FILL_RATIO: Final = 0.9
"""The share of a size limit that a batch uses. It can grow if the broker compresses it."""


class _MarkedBatch(NamedTuple):
    """A batch, and the records in it that a group would read next."""

    batch: ProducerBatch
    marks: dict[int, int]
    """The record's index in the batch, by the offset that was committed on the source."""


class Upload:
    """One pass over a backup that writes each record to its original partition, in order."""

    def __init__(
        self, backup: VerifiedBackup, topic: TopicDescription, configs: Mapping[str, str], ends: Sequence[int]
    ) -> None:
        """`configs` and `ends` are the target's effective configs and its end offsets."""
        self.written = 0
        """The number of acknowledged records."""
        self.unknown = 0
        """The number of records that may have been stored without an acknowledgement."""
        self.is_exact = True
        """False if a broker acknowledged a batch without its offset. A translation can then be too low."""
        self._total = backup.record_count
        self._blocks = backup.read_records()
        self._topic = topic
        self._max_bytes = min(batch_limits(configs).values(), default=None)
        self._capacity = int(min(_BATCH_BYTES, self._max_bytes or _BATCH_BYTES) * _FILL_RATIO)
        self._ends = list(ends)
        self._translated: dict[tuple[int, int], int] = {}
        groups = backup.header.groups.values()
        self._unmarked = [
            sorted({offsets[index] for offsets in groups if index in offsets}, reverse=True)
            for index in range(len(ends))
        ]

    async def run(self, producer: Producer, progress: Progress) -> None:
        """Write all records, building the next batches while the previous ones are sent. Raises AdapterError."""
        building = asyncio.ensure_future(asyncio.to_thread(self._build_batches))
        try:
            while (queues := await building) is not None:
                building = asyncio.ensure_future(asyncio.to_thread(self._build_batches))
                for turn in zip_longest(*queues):
                    await self._send(producer, [marked for marked in turn if marked is not None])
                progress(self.written, self._total)
        finally:
            building.cancel()

    def translate(self, partition: int, committed: int) -> int:
        """Return the new offset of the first record at or after a committed offset, or else the new end."""
        return self._translated.get((partition, committed), self._ends[partition])

    def rewind_error(self, ends: Mapping[int, int]) -> AdapterError | None:
        """Return an error if one of these partitions now ends before the records that it has acknowledged.

        Other producers, retention and compaction never lower an end offset.
        """
        for partition, expected in ((index, self._ends[index]) for index in ends if index < len(self._ends)):
            if ends[partition] < expected:
                return AdapterError(
                    f"partition {partition} went back from offset {expected:,} to {ends[partition]:,}, so the "
                    "topic was recreated or truncated and has lost records."
                )
        return None

    def _build_batches(self) -> list[list[_MarkedBatch]] | None:
        """Turn the file's next block into a list of batches for each partition. Return None at the end."""
        records = next(self._blocks, None)
        if records is None:
            return None
        shares: defaultdict[int, list[StoredRecord]] = defaultdict(list)
        for record in records:
            shares[record.partition].append(record)
        return [list(self._fill_batches(partition, share)) for partition, share in shares.items()]

    def _fill_batches(self, partition: int, records: Sequence[StoredRecord]) -> Iterator[_MarkedBatch]:
        keys = [to_bytes(record.key) for record in records]
        values = [to_bytes(record.value) for record in records]
        headers = [to_headers(record) if record.headers else () for record in records]
        timestamps = [NO_TIMESTAMP if record.timestamp is None else record.timestamp for record in records]
        unmarked = self._unmarked[partition]
        start = 0
        while start < len(records):
            builder = BatchBuilder(self._capacity)
            end = start + builder.extend(keys[start:], values[start:], headers[start:], timestamps[start:])
            marks = {}
            while unmarked and unmarked[-1] <= records[end - 1].offset:
                committed = unmarked.pop()
                marks[committed] = (
                    bisect_left(records, committed, start, end, key=attrgetter("offset")) - start
                )
            yield _MarkedBatch(ProducerBatch(self._topic, partition, builder, self._max_bytes), marks)
            start = end

    async def _send(self, producer: Producer, turn: Sequence[_MarkedBatch]) -> None:
        """Send one batch per partition. Each batch's own offset is used, because others may write in between."""
        try:
            await producer.send([marked.batch for marked in turn])
        finally:  # After a cancellation, some batches are acknowledged and others are in flight.
            self.written += sum(batch.records.count for batch, _ in turn if batch.is_acknowledged)
            self.unknown += sum(batch.records.count for batch, _ in turn if batch.is_unknown)
        rewind = self.rewind_error(
            {one.partition: one.base_offset for one, _ in turn if one.base_offset is not None}
        )
        for batch, marks in turn:
            if batch.is_acknowledged:
                self.is_exact &= batch.base_offset is not None
                base = self._ends[batch.partition] if batch.base_offset is None else batch.base_offset
                self._translated |= {(batch.partition, old): base + index for old, index in marks.items()}
                self._ends[batch.partition] = base + batch.records.count
        if rewind is not None:
            raise rewind
        for batch, _ in turn:
            if batch.error is not None:
                raise batch.error
