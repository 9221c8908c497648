"""Finds the dead letters that would replace a newer value of their key in a compacted topic.

Each affected partition is read once, from its earliest original. While records are sent, the scan continues from there.
"""

import asyncio
import time
from collections import defaultdict
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from hashlib import blake2b
from typing import Final, NamedTuple

from ktui.adapters.client.batches.compiled_reader import RawRecord, iter_record_chunks
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.reader import PartitionReader, RecordSet
from ktui.adapters.client.retries import RetryPolicy
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.dlq.dead_letter import DeadLetter, RecordId, times_sent_back
from ktui.adapters.records.reading.budget import BandwidthLimiter

SCAN_BYTES_PER_S: Final = 10_000_000
_FETCH_BYTES: Final = 1 << 20
_RETRY: Final = RetryPolicy(10.0, waits_for_leader=True)
_MAX_THROTTLE_S: Final = 15.0
_CURRENT_S: Final = 2.0
"""A pass that takes longer than this is itself outdated, so another one follows."""
_MAX_PASSES: Final = 10


class Replacement(NamedTuple):
    """A record that would be written, and what is known about its age."""

    key: bytes
    value_digest: bytes | None
    partition: int
    original: tuple[int, int] | None
    """The partition and offset of the original record, if it was in the target topic."""
    original_ms: int | None

    @staticmethod
    def of(
        dead_letter: DeadLetter, topic: str, partition: int, key: bytes, value: bytes | None
    ) -> Replacement:
        origin = dead_letter.origin
        original = None
        if origin and origin.topic == topic and origin.partition is not None and origin.offset is not None:
            original = (origin.partition, origin.offset)
        return Replacement(key, _digest(value), partition, original, dead_letter.original_timestamp)


class _Latest(NamedTuple):
    offset: int
    timestamp_ms: int | None
    value_digest: bytes | None


