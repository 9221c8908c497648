"""Reads the next record that a group will consume from a partition, and samples the keys that follow it."""

from collections.abc import Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.reader import OffsetOutOfRangeError, PartitionReader
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import NoRecord
from ktui.adapters.client.types import OffsetSpec
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.groups.why.facts import HotKey, UnreadRecord
from ktui.adapters.records.key_stats.counter import KeyCounter
from ktui.adapters.records.reading.record_stream import END_OF_LOG, RecordStream
from ktui.adapters.records.record import Record

_FETCH_BYTES: Final = 1 << 15
_MAX_FETCHES: Final = 5
"""The maximum number of responses that may hold only transaction markers or aborted records."""
_SAMPLE_SIZE: Final = 500
_MIN_SAMPLE_SIZE: Final = 20
"""The minimum number of records for a meaningful key distribution."""


class NextRecordResult(NamedTuple):
    """The result of searching a partition for the next record to consume."""

    record: UnreadRecord | None
    """The record, or None if there is nothing to consume or `unknown` is set."""
    busy_key: HotKey | None = None
    unknown: str | None = None
    """The reason why the search ended before it found a record or the end of the partition."""


async def read_next(reader: PartitionReader, partition: int, offset: int) -> NextRecordResult:
    """Return the first record at or after an offset. Raises AdapterError."""
    try:
        return await _read_from(reader, partition, offset)
    except OffsetOutOfRangeError:
        # Retention or a Kafka Streams purge may have moved the log start since the offset was read.
        start = (await reader.list_offsets([partition], OffsetSpec.EARLIEST))[partition]
        if isinstance(start, AdapterError) or start <= offset:
            raise
        return await _read_from(reader, partition, start)


async def _read_from(reader: PartitionReader, partition: int, offset: int) -> NextRecordResult:
    stream = RecordStream(reader, partition, range(offset, END_OF_LOG), fetch_bytes=_FETCH_BYTES)
    found = await stream.first(_SAMPLE_SIZE, max_reads=_MAX_FETCHES)
    if not found:
        reason = f"the search for the next record in partition {partition} stopped after many aborted records"
        return NextRecordResult(None, unknown=None if stream.is_done else reason)
    at = found[0].timestamp
    first = UnreadRecord(found[0].offset, None if at < 0 else at / 1000, found[0].key)
    return NextRecordResult(first, _most_frequent_key(found))


async def read_next_since(reader: PartitionReader, partition: int, since: float) -> NextRecordResult:
    """Return the first record with this timestamp, in seconds, or a later one. Raises AdapterError."""
    key = reader.topic.name, partition
    first = (await TimeLookup.for_reader(reader).find([key], round(since * 1000)))[key]
    if isinstance(first, AdapterError):
        raise first
    if isinstance(first, NoRecord):
        return NextRecordResult(None)
    return await read_next(reader, partition, first.offset)


def _most_frequent_key(records: Sequence[Record]) -> HotKey | None:
    """Return the most frequent key and its share, or None if the sample is too small or has no keys."""
    counter = KeyCounter()
    counter.add(records)
    top = counter.most_frequent(records[0].partition)
    if len(records) < _MIN_SAMPLE_SIZE or top is None or top.record.key is None:
        return None
    return HotKey(top.record.key, top.count / len(records))
