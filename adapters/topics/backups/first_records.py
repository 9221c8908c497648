"""Notices that a topic without an ID was recreated during its backup."""

import asyncio
from collections.abc import Mapping
from typing import NamedTuple

from ktui.adapters.client.batches.compiled_reader import RawRecord, iter_record_chunks
from ktui.adapters.client.reader import OffsetOutOfRangeError, PartitionReader, RecordSet


class RecordMark(NamedTuple):
    """A record's offset and a hash of its content, which Kafka never changes within one topic."""

    offset: int
    content: int

    @staticmethod
    def of(record: RawRecord) -> RecordMark:
        return RecordMark(record.offset, hash((record.timestamp, record.key, record.value)))


async def was_replaced(reader: PartitionReader, marks: Mapping[int, RecordMark]) -> bool:
    """Return whether a partition ends before its marked record, or has another one there. Raises AdapterError.

    A record that retention or compaction has removed proves nothing.
    """
    for partition, mark in marks.items():
        try:
            fetched = await reader.fetch(partition, mark.offset, 1)
        except OffsetOutOfRangeError:
            if (await reader.range_of(partition)).offsets.start <= mark.offset:
                return True
        else:
            if await asyncio.to_thread(_contradicts, fetched, mark):
                return True
    return False


def _contradicts(fetched: RecordSet, mark: RecordMark) -> bool:
    return 0 <= fetched.readable_end <= mark.offset or any(
        record.offset == mark.offset and RecordMark.of(record) != mark
        for batch in fetched.visible[:1]
        for chunk in iter_record_chunks(fetched.data, batch)
        for record in chunk
    )
