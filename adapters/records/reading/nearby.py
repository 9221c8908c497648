"""Reading of the records before and after an offset in a partition, regardless of any filter."""

from typing import Final

from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record

FETCH_BYTES: Final = 1 << 18
_MAX_READS: Final = 50
"""The maximum number of reads per lookup, after which the records found so far are returned."""


class NearbyRecords:
    """A single lookup of neighbouring records in one partition. Its methods raise AdapterError."""

    def __init__(self, reader: PartitionReader, partition: int) -> None:
        self._reader = reader
        self._partition = partition
        self.reads_left = _MAX_READS

    async def around(self, offset: int, *, before: int, after: int) -> tuple[Record, ...]:
        """Return the record at the offset, if there is one, between its neighbours."""
        log = (await self._reader.range_of(self._partition)).offsets
        stream = self._open_stream(max(offset, log.start), log.stop)
        newer = await self._read(stream, after + 1)
        stream.require_intact(offset + 1)
        newer = newer if newer and newer[0].offset == offset else newer[:after]
        return (*await self.last(range(log.start, min(offset, log.stop)), before), *newer)

    async def last(self, offsets: range, count: int) -> list[Record]:
        """Return the last `count` records of an offset range.

        Offsets can have gaps, so the search goes back in growing steps.
        """
        found: list[Record] = []
        end = offsets.stop
        span = count
        while end > offsets.start and len(found) < count and self.reads_left > 0:
            first = max(offsets.start, end - span)
            stream = self._open_stream(first, end)
            part: list[Record] = []
            while not stream.is_done and self.reads_left > 0:
                part = [*part, *await self._read_once(stream, span)][-count:]
            if not stream.is_done:
                break  # These records are not adjacent to those already found.
            found = part + found
            end = first
            span = span * 4
        return found[max(0, len(found) - count) :]

    def _open_stream(self, first: int, end: int) -> RecordStream:
        """Create a record stream for the offsets from `first` up to, but not including, `end`."""
        return RecordStream(self._reader, self._partition, range(first, end), fetch_bytes=FETCH_BYTES)

    async def _read(self, stream: RecordStream, count: int) -> list[Record]:
        """Read up to `count` records from a stream, stopping early at the read limit."""
        found: list[Record] = []
        while not stream.is_done and len(found) < count and self.reads_left > 0:
            found += await self._read_once(stream, count - len(found))
        return found

    async def _read_once(self, stream: RecordStream, max_records: int) -> list[Record]:
        """Read from a stream once, counting towards the read limit."""
        self.reads_left -= 1
        return await stream.read(max_records)
