"""Reads whole internal topics into compact summaries, and on later checks only the records that were added."""

import struct
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple, Protocol

from ktui.adapters.client.batches.compiled_reader import RawRecord
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.mirror.offset_map import OffsetMap
from ktui.adapters.records.decoding.mirror_records import FailedTask, OffsetSync, decode_failure, decode_sync
from ktui.adapters.records.reading.record_stream import RecordStream

_FETCH_BYTES: Final = 1 << 20
_SYNC_VALUE: Final = struct.Struct(">qq")


class _Summary(Protocol):
    def add(self, records: Sequence[RawRecord]) -> None: ...


class LatestRecords:
    """The last record of each key. Only those are ever decoded."""

    def __init__(self) -> None:
        self._records: dict[bytes | None, RawRecord] = {}

    def add(self, records: Sequence[RawRecord]) -> None:
        self._records.update({record.key: record for record in records})

    def decoded[T](self, decode: Callable[[bytes, bytes], T | None]) -> Iterator[tuple[T, int]]:
        """Yield each entry with its timestamp in ms, skipping tombstones and records of other formats."""
        for key, record in self._records.items():
            if key is not None and record.value is not None and (entry := decode(key, record.value)):
                yield entry, record.timestamp or 0


class SyncedPartition(NamedTuple):
    """The last written sync of a partition, which need not be the highest, and the history before it."""

    last: OffsetSync
    timestamp_ms: int
    offsets: OffsetMap


class SyncHistory(LatestRecords):
    """The offset syncs of each partition. Most syncs continue a run, and are dropped after one comparison."""

    def __init__(self) -> None:
        super().__init__()
        self._maps: dict[bytes | None, OffsetMap] = {}
        self._shifts: dict[bytes | None, int] = {}

    def add(self, records: Sequence[RawRecord]) -> None:
        latest = self._records
        shifts = self._shifts
        unpack = _SYNC_VALUE.unpack
        for record in records:
            try:
                upstream, downstream = unpack(record.value or b"")
            except struct.error:
                continue
            if shifts.get(key := record.key) != upstream - downstream:
                shifts[key] = upstream - downstream
                if key in self._maps:
                    self._maps[key].extend(unpack(latest[key].value or b"")[1])
                    self._maps[key].add(upstream, downstream)
                else:
                    self._maps[key] = OffsetMap(upstream, downstream)
            latest[key] = record

    def partitions(self) -> dict[TopicPartition, SyncedPartition]:
        """Return the syncs by source partition."""
        found = {}
        for key, record in self._records.items():
            if (sync := decode_sync(key or b"", record.value or b"")) is not None:
                self._maps[key].extend(sync.downstream)
                found[sync.topic, sync.partition] = SyncedPartition(
                    sync, record.timestamp or 0, self._maps[key]
                )
        return found


class LogFollower[S: _Summary]:
    """A summary of one topic, with the offsets up to which it was read."""

    def __init__(self, new_summary: Callable[[], S]) -> None:
        self._new_summary = new_summary
        self._summary = new_summary()
        self._topic_id: bytes | None = None
        self._offsets: dict[int, int] = {}

    async def catch_up(self, client: KafkaClient, topic: Topic) -> S:
        """Read to the end of the topic and return the summary. Raises AdapterError."""
        reader = PartitionReader(client, topic, read_committed=True)
        ranges: dict[int, range] = {}
        for index, readable in (await reader.ranges()).items():
            if isinstance(readable, AdapterError):
                raise readable
            ranges[index] = readable.offsets
        is_shorter = any(offsets.stop < self._offsets.get(index, 0) for index, offsets in ranges.items())
        if topic.id != self._topic_id or is_shorter:
            self._summary = self._new_summary()
            self._topic_id = topic.id
            self._offsets = {}
        await gather_all(self._read(reader, index, offsets) for index, offsets in ranges.items())
        return self._summary

    async def _read(self, reader: PartitionReader, index: int, offsets: range) -> None:
        unread = range(max(offsets.start, self._offsets.get(index, 0)), offsets.stop)
        stream = RecordStream(reader, index, unread, fetch_bytes=_FETCH_BYTES)
        while not stream.is_done:
            await stream.drain(self._summary.add)
            stream.require_intact()
            self._offsets[index] = stream.position


async def read_failures(
    follower: LogFollower[LatestRecords], client: KafkaClient, topic: Topic
) -> tuple[FailedTask, ...]:
    """Return the failed connectors and tasks in a worker's status topic. Raises AdapterError."""
    failures = (failure for failure, _ in (await follower.catch_up(client, topic)).decoded(decode_failure))
    return tuple(sorted(failures, key=lambda failure: (failure.connector, failure.task or 0)))
