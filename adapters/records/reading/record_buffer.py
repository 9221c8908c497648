"""The receivers of matched records: a bounded buffer for a screen, and a queue for a command."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Sequence
from typing import Final, Protocol

from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.lazy_records import ChainedRecords, LazyRecords, MixedRecords
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import RecordWindow

_CHUNK_RECORDS: Final = 256
_MIN_CHUNKS: Final = 32
"""The minimum number of chunks in a full buffer, so that each eviction drops only a small part."""
_MIN_LAZY_RECORDS: Final = 8
"""A lazy batch is about ten objects, which costs more than the few records that a slow topic delivers at a time."""
_MAX_QUEUED_BYTES: Final = 4 << 20


class RecordReceiver(Protocol):
    """The destination of a tail's matched records."""

    async def take(self, records: Sequence[Record]) -> None:
        """Accept matched records. This may wait, which slows down reading."""

    @property
    def shown(self) -> int: ...

    @property
    def dropped(self) -> int: ...

    @property
    def unsure(self) -> int:
        """Return the number of truncated records that the last filter rejected but that might match in full."""

    def window(self) -> RecordWindow: ...

    def restart(self, wanted: Filter | None) -> int:
        """Refilter the retained records with a new filter, or discard them all if it is None.

        Returns the number of records tested. Raises `EvaluationPendingError`, without changing anything, if the
        filter cannot run yet.
        """


class RecordBuffer:
    """A memory-bounded buffer of the newest matched records. Batches of records are materialized on access."""

    def __init__(self, kept_bytes: int, longest_value: int | None) -> None:
        self._max_bytes = kept_bytes
        self._max_value_bytes = longest_value
        self._chunks: deque[tuple[int, Sequence[Record], int]] = deque()
        """The closed chunks, as tuples of first sequence number, records and size in bytes."""
        self._open: list[Sequence[Record]] = []
        """The parts of the chunk being filled. Single records are collected in a list, which can only be the
        last part.
        """
        self._open_count = self._open_bytes = 0
        self._bytes = 0
        self._next_number = 0
        self.dropped = 0
        self.unsure = 0

    @property
    def shown(self) -> int:
        """Return the number of records in the buffer."""
        first = self._chunks[0][0] if self._chunks else self._next_number - self._open_count
        return self._next_number - first

    async def take(self, records: Sequence[Record]) -> None:
        """Append records, truncating long values and evicting the oldest chunks if the buffer is full."""
        if isinstance(records, LazyRecords | MixedRecords) and len(records) >= _MIN_LAZY_RECORDS:
            size, longest = records.size()
            is_short = self._max_value_bytes is None or longest <= self._max_value_bytes
            if is_short and size * _MIN_CHUNKS <= self._max_bytes:
                self._close_chunk_if_full(size)
                self._seal()
                self._open.append(records)
                self._account_and_evict(len(records), size)
                return
        for record in records:
            self._add(self._truncate_value(record))

    def window(self) -> RecordWindow:
        """Return an immutable snapshot of the buffered records."""
        chunks = [chunk for _, chunk, _ in self._chunks]
        firsts = [first for first, _, _ in self._chunks]
        if self._open_count:
            self._seal()
            chunks.append(ChainedRecords(self._open))
            firsts.append(self._next_number - self._open_count)
        return RecordWindow(tuple(chunks), tuple(firsts), self._bytes + self._open_bytes, self._next_number)

    def restart(self, wanted: Filter | None) -> int:
        """Keep only the records that match `wanted`, or none if it is None, and return how many were tested."""
        held = self.window() if wanted is not None else RecordWindow()
        matching = [wanted is not None and wanted.matches(record) for record in held]
        self.unsure = 0
        self._chunks.clear()
        self._open = []
        self._open_count = self._open_bytes = self._bytes = self.dropped = 0
        for record, is_wanted in zip(held, matching, strict=True):
            if is_wanted:
                self._add(record)
            elif record.cut:
                self.unsure += 1
        return len(held)

    def _add(self, record: Record) -> None:
        """Append a single record to the open chunk."""
        size = record.kept_bytes()
        self._close_chunk_if_full(size)
        last = self._open[-1] if self._open else None
        if isinstance(last, list):
            last.append(record)
        else:
            self._open.append([record])
        self._account_and_evict(1, size)

    def _close_chunk_if_full(self, size: int) -> None:
        """Close the open chunk if it is full or has no room for `size` more bytes."""
        if self._open_count and (
            self._open_count >= _CHUNK_RECORDS or (self._open_bytes + size) * _MIN_CHUNKS > self._max_bytes
        ):
            self._close_chunk()

    def _seal(self) -> None:
        """Freeze the trailing list of the open chunk, so that snapshots of it cannot grow."""
        if self._open and isinstance(self._open[-1], list):
            self._open[-1] = tuple(self._open[-1])

    def _account_and_evict(self, records: int, size: int) -> None:
        """Count newly added records, and evict the oldest chunks while the buffer is over its limit."""
        self._open_count += records
        self._open_bytes += size
        self._next_number += records
        while self._chunks and self._bytes + self._open_bytes > self._max_bytes:
            _, chunk, freed = self._chunks.popleft()
            self._bytes -= freed
            self.dropped += len(chunk)

    def _close_chunk(self) -> None:
        """Move the open chunk to the closed chunks and start a new chunk."""
        self._seal()
        whole = self._open[0] if len(self._open) == 1 else ChainedRecords(self._open)
        self._chunks.append((self._next_number - self._open_count, whole, self._open_bytes))
        self._bytes += self._open_bytes
        self._open = []
        self._open_count = 0
        self._open_bytes = 0

    def _truncate_value(self, record: Record) -> Record:
        """Return the record with its value truncated to the maximum length."""
        value = record.value
        if self._max_value_bytes is None or value is None or len(value) <= self._max_value_bytes:
            return record
        return record._replace(value=value[: self._max_value_bytes], cut=len(value) - self._max_value_bytes)


class RecordQueue:
    """A queue of matched records for a single consumer. Reading waits when it holds a few megabytes."""

    def __init__(self) -> None:
        self._waiting: deque[Sequence[Record]] = deque()
        self._bytes = 0
        self._changed = asyncio.Event()
        self._is_closed = False
        self.shown = 0
        self.dropped = 0
        self.unsure = 0

    async def take(self, records: Sequence[Record]) -> None:
        """Enqueue records, waiting first if the queue is full."""
        while self._bytes > _MAX_QUEUED_BYTES and not self._is_closed:
            self._changed.clear()
            await self._changed.wait()
        self._waiting.append(records)
        self._bytes += _memory_size(records)
        self._changed.set()

    def close(self) -> None:
        """Mark the end of the stream. Queued records are still delivered."""
        self._is_closed = True
        self._changed.set()

    async def __aiter__(self) -> AsyncIterator[Sequence[Record]]:
        while True:
            while self._waiting:
                records = self._waiting.popleft()
                self._bytes -= _memory_size(records)
                self._changed.set()
                yield records
                self.shown += len(records)
            if self._is_closed:
                return
            self._changed.clear()
            await self._changed.wait()

    def window(self) -> RecordWindow:
        """Return an empty window, because a queue retains no records for display."""
        return RecordWindow()

    def restart(self, wanted: Filter | None) -> int:
        """Do nothing and return 0, because a queue retains no records to refilter."""
        return 0


def _memory_size(records: Sequence[Record]) -> int:
    """Return the estimated memory that the records use, in bytes."""
    return (
        records.size().kept
        if isinstance(records, LazyRecords | MixedRecords)
        else sum(record.kept_bytes() for record in records)
    )
