"""Reads offsets and records from partition leaders to plan an offset reset."""

from collections.abc import Mapping, Sequence
from datetime import tzinfo
from functools import partial
from typing import Final

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.groups.coordinators import format_group_partition
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN
from ktui.adapters.changes.shared_reads import batch_of, shared
from ktui.adapters.client.client import all_values, known_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.types import OffsetRange, TopicDescription, TopicPartition
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import Masks
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.keys import has_schema_prefix
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record

_MAX_PREVIEWED_PARTITIONS: Final = 50
_MAX_KEY_LENGTH: Final = 40
_FETCH_BYTES: Final = 1 << 16
_MAX_READS: Final = 50
"""The search for the next record ends after this many responses that hold only aborted records."""


async def read_offset_ranges(
    admin: BrokerAdmin,
    keys: Sequence[TopicPartition],
    topics: Mapping[str, TopicDescription],
    committed: Mapping[TopicPartition, int],
) -> dict[TopicPartition, OffsetRange]:
    """Return the offset range of each partition, if possible from its topic's batch. Raises AdapterError."""
    ranges: dict[TopicPartition, OffsetRange] = {}
    for batch in filter(None, dict.fromkeys(batch_of(SubjectKind.TOPIC, name) for name in topics)):
        ranges |= await shared(("ranges", *batch), partial(_read_ranges_of_topics, admin, batch))
    # A group that has only just stopped can be past the end that was read for an earlier group.
    if missing := [key for key in keys if key not in ranges or ranges[key].end < committed.get(key, 0)]:
        ranges |= all_values(await admin.client.offset_ranges(missing, LeaderMap(topics.values())))
    return {key: ranges[key] for key in keys}


async def _read_ranges_of_topics(
    admin: BrokerAdmin, names: Sequence[str]
) -> Mapping[TopicPartition, OffsetRange]:
    topics = (await admin.describe_topics(names)).values()
    keys = [(topic.name, one.index) for topic in topics for one in topic.partitions if one.leader >= 0]
    return known_values(await admin.client.offset_ranges(keys, LeaderMap(topics)))


async def read_next_record(
    admin: BrokerAdmin, topic: TopicDescription, index: int, offset: int, end: int
) -> Record | None:
    """Return the first committed record from `offset` up to `end`, or None if there is none to read now.

    Raises AdapterError if the fetch fails.
    """
    stream = _committed_records(admin, topic, index, range(offset, end))
    return next(iter(await stream.first(1, max_reads=_MAX_READS)), None)


def _committed_records(
    admin: BrokerAdmin, topic: TopicDescription, index: int, offsets: range
) -> RecordStream:
    """Return a read-committed stream of a partition's records in the offset range."""
    reader = PartitionReader(admin.client, topic, read_committed=True)
    return RecordStream(reader, index, offsets, fetch_bytes=_FETCH_BYTES)


async def preview_next_records(
    admin: BrokerAdmin,
    topics: Mapping[str, TopicDescription],
    places: Mapping[TopicPartition, int],
    ends: Mapping[TopicPartition, int],
    masks: Masks,
    zone: tzinfo | None,
) -> dict[TopicPartition, str]:
    """Return a summary of the next record at each position.

    Only the first partitions are read, and those that cannot be read quickly are omitted.
    """
    keys = [key for key, offset in places.items() if offset < ends[key]][:_MAX_PREVIEWED_PARTITIONS]

    async def describe(key: TopicPartition) -> str | None:
        record = await read_next_record(admin, topics[key[0]], key[1], places[key], ends[key])
        return None if record is None else summarize_record(record, masks, zone)

    texts = await best_effort_each(
        lambda key: shared(("next record", key, places[key], zone), partial(describe, key)), keys
    )
    return {
        key: text for key, text in zip(keys, texts, strict=True) if text is not UNKNOWN and text is not None
    }


def summarize_record(record: Record, masks: Masks, zone: tzinfo | None) -> str:
    """Return a record's time and masked key, such as `2026-11-23 13:00:00 UTC, key c42`."""
    timestamp = "no timestamp" if record.timestamp < 0 else format_timestamp_ms(record.timestamp, zone)
    if record.key is None or has_schema_prefix(record.key):
        return timestamp
    text = Decoder(masks=masks).read(record.key, record.topic, RecordPart.KEY, headers=record.headers).text
    return f"{timestamp}, key {text if len(text) <= _MAX_KEY_LENGTH else text[: _MAX_KEY_LENGTH - 1] + '…'}"


async def record_to_skip(
    admin: BrokerAdmin, group: str, topic: TopicDescription, index: int, offset: int | None, end: int
) -> Record:
    """Return the record that the group would consume next. Raises RequestError if there is none."""
    not_done = f"{group} was not changed"
    where = format_group_partition((topic.name, index))
    if offset is None:
        text = (
            f"{not_done}: it has no committed offset for {where}. Reset to an offset, a time or either end."
        )
    elif offset >= end:
        text = f"{not_done}: it is already at the end of {where}."
    else:
        stream = _committed_records(admin, topic, index, range(offset, end))
        if records := await stream.first(1, max_reads=_MAX_READS):
            return records[0]
        text = f"{not_done}: {_explain_missing_record(stream, where, offset)}"
    raise kafka_error(ErrorCode.INVALID_REQUEST, text)


def _explain_missing_record(stream: RecordStream, where: str, offset: int) -> str:
    """Explain why a stream that started at `offset` returned no record, and what to do."""
    reached = stream.position
    if stream.is_held_back:
        return f"an open transaction blocks {where} at offset {reached:,}. Try again after it has ended."
    advice = f"To move past them, use --to-offset {reached}."
    if not stream.is_done:
        return (
            f"the search for the next record in {where} stopped at offset {reached:,} after many aborted records. "
            f"{advice}"
        )
    return (
        f"{where} has no committed record at or after offset {offset:,}. The remaining offsets are aborted records, "
        f"transaction markers or compacted records. {advice}"
    )
