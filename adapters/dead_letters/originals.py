"""The record that a dead letter was made of, read where its headers say that it stands."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.dead_letters.letter import Letter, known_time
from ktui.adapters.dead_letters.logs import SMALL_BLOCK, Brokers, TopicLog
from ktui.adapters.records.reading.record_stream import END_OF_LOG
from ktui.adapters.records.record import Record

NOT_NAMED: Final = "no header says where the original is"
GONE: Final = "the original is not in its topic any more"
NEWER: Final = (
    "the record at the source offset is newer than the dead letter (the topic may have been recreated)"
)
_CLOCKS_DIFFER_MS: Final = 2_000
_MOST_BLOCKS: Final = 256
_MOST_BYTES: Final = 32 << 20
"""The memory for the decoded records of all cached blocks."""


class Originals:
    """For one pass over letters: their originals often stand close together, so the last block of each is kept."""

    def __init__(self, brokers: Brokers) -> None:
        self._brokers = brokers
        self._logs: dict[str, tuple[TopicLog, int] | str] = {}
        self._blocks: dict[tuple[str, int], tuple[range, Mapping[int, Record], str]] = {}
        self._bytes: dict[tuple[str, int], int] = {}

    async def of(self, letter: Letter) -> Record | str:
        """The original, or why there is none. AdapterError where that may be otherwise in a moment."""
        if letter.origin is None:
            return NOT_NAMED
        topic, partition, offset = letter.origin
        if partition is None or offset is None:
            return NOT_NAMED
        try:
            found = await self._at(topic, partition, offset)
        except AuthorizationError as error:
            found = self._logs[topic] = f"the original may not be read ({error})"
        if isinstance(found, Record) and _is_younger(found, letter.record):
            # Identical bytes show that only the producer's clock is ahead.
            return found if has_same_bytes(letter, found) else NEWER
        return found

    async def _at(self, topic: str, partition: int, offset: int) -> Record | str:
        if topic not in self._logs:
            seen = await self._brokers.topic(topic)
            self._logs[topic] = (
                GONE if seen is None else (TopicLog(self._brokers, seen), len(seen.partitions))
            )
        known = self._logs[topic]
        if isinstance(known, str):
            return known
        log, partitions = known
        if partition >= partitions:
            return GONE
        offsets, records, why_not = self._blocks.get((topic, partition), (range(0), {}, GONE))
        if offset not in offsets:
            block = await log.block(partition, range(offset, END_OF_LOG), SMALL_BLOCK)
            records = {record.offset: record for record in block.records}
            why_not = GONE if block.damage is None else f"the original could not be read ({block.damage})"
            if len(self._blocks) >= _MOST_BLOCKS or sum(self._bytes.values()) > _MOST_BYTES:
                self._blocks.clear()
                self._bytes.clear()
            self._bytes[topic, partition] = sum(record.kept_bytes() for record in block.records)
            self._blocks[topic, partition] = range(offset, block.next), records, why_not
        return records.get(offset, why_not)


def _is_younger(original: Record, letter: Record) -> bool:
    return 0 <= letter.timestamp < (known_time(original.timestamp) or 0) - _CLOCKS_DIFFER_MS


def has_same_bytes(letter: Letter, original: Record) -> bool:
    """Spring writes what it had deserialised, so key or value may differ."""
    return (letter.record.key, letter.record.value) == (original.key, original.value)
