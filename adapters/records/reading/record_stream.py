"""Decoding of the batches that a `PartitionReader` fetches into records, a bounded amount at a time."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import Final

from ktui.adapters.client.batches.compiled_reader import RawRecord, iter_record_chunks
from ktui.adapters.client.batches.record_batch import LEGACY, RecordBatch
from ktui.adapters.client.reader import PartitionReader, RecordSet
from ktui.adapters.common.errors import NoResponseError, ProtocolError
from ktui.adapters.records.filters.filter import MATCH_ALL, Filter
from ktui.adapters.records.reading.scan import ScanJob, scan
from ktui.adapters.records.record import Record

END_OF_LOG: Final = 1 << 62
"""The stop offset for a range that extends to the end of the partition."""
DECODED_BYTES: Final = 8 << 20


class AcceptAllFilter:
    """A `ScanFilter` that accepts every record."""

    @property
    def filter(self) -> Filter:
        return MATCH_ALL

    def claim_samples(self, records: int) -> int:
        """Return 0, because this filter samples no keys."""
        return 0

    def observe(self, partition: int, key: bytes | None) -> None:
        """Ignore a sampled key."""
        return


class RecordStream:
    """A stream of the records in an offset range of one partition, in order.

    Between reads it holds one compressed response and nothing decoded, so many streams can be open at once.
    """

    def __init__(
        self,
        reader: PartitionReader,
        partition: int,
        offsets: range,
        *,
        fetch_bytes: int,
        decoded_bytes: int = DECODED_BYTES,
    ) -> None:
        """Create a stream. `fetch_bytes` limits each response, and `decoded_bytes` limits the memory of one
        read's records.
        """
        self.position = offsets.start
        """The next offset to read."""
        self.stop = offsets.stop
        self.damage: dict[int, str] = {}
        """The error of each damaged range or undecodable batch that was skipped, keyed by its first offset."""
        self._reader = reader
        self._partition = partition
        self._fetch_bytes = fetch_bytes
        self._decoded_bytes = decoded_bytes
        self.fetched: RecordSet | None = None
        self._pending: deque[RecordBatch] = deque()

    @property
    def is_done(self) -> bool:
        """Return whether the stream has reached the end of the range, the end of the log, or an open transaction."""
        fetched = self.fetched
        is_drained = fetched is not None and not self._pending and 0 <= fetched.readable_end <= self.position
        return is_drained or self.position >= self.stop

    @property
    def is_held_back(self) -> bool:
        """Return whether an open transaction stopped the stream before the end of the range."""
        fetched = self.fetched
        return self.is_done and self.position < self.stop and fetched is not None and fetched.is_held_back

    def load(self, fetched: RecordSet) -> None:
        """Take the batches of a fetch at the current position, which may have been shared with other partitions."""
        self.fetched = fetched
        self._pending = deque(fetched.visible)

    async def read(self, max_records: int = END_OF_LOG) -> list[Record]:
        """Return the next records, after at most one fetch. Raises AdapterError.

        The list can be empty before the end: a response may hold only transaction markers or aborted records.
        """
        if self.is_done:
            return []
        if self.fetched is None or not self._pending:
            self.load(await self._fetch())
        assert self.fetched is not None
        records: list[Record] = []
        budget = self._decoded_bytes
        # Stopping at half of the budget avoids splitting most batches, which would be decompressed twice.
        while self._pending and 2 * budget > self._decoded_bytes:
            for record in self._decode(self.fetched.data, self._pending[0]):
                records.append(record)
                budget -= record.kept_bytes()
                if budget <= 0 or len(records) >= max_records:
                    self.position = record.offset + 1
                    return records
            self._advance(self._pending.popleft().last_offset + 1)
        if not self._pending:
            self._advance(self.fetched.next_offset)
        return records

    async def first(self, count: int, *, max_reads: int) -> list[Record]:
        """Return up to `count` records from the first read that has any. Raises AdapterError.

        An empty list means that there are none only if `is_done`. Otherwise `max_reads` was not enough.
        An undecodable batch before them is an error, because it hides the record that really comes next.
        """
        for _ in range(max_reads):
            records = await self.read(count)
            self.require_intact(records[0].offset if records else END_OF_LOG)
            if records or self.is_done:
                return records
        return []

    def require_intact(self, stop: int = END_OF_LOG) -> None:
        """Raise ProtocolError if the stream has skipped damage below the offset `stop`."""
        for offset, reason in self.damage.items():
            if offset < stop:
                raise ProtocolError(reason)

    async def drain(self, receive: Callable[[Sequence[RawRecord]], None]) -> None:
        """Pass the records of one fetch to `receive`, without building `Record` objects. Raises AdapterError."""
        fetched = self.fetched = await self._fetch()
        start = self.position
        stop = self.stop
        for batch in fetched.visible:
            is_whole = start <= batch.base_offset and batch.last_offset < stop and batch.records != LEGACY
            for chunk in iter_record_chunks(fetched.data, batch):
                receive(chunk if is_whole else [raw for raw in chunk if start <= raw.offset < stop])
        self._advance(fetched.next_offset)

    async def _fetch(self) -> RecordSet:
        """Fetch batches at the current position. Raises NoResponseError if the broker returns none before the end."""
        fetched = await self._reader.fetch(self._partition, self.position, self._fetch_bytes)
        if fetched.next_offset <= self.position and not 0 <= fetched.readable_end <= self.position:
            where = f"{self._reader.topic.name}-{self._partition}"
            raise NoResponseError(f"the broker returned no records for offset {self.position:,} of {where}")
        self.damage |= {damage.offsets.start: str(damage) for damage in fetched.damage_before(self.stop)}
        return fetched

    def _decode(self, data: bytes, batch: RecordBatch) -> Iterator[Record]:
        """Yield the records of a batch that are in range, recording the error if the batch is corrupt."""
        job = ScanJob(
            topic=self._reader.topic.name,
            partition=self._partition,
            data=data,
            batches=[batch],
            first=self.position,
            stop=self.stop,
            aborted=None,
            is_verified=True,
        )
        for step in scan(job, AcceptAllFilter()):
            if step.damage is not None:
                self.damage[batch.base_offset] = step.damage
            yield from step.matched

    def _advance(self, offset: int) -> None:
        """Move the position forward to `offset`, but not past the stop offset."""
        self.position = min(self.stop, max(self.position, offset))
