"""Fetches the original record of a dead letter from the location named in its headers."""

from collections.abc import Mapping
from typing import Final

from ktui.adapters.client.reader import ReadableRange
from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.dlq.dead_letter import DeadLetter, valid_timestamp
from ktui.adapters.dlq.topic_log import SMALL_BLOCK_BYTES, TopicAccess, TopicLog
from ktui.adapters.records.reading.record_stream import END_OF_LOG
from ktui.adapters.records.record import Record

ORIGINAL_NOT_IDENTIFIED: Final = "no header identifies the original record"
ORIGINAL_GONE: Final = "the original record is no longer in its topic"
ORIGINAL_IS_NEWER: Final = (
    "the record at the source offset is newer than the dead letter (the topic may have been recreated)"
)
_CLOCK_SKEW_MS: Final = 2_000
"""How much newer than its dead letter an original may appear, because different clocks stamp the two."""
_MAX_BLOCKS: Final = 256
_MAX_CACHE_BYTES: Final = 32 << 20
"""The memory limit for the decoded records of all cached blocks."""


class OriginalFetcher:
    """A fetcher of original records for one pass over a topic's dead letters.

    Originals are often close together, so the last block fetched from each partition is cached.
    """

    def __init__(self, brokers: TopicAccess) -> None:
        self._brokers = brokers
        self._logs: dict[str, tuple[TopicLog, int] | str] = {}
        self._blocks: dict[tuple[str, int], tuple[range, Mapping[int, Record], str]] = {}
        self._bytes: dict[tuple[str, int], int] = {}
        self._retained: dict[str, dict[int, range]] = {}
        """The offsets that each partition has, for topics in which an original was missing."""

    async def fetch(self, dead_letter: DeadLetter) -> Record | str:
        """Return the dead letter's original record, or a message that explains why it is unavailable.

        Raises AdapterError if the failure may be temporary.
        """
        if dead_letter.origin is None:
            return ORIGINAL_NOT_IDENTIFIED
        topic, partition, offset = dead_letter.origin
        if partition is None or offset is None:
            return ORIGINAL_NOT_IDENTIFIED
        try:
            found = await self._fetch_at(topic, partition, offset)
        except AuthorizationError as error:
            found = self._logs[topic] = f"you are not authorized to read the original record ({error})"
        if isinstance(found, Record) and _is_newer_than_dead_letter(found, dead_letter.record):
            # Identical bytes show that only the producer's clock is ahead.
            return found if has_same_bytes(dead_letter, found) else ORIGINAL_IS_NEWER
        return found

    async def _fetch_at(self, topic: str, partition: int, offset: int) -> Record | str:
        """Return the record at an offset, using the block cache, or a message that explains why it is unavailable."""
        if topic not in self._logs:
            description = await self._brokers.topic(topic)
            self._logs[topic] = (
                ORIGINAL_GONE
                if description is None
                else (TopicLog(self._brokers, description), len(description.partitions))
            )
        cached = self._logs[topic]
        if isinstance(cached, str):
            return cached
        log, partitions = cached
        retained = self._retained.get(topic, {}).get(partition)
        if partition >= partitions or (retained is not None and offset not in retained):
            return ORIGINAL_GONE
        offsets, records, reason = self._blocks.get((topic, partition), (range(0), {}, ORIGINAL_GONE))
        if offset not in offsets:
            block = await log.read_block(partition, range(offset, END_OF_LOG), SMALL_BLOCK_BYTES)
            records = {record.offset: record for record in block.records}
            reason = (
                ORIGINAL_GONE
                if block.damage is None
                else f"the original record could not be read ({block.damage})"
            )
            if len(self._blocks) >= _MAX_BLOCKS or sum(self._bytes.values()) > _MAX_CACHE_BYTES:
                self._blocks.clear()
                self._bytes.clear()
            self._bytes[topic, partition] = sum(record.kept_bytes() for record in block.records)
            self._blocks[topic, partition] = range(offset, block.next), records, reason
            if block.next == offset and topic not in self._retained:
                # Once retention has deleted the originals, each letter would otherwise cost a fetch.
                self._retained[topic] = await _retained_offsets(log)
        return records.get(offset, reason)


async def _retained_offsets(log: TopicLog) -> dict[int, range]:
    """Return each partition's offsets up to its high watermark, leaving out partitions that did not respond."""
    return {
        partition: range(readable.offsets.start, max(readable.offsets.stop, readable.held_back.stop))
        for partition, readable in (await log.reader.ranges()).items()
        if isinstance(readable, ReadableRange)
    }


def _is_newer_than_dead_letter(original: Record, record: Record) -> bool:
    """Return whether the supposed original is newer than the dead letter by more than the allowed clock skew."""
    return 0 <= record.timestamp < (valid_timestamp(original.timestamp) or 0) - _CLOCK_SKEW_MS


def has_same_bytes(dead_letter: DeadLetter, original: Record) -> bool:
    """Return whether the dead letter has exactly the key and value of its original.

    Spring serializes the deserialized record again, so they may differ.
    """
    return (dead_letter.record.key, dead_letter.record.value) == (original.key, original.value)
