"""Writes a stream of records to one topic: fills batches, sends them, and counts what was stored."""

import asyncio
import random
from collections import defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from math import ceil
from typing import Final, NamedTuple

from ktui.adapters.client.batches.builder import BatchBuilder
from ktui.adapters.client.producer import Producer, ProducerBatch
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import AdapterError, UnknownOutcomeError
from ktui.adapters.records.writing.line_report import LineReport
from ktui.adapters.records.writing.new_records import EMPTY_PRODUCE_RESULT, NewRecords, ProduceResult

BATCH_BYTES: Final = 64 << 10
"""The size of the first batches, and of all batches on a slow link."""
_MAX_BATCH_BYTES: Final = 512 << 10
_QUICK_SEND_S: Final = 0.1
"""Batches grow while they are acknowledged within this time, because each request costs CPU time."""
_FILL_RATIO: Final = 0.75
"""How full the average batch is when pending records are sent, so that most partitions need only one."""
_FRAMING_BYTES: Final = 10
"""The usual size of a record's lengths and deltas."""
_MAX_PENDING_BYTES: Final = 4 << 20
_MAX_BUFFERED_BYTES: Final = 12 << 20
_MAX_QUEUED_BATCHES: Final = 2
"""The maximum number of queued batches per partition, including the one in flight. It is small so that a flush
after Ctrl-C is quick.
"""
_COMPRESSED_RATIO: Final = 0.99
_COMPRESSION_OVERHEAD: Final = 128
"""With `_COMPRESSED_RATIO`, the room for incompressible data to grow if the broker compresses it."""


class _QueuedBatch(NamedTuple):
    """A batch that is waiting to be sent or acknowledged."""

    batch: ProducerBatch
    numbers: Sequence[int]
    """The `NewRecord.number` of each record."""
    size: int


