"""Fetches the ranges of a sample within its byte limit, and reuses the batches that two ranges share."""

from dataclasses import dataclass
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.reader import PartitionReader, RecordSet
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.records.key_stats.sample_ranges import SampleRange

MIN_FETCH_BYTES: Final = 1 << 15
MAX_FETCH_BYTES: Final = 1 << 20
_LARGE_BATCH_BYTES: Final = 1 << 16
"""The size from which batches are fetched singly. A longer response ends in part of a batch, which is wasted."""
_ONE_BATCH: Final = 1
"""The fetch size that returns exactly one batch, because a broker always returns the first batch whole."""


class OutOfBytesError(Exception):
    """Raised instead of fetching more than a range or the whole sample may."""


class _Sizes(NamedTuple):
    """The mean bytes per offset and per batch in one response."""

    offset: float
    batch: float


@dataclass(slots=True)
class _Cursor:
    """The state of the range that is being read from one partition."""

    stop: int
    allowance: int
    """The bytes that the range may still fetch."""
    sizes: _Sizes | None = None
    newer: RecordSet | None = None
    """The first response of the previous range. Its first batch may reach back into this range."""
    first: RecordSet | None = None


class MeteredReader(PartitionReader):
    """A reader of committed records that measures the batches it fetches, and enforces the byte limits.

    A partition's ranges must be read from newest to oldest, so that one kept response covers every shared batch.
    """

    def __init__(self, client: KafkaClient, topic: Topic | TopicDescription, max_bytes: int) -> None:
        super().__init__(client, topic, read_committed=True)
        self.bytes_read = 0
        self.largest_batch = 0
        self._max_bytes = max_bytes
        self._cursors: dict[int, _Cursor] = {}
        self._latest_sizes: _Sizes | None = None

    def begin(self, sample_range: SampleRange, allowance: int) -> None:
        """Start a partition's next range, which may fetch `allowance` bytes."""
        cursor = _Cursor(sample_range.offsets.stop, allowance, self._latest_sizes)
        if (previous := self._cursors.get(sample_range.partition)) is not None:
            cursor.sizes = previous.sizes
            cursor.newer = previous.first or previous.newer
        self._cursors[sample_range.partition] = cursor

    async def fetch(self, partition: int, offset: int, max_bytes: int) -> RecordSet:
        """Return the batches at an offset. Raises AdapterError, or OutOfBytesError at a byte limit."""
        cursor = self._cursors[partition]
        if (newer := cursor.newer) is not None and _first_offset(newer) <= offset < newer.next_offset:
            fetched = newer._replace(offset=offset)
        else:
            allowed = min(cursor.allowance, self._max_bytes - self.bytes_read)
            if allowed <= 0:
                raise OutOfBytesError
            fetched = await super().fetch(
                partition, offset, min(max_bytes, allowed, _fetch_size(cursor, offset))
            )
            self._measure(cursor, fetched)
        cursor.first = cursor.first or fetched
        return fetched

    def _measure(self, cursor: _Cursor, fetched: RecordSet) -> None:
        """Count a response against the limits, and note the sizes of its batches."""
        cursor.allowance -= len(fetched.data)
        self.bytes_read += len(fetched.data) + fetched.probed_bytes
        if sizes := [batch.end - batch.start for batch in fetched.batches if not batch.is_control]:
            self.largest_batch = max(self.largest_batch, *sizes)
            stored = fetched.batches[-1].end - fetched.batches[0].start
            offsets = max(1, fetched.next_offset - _first_offset(fetched))
            cursor.sizes = self._latest_sizes = _Sizes(stored / offsets, stored / len(sizes))


def _first_offset(fetched: RecordSet) -> int:
    """Return the lowest offset that a response covers. Its first batch may begin before the requested offset."""
    return min(fetched.offset, fetched.batches[0].base_offset) if fetched.batches else fetched.offset


def _fetch_size(cursor: _Cursor, offset: int) -> int:
    """Estimate the bytes that hold the rest of a range, without reaching the batches of the previous range."""
    if (sizes := cursor.sizes) is None:
        return MIN_FETCH_BYTES
    unfetched = inf if cursor.newer is None else _first_offset(cursor.newer) - offset
    needed = min(cursor.stop - offset, unfetched) * sizes.offset
    if sizes.batch >= min(needed, _LARGE_BATCH_BYTES):
        return _ONE_BATCH
    # The batches at both ends of the range extend beyond it.
    size = max(MIN_FETCH_BYTES, needed + 2 * sizes.batch)
    return int(min(size, unfetched * sizes.offset + sizes.batch / 2))
