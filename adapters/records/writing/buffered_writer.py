"""Writes a stream of records to one topic: chooses their partitions, fills batches, and counts what was stored."""

from __future__ import annotations

import asyncio
import random
from collections import deque
from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.batches.builder import BatchBuilder
from ktui.adapters.client.producer import Producer, ProducerBatch
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.concurrency import shielded
from ktui.adapters.common.errors import AdapterError, UnknownOutcomeError
from ktui.adapters.records.partitioning.partitioners import DEFAULT_PARTITIONER, partition_for_key
from ktui.adapters.records.writing.line_report import LineReport
from ktui.adapters.records.writing.new_records import EMPTY_PRODUCE_RESULT, NewRecord, ProduceResult
from ktui.adapters.records.writing.record_sizes import JAVA_LIMIT

BATCH_BYTES: Final = 64 << 10
_MAX_BUFFERED_BYTES: Final = 16 << 20
_MAX_QUEUED_BATCHES: Final = 2
"""The maximum number of queued batches per partition, including the one in flight. It is small so that a flush
after Ctrl-C is quick.
"""
_COMPRESSION_OVERHEAD: Final = 128
"""How much a full batch of incompressible data can grow if the broker compresses it."""


class _QueuedBatch(NamedTuple):
    """A batch that is waiting to be sent or acknowledged."""

    batch: ProducerBatch
    numbers: list[int]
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
        batch_bytes: int = BATCH_BYTES,
        largest_batch: int | None = None,
    ) -> None:
        """Create a writer. `largest_batch` is the topic's max.message.bytes, if it is known."""
        self.largest_batch = largest_batch
        self._producer = producer
        self._topic = topic
        self._batch_bytes = min(batch_bytes, (largest_batch or JAVA_LIMIT) - _COMPRESSION_OVERHEAD)
        self._count = len(topic.partitions)
        self._keyless = sorted({*range(self._count)} - {*topic.leaderless}) or range(self._count)
        # Otherwise, a shell loop of short runs would fill only the first partition.
        self._turn = random.randrange(len(self._keyless) or 1)
        self._filling: dict[int, tuple[BatchBuilder, list[int]]] = {}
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
        unwritten = [number for _, numbers in self._filling.values() for number in numbers]
        unknown: list[int] = []
        for queue in self._queues.values():
            for queued in queue:
                (unknown if queued.batch.is_unknown else unwritten).extend(queued.numbers)
        return LineReport.of(self._last_stored, unwritten, unknown)

    async def start(self) -> None:
        """Obtain a producer ID."""
        await self._producer.start()

    async def put(self, record: NewRecord, partition: int | None = None) -> None:
        """Add a record to the batch of `partition`, or of its own. Waits while too many batches are unacknowledged."""
        if self._error is not None:
            raise self._error
        chosen = self._choose_partition(record) if partition is None else partition
        while not self._append(chosen, record):
            await self._wait_for_capacity(chosen)
            self._enqueue(chosen)
            chosen = self._choose_partition(record) if partition is None else partition
        if self._buffered_bytes > _MAX_BUFFERED_BYTES:
            await self.flush()

    async def send(self) -> None:
        """Start sending the batches that are not full yet."""
        for partition in [*self._filling]:
            self._enqueue(partition)

    async def flush(self) -> None:
        """Wait until every record is acknowledged."""
        await self.send()
        await self._wait_until(lambda: not self._queues)

    async def close(self) -> None:
        """Stop at once, and give up on unacknowledged records."""
        sender, self._sender = self._sender, None
        self._collect_results()
        if sender is not None:
            sender.cancel()
            await asyncio.wait([sender])
            self._collect_results()

    def _choose_partition(self, record: NewRecord) -> int:
        """Return the record's explicit partition, its key's murmur2 partition, or the current one for keyless
        records.
        """
        if record.partition is not None:
            return record.partition
        if record.key is not None:
            return partition_for_key(DEFAULT_PARTITIONER, record.key, self._count)
        return self._keyless[self._turn % len(self._keyless)]

    def _append(self, partition: int, record: NewRecord) -> bool:
        """Add a record to the partition's open batch, and return whether it fit."""
        if partition in self._filling:
            builder, numbers = self._filling[partition]
            size_before = builder.size
        else:
            builder, size_before = BatchBuilder(self._batch_bytes), 0
            self._filling[partition] = builder, (numbers := [])
        is_added = builder.append(record.key, record.value, record.headers, record.timestamp_ms)
        if is_added:
            numbers.append(record.number)
        self._buffered_bytes += builder.size - size_before
        return is_added

    def _enqueue(self, partition: int) -> None:
        """Queue the partition's open batch for sending, and start the sender if it is idle."""
        builder, numbers = self._filling.pop(partition)
        batch = ProducerBatch(self._topic, partition, builder, self.largest_batch)
        self._queues.setdefault(partition, deque()).append(_QueuedBatch(batch, numbers, builder.size))
        self._turn += 1
        if self._sender is None:
            self._send_next()

    async def _wait_for_capacity(self, partition: int) -> None:
        """Wait until the partition's queue can take another batch."""
        await self._wait_until(lambda: len(self._queues.get(partition, ())) < _MAX_QUEUED_BATCHES)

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
        try:
            await self._producer.send([queue[0].batch for queue in self._queues.values()])
        except AdapterError as error:
            self._error = error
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


def _batch_error(batch: ProducerBatch) -> AdapterError:
    """Return the error for a failed batch, which is UnknownOutcomeError if its records may have been stored."""
    assert batch.error is not None
    if not batch.may_be_stored:
        return batch.error
    return UnknownOutcomeError(
        f"Records were sent to {batch.topic.name} but not acknowledged ({str(batch.error).rstrip('.')}). "
        "They may or may not have been stored."
    )