class BufferedWriter:
    """A batching writer that preserves record order per partition. Call `start` first and `close` last, on one
    event loop.

    Every method except `close` raises RequestError if the cluster rejected records, UnknownOutcomeError if records
    may or may not have been stored, and another AdapterError if they could not be sent. After an error nothing
    more is sent, and `landed` and `line_report` show how far the writer got.
    """

    def __init__(
        self,
        producer: Producer,
        topic: TopicDescription,
        *,
        largest_batch: int | None = None,
        segment_bytes: int | None = None,
    ) -> None:
        """Create a writer. `largest_batch` and `segment_bytes` are the topic's limits on a batch, if they are known."""
        self.largest_batch = largest_batch
        self._producer = producer
        self._topic = topic
        limit = min(largest_batch or BATCH_BYTES, segment_bytes or BATCH_BYTES)
        usable = int(limit * _COMPRESSED_RATIO) - _COMPRESSION_OVERHEAD
        self._max_batch_bytes = min(_MAX_BATCH_BYTES, max(1, usable))  # A batch always takes one record.
        self._batch_bytes = min(BATCH_BYTES, self._max_batch_bytes)
        self._count = len(topic.partitions)
        self._keyless = sorted({*range(self._count)} - {*topic.leaderless}) or range(self._count)
        # Otherwise, a shell loop of short runs would fill only the first partition.
        self._turn = random.randrange(len(self._keyless) or 1)
        self._pending: list[NewRecords] = []
        """The records that are not in a batch yet."""
        self._pending_bytes = 0
        self._pending_partitions: set[int | None] = set()
        self._queues: dict[int, deque[_QueuedBatch]] = {}
        self._buffered_bytes = 0
        self._sender: asyncio.Task[None] | None = None
        self._results: dict[int, ProduceResult] = {}
        self._last_stored = 0
        self._error: AdapterError | None = None

    @property
    def landed(self) -> Mapping[int, ProduceResult]:
        """Return the count and offset range of the acknowledged records, by partition."""
        return dict(self._results)

    @property
    def line_report(self) -> LineReport:
        """Return which records are stored, by their numbers. Call `close` first."""
        unwritten = [number for records in self._pending for number in records.numbers]
        unknown: list[int] = []
        for queue in self._queues.values():
            for queued in queue:
                (unknown if queued.batch.is_unknown else unwritten).extend(queued.numbers)
        return LineReport.of(self._last_stored, unwritten, unknown)

    async def start(self) -> None:
        """Obtain a producer ID."""
        await self._producer.start()

    async def put(self, records: NewRecords, partitions: Sequence[int | None]) -> None:
        """Add records, and send them once they fill a batch for each of their partitions on average.

        The partition None stands for any that has a leader. Waits while too many batches are
        unacknowledged. By then, all of the records are in `line_report`.
        """
        if self._error is not None:
            raise self._error
        self._pending.append(replace(records, partitions=partitions))
        self._pending_bytes += records.payload_bytes + _FRAMING_BYTES * len(records)
        self._pending_partitions.update(partitions)
        capacity = _FILL_RATIO * self._batch_bytes * len(self._pending_partitions)
        if self._pending_bytes > min(capacity, _MAX_PENDING_BYTES):
            await self.send()
            await self._wait_until(self._has_capacity)

    async def send(self) -> None:
        """Start sending the records that do not fill a batch yet."""
        records = NewRecords.joined(self._pending)
        if not records:
            return
        # The builder prepares whole columns, so it gets only a little more than fits.
        step = 2 * self._batch_bytes * len(records) // self._pending_bytes + 1
        # Records without a key move to the next partition with each batch, however many arrived together.
        turns = ceil(self._pending_bytes / (self._batch_bytes * len(self._pending_partitions)))
        length = ceil(len(records) / turns)
        self._pending.clear()
        self._pending_bytes = 0
        self._pending_partitions.clear()
        for start in range(0, len(records), length):
            self._turn += 1
            keyless = self._keyless[self._turn % len(self._keyless)]
            for partition, share in _by_partition(records[start : start + length], keyless):
                self._enqueue(partition, share, step)
        if self._sender is None:
            self._send_next()

    async def flush(self) -> None:
        """Wait until every record is acknowledged."""
        await self.send()
        await self._wait_until(lambda: not self._queues)

    async def close(self) -> None:
        """Stop at once, and give up on unacknowledged records."""
        sender = self._sender
        self._sender = None
        self._collect_results()
        if sender is not None:
            sender.cancel()
            await asyncio.wait([sender])
            self._collect_results()

    def _enqueue(self, partition: int, records: NewRecords, step: int) -> None:
        """Put the records into batches of at most `step` records, and queue those for sending."""
        queue = self._queues.setdefault(partition, deque())
        start = 0
        while start < len(records):
            builder = BatchBuilder(self._batch_bytes)
            some = records[start : start + step]
            added = builder.extend(some.keys, some.values, some.headers, some.timestamps_ms)
            batch = ProducerBatch(self._topic, partition, builder, self.largest_batch)
            queue.append(_QueuedBatch(batch, some.numbers[:added], builder.size))
            self._buffered_bytes += builder.size
            start += added

    def _has_capacity(self) -> bool:
        """Return whether the unacknowledged batches are within their limits."""
        longest = max(map(len, self._queues.values()), default=0)
        return longest <= _MAX_QUEUED_BATCHES and self._buffered_bytes <= _MAX_BUFFERED_BYTES

    async def _wait_until(self, condition: Callable[[], bool]) -> None:
        """Wait for produce responses until the condition holds, raising the writer's error if there is one.

        Cancelling the caller does not cancel the requests, so their results still count.
        """
        while self._error is None and not condition():
            assert self._sender is not None, "the writer is closed"
            await shielded(self._sender)
        if self._error is not None:
            raise self._error

    def _send_next(self) -> None:
        """Start a task that sends the next queued batches, unless there are none or an error has occurred."""
        is_due = self._queues and self._error is None
        self._sender = asyncio.create_task(self._send_oldest_batches()) if is_due else None

    async def _send_oldest_batches(self) -> None:
        """Send the oldest queued batch of each partition, record the results, and schedule the next send."""
        started = asyncio.get_running_loop().time()
        try:
            await self._producer.send([queue[0].batch for queue in self._queues.values()])
        except AdapterError as error:
            self._error = error
        is_quick = asyncio.get_running_loop().time() - started < _QUICK_SEND_S
        wanted = self._batch_bytes * 2 if is_quick else max(self._batch_bytes // 2, BATCH_BYTES)
        self._batch_bytes = min(wanted, self._max_batch_bytes)
        self._collect_results()
        self._send_next()

    def _collect_results(self) -> None:
        """Count the acknowledged batches, and keep the most important error."""
        failed: list[_QueuedBatch] = []
        for partition, queue in [*self._queues.items()]:
            batch = queue[0].batch
            if batch.is_acknowledged:
                landed = self._results.get(partition, EMPTY_PRODUCE_RESULT)
                self._results[partition] = landed.plus(batch.base_offset, batch.records.count)
                self._last_stored = max(self._last_stored, queue[0].numbers[-1])
                self._buffered_bytes -= queue.popleft().size
                if not queue:
                    del self._queues[partition]
            elif batch.error is not None:
                failed.append(queue[0])
        if failed and self._error is None:
            # A rejection must not hide that other records may have been stored.
            self._error = _batch_error(
                min(failed, key=lambda q: (not q.batch.may_be_stored, q.numbers[0])).batch
            )


def _by_partition(records: NewRecords, default: int) -> list[tuple[int, NewRecords]]:
    """Split records by their partitions. Those without one go to `default`."""
    first = records.partitions[0]
    if records.partitions.count(first) == len(records):
        return [(default if first is None else first, records)]
    indexes: defaultdict[int, list[int]] = defaultdict(list)
    for index, partition in enumerate(records.partitions):
        indexes[default if partition is None else partition].append(index)
    return [(partition, records.select(share)) for partition, share in indexes.items()]


def _batch_error(batch: ProducerBatch) -> AdapterError:
    """Return the error for a failed batch, which is UnknownOutcomeError if its records may have been stored."""
    assert batch.error is not None
    if not batch.may_be_stored:
        return batch.error
    return UnknownOutcomeError(
        f"Records were sent to {batch.topic.name} but not acknowledged ({str(batch.error).rstrip('.')}). "
        "They may or may not have been stored."
    )
