"""Sampling of keys from the head and tail of every partition, to infer the partitioner."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.client.batches.compiled_reader import body_of, chunks_of, first_keys, has_keys_by_schema
from ktui.adapters.client.batches.walk import RecordBatch
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.partitioning.learner import Learner
from ktui.adapters.records.reading.run import TailContext
from ktui.frozen import frozen

_BYTES: Final = 4_096
"""The fetch size for each end of a partition. A larger batch is returned whole (KIP-74)."""
_BACK: Final = 50
"""The number of offsets before the end at which a tail sample starts."""
_MOST_OF_ONE: Final = 50
_MOST_OF_ALL: Final = 6_000
_LEAST_OF_ONE: Final = 3
_AT_ONCE: Final = 4
_CHEAP: Final = 0.01
"""The fraction of the topic's bytes after which sampling ends early if the evidence is strong."""
_STRONG: Final = 100
"""The number of distinct keys that counts as strong evidence."""


@frozen
class _End:
    """An offset at the head or tail of a partition from which keys are sampled."""

    partition: int
    offset: int
    is_tail: bool


class Sampling:
    """A single pass that samples keys from all partitions for the partitioner learner.

    If a broker does not respond, only its partitions are skipped, with a note.
    """

    def __init__(self, run: TailContext, pool: BrokerPool, learner: Learner) -> None:
        self._run = run
        self._reader = run.reader(pool, read_committed=False)
        self._is_throttled = False
        self._learner = learner
        self._bytes = 0
        self._records = 0
        self._each = max(_LEAST_OF_ONE, min(_MOST_OF_ONE, _MOST_OF_ALL // max(1, 2 * len(run.cursors))))

    async def take(self) -> None:
        """Fetch samples and pass their keys to the learner, stopping early if throttled or if more is not worth
        the cost.
        """
        ends = list(self._ends())
        for start in range(0, len(ends), _AT_ONCE):
            await asyncio.gather(*map(self._take, ends[start : start + _AT_ONCE]))
            if self._is_throttled or (self._is_dear() and self._learner.keys >= _STRONG):
                return

    def _ends(self) -> Iterator[_End]:
        """Yield heads from the first partition onwards, alternating with tails from the last partition backwards.

        In a topic that was expanded, the first partitions are the original ones and still hold the old records.
        """
        cursors = [cursor for _, cursor in sorted(self._run.cursors.items()) if cursor.leader >= 0]
        for first, last in zip(cursors, reversed(cursors), strict=True):
            if first.log_start is not None and (first.end or 0) > first.log_start:
                yield _End(first.partition, first.log_start, is_tail=False)
            if last.log_start is not None and last.end is not None and last.end > last.log_start + _BACK:
                yield _End(last.partition, last.end - _BACK, is_tail=True)

    def _is_dear(self) -> bool:
        """Return whether the samples exceed the allowed fraction of the topic's estimated size."""
        if not self._records:
            return False
        cursors = self._run.cursors.values()
        offsets = sum((cursor.end or 0) - (cursor.log_start or 0) for cursor in cursors)
        return self._bytes > _CHEAP * offsets * self._bytes / self._records

    async def _take(self, end: _End) -> None:
        """Fetch one sample and pass its keys to the learner, or add a note if the fetch fails."""
        run = self._run
        try:
            fetched = await self._reader.fetch(end.partition, end.offset, _BYTES)
            run.count_bytes(len(fetched.data))
            self._bytes += len(fetched.data)
            self._hear(end, fetched.data, fetched.batches)
        except AdapterError as error:
            self._is_throttled |= isinstance(error, ThrottledError)
            run.note(f"Cannot sample partition {end.partition}: {error}.")

    def _hear(self, end: _End, data: bytes, batches: Sequence[RecordBatch]) -> None:
        """Pass a limited number of keys from the fetched batches to the learner."""
        self._run.weigh(batches)
        left = self._each
        for batch in reversed(batches) if end.is_tail else batches:
            self._records += max(1, batch.records)
            if left > 0 and not batch.is_control:
                keys = self._keys(data, batch, left)
                left -= len(keys)
                for key in keys:
                    self._learner.hear(end.partition, key)

    def _keys(self, data: bytes, batch: RecordBatch, most: int) -> list[bytes | None]:
        """Return the first keys of a batch, and flag the learner if they use a schema."""
        if batch.magic < 2:
            return [raw.key for chunk in chunks_of(data, batch) for raw in chunk][:most]
        body = body_of(data, batch) if batch.codec else None
        if has_keys_by_schema(data, batch, body):
            self._learner.knows_schemas = True
        return first_keys(data, batch, body, most)
