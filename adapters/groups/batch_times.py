"""Keeps the timestamps of fetched batches, so that one fetch serves every group whose offset is in a batch."""

import time
from array import array
from bisect import bisect_left
from collections import deque
from collections.abc import Iterable, Sequence
from typing import Final

from ktui.adapters.client.batches.python_reader import read_plain_records
from ktui.adapters.client.batches.record_batch import HEADER_BYTES, RecordBatch
from ktui.adapters.client.protocol.compression import decompress
from ktui.adapters.client.reader import RecordSet
from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.steps import Steps
from ktui.frozen import frozen
lazy from ktui.adapters.client.batches.compiled_reader import RawRecord, iter_record_chunks

MAX_CACHE_BYTES: Final = 4 << 20
_ENTRY_BYTES: Final = 800
"""The approximate memory of an entry without its records."""
_MAX_AGE_S: Final = 600.0
_MAX_AGE_WITHOUT_ID_S: Final = 60.0
"""Without a topic ID, a recreated topic looks like its predecessor."""
_MAX_TRANSACTIONAL_TOPICS: Final = 10_000
_SMALL_BATCH_RECORDS: Final = 16

_Log = tuple[str, bytes | None, int, int]


@frozen(eq=False)
class BatchTimes:
    """The offsets and timestamps of a batch's records."""

    covered: range
    """The offsets whose next record is in this batch, including any markers and aborted records before it."""
    offsets: Sequence[int]
    timestamps: Sequence[int]
    stable: int
    """The last stable offset at the time of the fetch."""

    def first_from(self, offset: int) -> tuple[int, int | None]:
        """Return the offset and timestamp of the first record at or after a covered offset."""
        index = bisect_left(self.offsets, offset)
        return self.offsets[index], None if self.timestamps[index] < 0 else self.timestamps[index]

    @property
    def size(self) -> int:
        return _ENTRY_BYTES + len(self.offsets) * (8 if isinstance(self.offsets, range) else 16)


def read_batch_times(part: RecordSet, batch: RecordBatch, start: int) -> Steps[BatchTimes]:
    """Decode a batch, given that no record lies between `start` and it. Raises ProtocolError or NotSupportedError."""
    offsets = array("q")
    timestamps = array("q")
    for chunk in _record_chunks(part.data, batch):
        offsets.extend([record.offset for record in chunk])
        timestamps.extend([-1 if record.timestamp is None else record.timestamp for record in chunk])
        if len(chunk) > _SMALL_BATCH_RECORDS:
            yield
    span = range(offsets[0], offsets[-1] + 1) if offsets else range(0)
    covered = range(min(start, batch.base_offset, span.start), span.stop)
    return BatchTimes(
        covered, span if len(span) == len(offsets) else offsets, timestamps, part.header.last_stable
    )


def _record_chunks(data: bytes, batch: RecordBatch) -> Iterable[Sequence[RawRecord]]:
    if batch.magic < 2 or batch.records > _SMALL_BATCH_RECORDS:
        return iter_record_chunks(data, batch)
    body_at = batch.start + HEADER_BYTES
    body = memoryview(data)[body_at : batch.end]
    plain = data[batch.start : body_at] + (decompress(batch.codec, body) if batch.codec else body)
    return [list(read_plain_records(plain, batch))]


class BatchTimesCache:
    """The most recently fetched batches of a cluster."""

    def __init__(self) -> None:
        self.transactional_topics: set[str] = set()
        """The topics to fetch with `read_committed` at once, so that their batches are not needed twice."""
        self._batches: dict[_Log, list[tuple[BatchTimes, float]]] = {}
        """Each log's batches with their expiry times, oldest first."""
        self._order: deque[_Log] = deque()
        self._size = 0

    def find(self, topic: Topic, partition: int, offset: int) -> BatchTimes | None:
        for times, expires_at in self._batches.get(_identify(topic, partition), ()):
            if offset in times.covered and time.monotonic() < expires_at:
                return times
        return None

    def add(self, topic: Topic, partition: int, times: BatchTimes) -> None:
        """Keep a batch, unless an open transaction holds it back. Only a new fetch shows how that ends."""
        if times.covered.stop > times.stable:
            return
        log = _identify(topic, partition)
        max_age_s = _MAX_AGE_S if topic.id else _MAX_AGE_WITHOUT_ID_S
        self._batches.setdefault(log, []).append((times, time.monotonic() + max_age_s))
        self._order.append(log)
        self._size += times.size
        while self._size > MAX_CACHE_BYTES:
            oldest = self._order.popleft()
            evicted, _ = self._batches[oldest].pop(0)
            self._size -= evicted.size
            if not self._batches[oldest]:
                del self._batches[oldest]
        if len(self.transactional_topics) > _MAX_TRANSACTIONAL_TOPICS:
            self.transactional_topics.clear()  # Most of them may have been deleted.


def _identify(topic: Topic, partition: int) -> _Log:
    """Identify a partition's log. The leader epoch counts, because an unclean election reuses offsets."""
    epoch = partition_at(topic.table, partition).leader_epoch if partition < topic.partition_count else -1
    return topic.name, topic.id, partition, epoch