class NewerValues:
    """The latest records of some keys in one compacted topic. Its methods that read raise AdapterError."""

    def __init__(
        self, topic: TopicDescription, replacements: Mapping[RecordId, Replacement], *, within_s: float | None
    ) -> None:
        """`within_s` limits each read of a topic whose cleanup policy is unknown."""
        self._topic = topic
        self._within_s = within_s
        self.replacements = dict(replacements)
        self._keys = {one.key for one in replacements.values()}
        self._planned = {(one.key, one.value_digest) for one in replacements.values()}
        self._latest: dict[tuple[int, bytes], _Latest] = {}
        self._positions: dict[int, int] = {}
        self._missing_originals: defaultdict[int, set[int]] = defaultdict(set)
        self._limiter = BandwidthLimiter(SCAN_BYTES_PER_S)

    async def scan(self, client: KafkaClient) -> None:
        """Read the affected partitions up to their current ends."""
        reader = self._reader(client)
        count = len(self._topic.partitions)
        originals = {one.original[0] for one in self.replacements.values() if one.original}
        targets = {one.partition for one in self.replacements.values()}
        logs = await _offsets(reader, targets | {index for index in originals if index < count})
        self._positions = {index: log.stop for index, log in logs.items()}
        for record_id, one in self.replacements.items():
            if one.original and one.original[1] >= logs.get(one.original[0], range(0)).stop:
                # The topic was recreated or truncated, so the position says nothing about its present records.
                self.replacements[record_id] = one._replace(original=None)
        for one in self.replacements.values():
            if one.original:
                index, offset = one.original
                self._positions[index] = min(self._positions[index], max(offset, logs[index].start))
                if offset in logs[index]:
                    self._missing_originals[index].add(offset)
            if not one.original or one.original[0] != one.partition:
                self._positions[one.partition] = logs[one.partition].start
        async with self._time_limit("the scan"):
            await self._read(reader, logs, skips_sent_back=False)

    async def catch_up(self, client: KafkaClient) -> None:
        """Read what producers have written since. A run's own records are no newer than the rest of its plan."""
        reader = self._reader(client)
        async with self._time_limit(f"the scan of {self._topic.name} for newer values"):
            for _ in range(_MAX_PASSES):
                started = time.monotonic()
                logs = await _offsets(reader, self._positions)
                reading_from = time.monotonic()
                await self._read(reader, logs, skips_sent_back=True)
                # On a slow link, the round trips alone can take seconds.
                if time.monotonic() - reading_from < _CURRENT_S + len(logs) * (reading_from - started):
                    return
        raise NoResponseError(f"{self._topic.name} grows too fast to be checked for newer values")

    @asynccontextmanager
    async def _time_limit(self, subject: str) -> AsyncIterator[None]:
        try:
            async with asyncio.timeout(self._within_s):
                yield
        except TimeoutError:
            raise NoResponseError(
                f"{subject} took more than {self._within_s:g}s. Raise --timeout, or grant DescribeConfigs on "
                "the topic, so that ktui scans it only if it is compacted"
            ) from None

    def superseded(self) -> list[RecordId]:
        return [record_id for record_id in self.replacements if self.is_superseded(record_id)]

    def is_superseded(self, record_id: RecordId) -> bool:
        """Return whether the dead letter's key may have got another value, or a tombstone, after its original."""
        one = self.replacements[record_id]
        latest = self._latest.get((one.partition, one.key))
        if latest is not None and latest.value_digest == one.value_digest:
            return False
        if one.original is not None:
            index, offset = one.original
            at_origin = self._latest.get((index, one.key))
            # Only a newer record lets compaction remove the original. That may be a tombstone which is gone too.
            if offset in self._missing_originals[index] or (at_origin and at_origin.offset > offset):
                return True
            if index == one.partition:
                return False
        if latest is None:
            return False
        if one.original_ms is None or latest.timestamp_ms is None or latest.timestamp_ms < 0:
            return True
        return latest.timestamp_ms >= one.original_ms

    def _reader(self, client: KafkaClient) -> PartitionReader:
        # A newer value can be in an open transaction, or behind one.
        return PartitionReader(
            client, self._topic, read_committed=False, max_throttle_s=_MAX_THROTTLE_S, retry=_RETRY
        )

    async def _read(
        self, reader: PartitionReader, logs: Mapping[int, range], *, skips_sent_back: bool
    ) -> None:
        for index, log in logs.items():
            while (position := max(self._positions[index], log.start)) < log.stop:
                await self._limiter.ready()
                fetched = await reader.fetch(index, position, _FETCH_BYTES)
                self._limiter.spend(len(fetched.data))
                if fetched.next_offset <= position or list(fetched.damage_before(log.stop)):
                    raise NoResponseError(f"partition {index} could not be read from offset {position:,}")
                await asyncio.to_thread(self._take, index, fetched, position, skips_sent_back)
                self._positions[index] = fetched.next_offset

    def _take(self, index: int, fetched: RecordSet, start: int, skips_sent_back: bool) -> None:
        missing = self._missing_originals[index]
        for record in _records(fetched):
            missing.discard(record.offset)
            if record.key is None or record.key not in self._keys or record.offset < start:
                continue
            digest = _digest(record.value)
            # The header alone does not identify this run's records, because applications copy it to their output.
            is_own = (record.key, digest) in self._planned and times_sent_back(tuple(record.headers))
            if not (skips_sent_back and is_own):
                self._latest[index, record.key] = _Latest(record.offset, record.timestamp, digest)


def _records(fetched: RecordSet) -> Iterable[RawRecord]:
    return (
        one for batch in fetched.visible for chunk in iter_record_chunks(fetched.data, batch) for one in chunk
    )


async def _offsets(reader: PartitionReader, partitions: Iterable[int]) -> dict[int, range]:
    logs = {}
    for index, result in (await reader.ranges(sorted(partitions))).items():
        if isinstance(result, AdapterError):
            raise result
        logs[index] = result.offsets
    return logs


def _digest(value: bytes | None) -> bytes | None:
    return None if value is None else blake2b(value, digest_size=16).digest()
