"""Reads a topic's committed records: one block, the newest records, or all partitions merged by timestamp."""

import asyncio
import heapq
from collections import deque
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from typing import Final, NamedTuple, Protocol, Self

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.held_back import wait_for_held_back
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.reader import OffsetOutOfRangeError, PartitionReader, ReadableRange
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    FailureCause,
    NoResponseError,
    RequestError,
)
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.formats import counted, plural
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.steps import StepTimer
from ktui.adapters.records.reading.partition_cursor import format_partitions
from ktui.adapters.records.reading.record_stream import DECODED_BYTES, RecordStream
from ktui.adapters.records.record import Record

SMALL_BLOCK_BYTES: Final = 1 << 16
"""The default fetch size. A broker always returns the first batch in full, however large it is."""
_LARGE_BLOCK_BYTES: Final = 1 << 20
_TOTAL_FETCH_BYTES: Final = 16 << 20
_MIN_DECODED_BYTES: Final = 1 << 16
_TOTAL_DECODED_BYTES: Final = 32 << 20
"""The memory for decoded records that wait in a merge, divided among its partitions."""
_BLOCK_DECODED_BYTES: Final = 1 << 20
_RETRY: Final = RetryPolicy(10.0, waits_for_leader=True)
_MAX_THROTTLE_S: Final = 15.0
"""Longer than a broker's default quota window of 11 s, so that a long read slows down instead of failing."""
_STILL_OPEN: Final = "a transaction is still open"
_MAX_SAMPLED_PARTITIONS: Final = 16
"""The maximum number of partitions whose newest records are sampled."""


class TopicAccess(Protocol):
    """The part of the admin client interface that is needed to describe and read topics."""

    @property
    def client(self) -> KafkaClient: ...

    async def topic(self, name: str) -> TopicDescription | None: ...


class RecordBlock(NamedTuple):
    """The records decoded from one fetch response."""

    records: Sequence[Record]
    next: int
    """The offset at which the next block starts, or the requested offset if nothing was returned."""
    damage: str | None = None
    """The reason that existing records could not be read, if any."""


