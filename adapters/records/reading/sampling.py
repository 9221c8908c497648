"""Sampling of keys from the head and tail of every partition, to infer the partitioner."""

import asyncio
from collections.abc import Iterator, Sequence
from typing import Final

from ktui.adapters.client.batches.compiled_reader import (
    decompress_records,
    first_keys,
    has_schema_keys,
    iter_record_chunks,
)
from ktui.adapters.client.batches.record_batch import RecordBatch
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ThrottledError
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.partitioning.learner import PartitionerLearner
from ktui.adapters.records.reading.context import TailContext
from ktui.frozen import frozen

_FETCH_BYTES: Final = 4_096
"""The fetch size for each end of a partition. A larger batch is returned whole (KIP-74)."""
_TAIL_OFFSETS: Final = 50
"""The number of offsets before the end at which a tail sample starts."""
_MAX_KEYS_PER_END: Final = 50
_MAX_TOTAL_KEYS: Final = 6_000
_MIN_KEYS_PER_END: Final = 3
_CONCURRENCY: Final = 4
_MAX_SAMPLED_FRACTION: Final = 0.01
"""The fraction of the topic's bytes after which sampling ends early if the evidence is strong."""
_STRONG_EVIDENCE_KEYS: Final = 100
"""The number of distinct keys that counts as strong evidence."""


@frozen
class _SamplePoint:
    """An offset at the head or tail of a partition from which keys are sampled."""

    partition: int
    offset: int
    is_tail: bool


class KeySampler:
    """A single pass that samples keys from all partitions for the partitioner learner.

    If a broker does not respond, only its partitions are skipped, with a note.
    """

    def __init__(self, run: TailContext, pool: BrokerPool, learner: PartitionerLearner) -> None:
        self._context = run
        self._reader = run.reader(pool, read_committed=False)
        self._is_throttled = False
        self._learner = learner
        self._bytes = 0
        self._records = 0
        self._keys_per_end = max(
            _MIN_KEYS_PER_END, min(_MAX_KEYS_PER_END, _MAX_TOTAL_KEYS // max(1, 2 * len(run.cursors)))
        )

    async def sample(self) -> None:
        """Fetch samples and pass their keys to the learner, stopping early if throttled or if more is not worth
        the cost.
        """
        points = list(self._sample_points())
        for start in range(0, len(points), _CONCURRENCY):
            await asyncio.gather(*map(self._fetch_sample, points[start : start + _CONCURRENCY]))
            if self._is_throttled or (self._is_over_budget() and self._learner.keys >= _STRONG_EVIDENCE_KEYS):
                return

    def _sample_points(self) -> Iterator[_SamplePoint]:
        """Yield heads from the first partition onwards, alternating with tails from the last partition backwards.

        In a topic that was expanded, the first partitions are the original ones and still hold the old records.
        """
        cursors = [cursor for _, cursor in sorted(self._context.cursors.items()) if cursor.leader >= 0]
        for first, last in zip(cursors, reversed(cursors), strict=True):
            if first.log_start is not None and (first.end or 0) > first.log_start:
                yield _SamplePoint(first.partition, first.log_start, is_tail=False)
            if (
                last.log_start is not None
                and last.end is not None
                and last.end > last.log_start + _TAIL_OFFSETS
            ):
                yield _SamplePoint(last.partition, last.end - _TAIL_OFFSETS, is_tail=True)

    def _is_over_budget(self) -> bool:
        """Return whether the samples exceed the allowed fraction of the topic's estimated size."""
        if not self._records:
            return False
        cursors = self._context.cursors.values()
        offsets = sum((cursor.end or 0) - (cursor.log_start or 0) for cursor in cursors)
        return self._bytes > _MAX_SAMPLED_FRACTION * offsets * self._bytes / self._records

    async def _fetch_sample(self, point: _SamplePoint) -> None:
        """Fetch one sample and pass its keys to the learner, or add a note if the fetch fails."""
        context = self._context
        try:
            fetched = await self._reader.fetch(point.partition, point.offset, _FETCH_BYTES)
            context.count_bytes(len(fetched.data) + fetched.probed_bytes)
            self._bytes += len(fetched.data) + fetched.probed_bytes
            self._observe_batches(point, fetched.data, fetched.batches)
        except AdapterError as error:
            self._is_throttled |= isinstance(error, ThrottledError)
            context.note(f"Cannot sample partition {point.partition}: {error}.")

    def _observe_batches(self, point: _SamplePoint, data: bytes, batches: Sequence[RecordBatch]) -> None:
        """Pass a limited number of keys from the fetched batches to the learner."""
        self._context.measure_batches(batches)
        self._context.sample_formats(data, batches)
        remaining = self._keys_per_end
        for batch in reversed(batches) if point.is_tail else batches:
            self._records += max(1, batch.records)
            if remaining > 0 and not batch.is_control:
                keys = self._extract_keys(data, batch, remaining)
                remaining -= len(keys)
                for key in keys:
                    self._learner.observe(point.partition, key)

    def _extract_keys(self, data: bytes, batch: RecordBatch, limit: int) -> list[bytes | None]:
        """Return the first keys of a batch, and flag the learner if they use a schema."""
        if batch.magic < 2:
            return [raw.key for chunk in iter_record_chunks(data, batch) for raw in chunk][:limit]
        body = decompress_records(data, batch) if batch.codec else None
        if has_schema_keys(data, batch, body):
            self._learner.knows_schemas = True
        return first_keys(data, batch, body, limit)
