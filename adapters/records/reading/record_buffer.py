"""Where matched records go: kept for a screen within a bound of memory, or handed over one by one to a command."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Sequence
from typing import Final, Protocol

from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.lazy_records import Joined, LazyRecords, MixedRecords
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_view import Window

_CHUNK: Final = 256
_CHUNKS_LEAST: Final = 32
"""A chunk holds at most this part of the memory, so that what is dropped at once is little."""
_HANDED_BYTES: Final = 4 << 20


class Receiver(Protocol):
    """What the readers of a tail give matched records to."""

    async def take(self, records: Sequence[Record]) -> None:
        """May wait: who cannot take more slows the reading down."""

    @property
    def shown(self) -> int: ...

    @property
    def dropped(self) -> int: ...

    @property
    def unsure(self) -> int:
        """Records that the last filter did not take, though what it looks for may be in what was cut off them."""

    def window(self) -> Window: ...

    def restart(self, wanted: Filter | None) -> int:
        """Look through what is held by another filter, or forget it all (None); how many were looked through.

        `NotYet` when it cannot be looked through now; then nothing has changed.
        """


class Keeper:
    """The newest matched records. Those that come together are made when they are looked at."""

    def __init__(self, kept_bytes: int, longest_value: int | None) -> None:
        self._most = kept_bytes
        self._longest = longest_value
        self._chunks: deque[tuple[int, Sequence[Record], int]] = deque()
        """First number, records, bytes."""
        self._open: list[Sequence[Record]] = []
        """Of the chunk that is being filled; single records stand in a list, which may be the last one only."""
        self._open_count = self._open_bytes = 0
        self._bytes = 0
        self._next = 0
        self.dropped = 0
        self.unsure = 0

    @property
    def shown(self) -> int:
        first = self._chunks[0][0] if self._chunks else self._next - self._open_count
        return self._next - first

    async def take(self, records: Sequence[Record]) -> None:
        if isinstance(records, LazyRecords | MixedRecords):
            kept, longest = records.size()
            is_short = self._longest is None or longest <= self._longest
            if is_short and kept * _CHUNKS_LEAST <= self._most:
                self._make_room(kept)
                self._seal()
                self._open.append(records)
                self._count(len(records), kept)
                return
        for record in records:
            self._add(self._cut(record))

    def window(self) -> Window:
        chunks = [chunk for _, chunk, _ in self._chunks]
        firsts = [first for first, _, _ in self._chunks]
        if self._open_count:
            self._seal()
            chunks.append(Joined(self._open))
            firsts.append(self._next - self._open_count)
        return Window(tuple(chunks), tuple(firsts), self._bytes + self._open_bytes, self._next)

    def restart(self, wanted: Filter | None) -> int:
        held = self.window() if wanted is not None else Window()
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
        size = record.kept_bytes()
        self._make_room(size)
        last = self._open[-1] if self._open else None
        if isinstance(last, list):
            last.append(record)
        else:
            self._open.append([record])
        self._count(1, size)

    def _make_room(self, size: int) -> None:
        if self._open_count and (
            self._open_count >= _CHUNK or (self._open_bytes + size) * _CHUNKS_LEAST > self._most
        ):
            self._close_chunk()

    def _seal(self) -> None:
        """What is handed out must not grow."""
        if self._open and isinstance(self._open[-1], list):
            self._open[-1] = tuple(self._open[-1])

    def _count(self, records: int, size: int) -> None:
        self._open_count += records
        self._open_bytes += size
        self._next += records
        while self._chunks and self._bytes + self._open_bytes > self._most:
            _, chunk, freed = self._chunks.popleft()
            self._bytes -= freed
            self.dropped += len(chunk)

    def _close_chunk(self) -> None:
        self._seal()
        whole = self._open[0] if len(self._open) == 1 else Joined(self._open)
        self._chunks.append((self._next - self._open_count, whole, self._open_bytes))
        self._bytes += self._open_bytes
        self._open, self._open_count, self._open_bytes = [], 0, 0

    def _cut(self, record: Record) -> Record:
        value = record.value
        if self._longest is None or value is None or len(value) <= self._longest:
            return record
        return record._replace(value=value[: self._longest], cut=len(value) - self._longest)


class Handover:
    """Records on their way to one consumer, a few megabytes at most: then the reading waits."""

    def __init__(self) -> None:
        self._waiting: deque[Sequence[Record]] = deque()
        self._bytes = 0
        self._changed = asyncio.Event()
        self._is_closed = False
        self.shown = 0
        self.dropped = 0
        self.unsure = 0

    async def take(self, records: Sequence[Record]) -> None:
        while self._bytes > _HANDED_BYTES and not self._is_closed:
            self._changed.clear()
            await self._changed.wait()
        self._waiting.append(records)
        self._bytes += _size_of(records)
        self._changed.set()

    def close(self) -> None:
        """Nothing more comes; what waits is still handed over."""
        self._is_closed = True
        self._changed.set()

    async def __aiter__(self) -> AsyncIterator[Sequence[Record]]:
        while True:
            while self._waiting:
                records = self._waiting.popleft()
                self._bytes -= _size_of(records)
                self._changed.set()
                yield records
                self.shown += len(records)
            if self._is_closed:
                return
            self._changed.clear()
            await self._changed.wait()

    def window(self) -> Window:
        return Window()

    def restart(self, wanted: Filter | None) -> int:
        return 0


def _size_of(records: Sequence[Record]) -> int:
    return (
        records.size().kept
        if isinstance(records, LazyRecords | MixedRecords)
        else sum(one.kept_bytes() for one in records)
    )