class TopicLog:
    """A reader of one topic's committed records, which never switches to a recreated topic of the same name.

    Its methods raise AdapterError on failure.
    """

    def __init__(self, brokers: TopicAccess, topic: TopicDescription) -> None:
        self.name = topic.name
        self.id = topic.id
        self.faults: dict[int, FailureReason] = {}
        """The reason that a partition was not read to the end, by partition."""
        self._fault_cause: FailureCause | None = None
        self.damage: dict[int, str] = {}
        """A description of an unreadable batch that was skipped, by partition."""
        self.held_back: dict[int, range] = {}
        """The offsets that `spans` left out because an open transaction blocks them, by partition."""
        self.reader = PartitionReader(
            brokers.client, topic, read_committed=True, max_throttle_s=_MAX_THROTTLE_S, retry=_RETRY
        )

    @classmethod
    async def open(cls, brokers: TopicAccess, name: str) -> Self:
        """Look up a topic by name and return a reader for it. Raises RequestError if it does not exist."""
        return cls(brokers, await _require_topic(brokers, name))

    async def spans(self) -> dict[int, range]:
        """Return the currently readable offset range of each partition.

        Partitions that fail are recorded in `faults`. Raises AdapterError if all of them fail.
        """
        results = await self.reader.ranges()
        errors = {
            partition: result for partition, result in results.items() if isinstance(result, AdapterError)
        }
        if errors and len(errors) == len(results):
            raise next(iter(errors.values()))
        for partition, error in errors.items():
            self._add_fault(partition, error)
        readable = {
            partition: result for partition, result in results.items() if isinstance(result, ReadableRange)
        }
        self.held_back = {
            partition: result.held_back for partition, result in readable.items() if result.held_back
        }
        return {partition: result.offsets for partition, result in readable.items()}

    async def committed_spans(self, wait_s: float) -> dict[int, range]:
        """Return `spans` after a wait for committed records. Offsets of open transactions do not count as held back."""
        spans = await self.spans()
        for partition, end in (await wait_for_held_back(self.reader, self.held_back, wait_s)).items():
            spans[partition] = range(spans[partition].start, end.offset)
            rest = range(end.offset, self.held_back.pop(partition).stop)
            if end.hides_records:
                self.held_back[partition] = rest
        return spans

    async def read_block(self, partition: int, offsets: range, size: int = SMALL_BLOCK_BYTES) -> RecordBlock:
        """Fetch the first block of records in a partition's offset range."""
        stream = RecordStream(
            self.reader, partition, offsets, fetch_bytes=size, decoded_bytes=_BLOCK_DECODED_BYTES
        )
        try:
            records = await stream.read()
        except OffsetOutOfRangeError:
            return RecordBlock((), offsets.start)
        if stream.is_held_back and stream.position == offsets.start:
            return RecordBlock((), offsets.start, _STILL_OPEN)
        return RecordBlock(records, stream.position, next(iter(stream.damage.values()), None))

    async def sample(self, spans: Mapping[int, range], size: int) -> list[Record]:
        """Return the first records of these ranges, with one fetch per leader and `size` bytes per partition.

        A leader omits a larger batch unless it comes first. Raises AdapterError if every partition fails.
        """
        starts = {partition: span.start for partition, span in spans.items()}
        results = await self.reader.fetch_many(starts, size, size * len(spans))
        errors = [result for result in results.values() if isinstance(result, AdapterError)]
        if errors and len(errors) == len(results):
            raise errors[0]
        records: list[Record] = []
        for partition, result in results.items():
            if not isinstance(result, AdapterError) and result.visible:
                stream = RecordStream(
                    self.reader,
                    partition,
                    spans[partition],
                    fetch_bytes=size,
                    decoded_bytes=_BLOCK_DECODED_BYTES,
                )
                stream.load(result)
                records += await stream.read()
        return records

    async def newest(self, each: int) -> list[Record]:
        """Return the records in the last `each` offsets of a sample of partitions, newest first."""
        spans = [(partition, span[-each:]) for partition, span in (await self.spans()).items() if span]
        records = [record async for record in self.records(dict(spans[:_MAX_SAMPLED_PARTITIONS]))]
        return records[::-1]

    async def records(self, spans: Mapping[int, range]) -> AsyncIterator[Record]:
        """Yield the records in the given offset ranges, merged oldest first and in offset order within each
        partition.

        A partition that cannot be read to the end is recorded in `faults`.
        """
        size = max(SMALL_BLOCK_BYTES, min(_LARGE_BLOCK_BYTES, _TOTAL_FETCH_BYTES // max(1, len(spans))))
        share = max(_MIN_DECODED_BYTES, min(DECODED_BYTES, _TOTAL_DECODED_BYTES // max(1, len(spans))))
        streams = {
            partition: RecordStream(self.reader, partition, span, fetch_bytes=size, decoded_bytes=share)
            for partition, span in spans.items()
            if span
        }
        waiting = {partition: deque[Record]() for partition in spans}
        heads: list[tuple[int, int]] = []

        async def push_next_record(partition: int) -> None:
            while partition in streams and not waiting[partition]:
                if not await self._read_into(waiting[partition], partition, streams[partition]):
                    del streams[partition]
            if waiting[partition]:
                heapq.heappush(heads, (waiting[partition][0].timestamp, partition))

        for partition in spans:
            await push_next_record(partition)
        pace = StepTimer()
        while heads:
            _, partition = heapq.heappop(heads)
            yield waiting[partition].popleft()
            await push_next_record(partition)
            if pace.is_over():
                await asyncio.sleep(0)
                pace.restart()

    async def _read_into(self, records: deque[Record], partition: int, stream: RecordStream) -> bool:
        """Append the stream's next records, and return whether it has more."""
        try:
            records.extend(await stream.read())
        except AuthorizationError:
            raise
        except AdapterError as error:
            self._add_fault(partition, error)
            return False
        for reason in stream.damage.values():
            self.damage[partition] = reason
        if stream.is_done and stream.position < stream.stop:
            truncated = f"the log now ends at offset {stream.position:,}"
            self.faults[partition] = FailureReason(_STILL_OPEN if stream.is_held_back else truncated)
        return not stream.is_done

    def _add_fault(self, partition: int, error: AdapterError) -> None:
        self.faults[partition] = FailureReason.from_error(error)
        self._fault_cause = error.cause

    def unread_error(self) -> NoResponseError:
        """Return the error that says which parts of the topic could not be read."""
        return NoResponseError(" ".join(self.error_messages())).with_cause(self._fault_cause)

    def error_messages(self) -> tuple[str, ...]:
        """Return one message for each reason that part of the topic could not be read."""
        return tuple(failure.text for failure in self.failures())

    def failures(self) -> Iterator[FailureReason]:
        """Yield each of the `error_messages` with its kind."""
        by_reason: dict[FailureReason, list[str]] = {}
        for partition, reason in sorted(self.faults.items()):
            by_reason.setdefault(reason, []).append(str(partition))
        for reason, partitions in by_reason.items():
            text = (
                f"{plural(len(partitions), 'Partition')} {', '.join(partitions)} of {self.name} "
                f"could not be read to the end: {reason.text.rstrip('.')}."
            )
            yield FailureReason(text, reason.kind)
        yield from map(FailureReason, self._held_back_messages())
        for damage in self.damage.values():
            yield FailureReason(f"Some records in {self.name} could not be read: {damage}.")

    def _held_back_messages(self) -> Iterator[str]:
        """Yield a message about the offsets that open transactions hold back, if there are any."""
        if self.held_back:
            count = sum(map(len, self.held_back.values()))
            yield (
                f"{format_partitions(sorted(self.held_back))} of {self.name} could not be read to the end: an open "
                f"transaction holds back {counted(count, 'offset')}. Try again after the "
                "transaction ends."
            )


async def _require_topic(brokers: TopicAccess, name: str) -> TopicDescription:
    """Return the topic's description. Raises RequestError if the topic does not exist."""
    topic = await brokers.topic(name)
    if topic is None:
        raise _unknown_topic_error(f"Topic {name} does not exist.")
    return topic


def _unknown_topic_error(message: str) -> RequestError:
    """Create a non-retriable UNKNOWN_TOPIC_OR_PARTITION error with the given message."""
    error = kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, message)
    error.is_retriable = False
    return error
