"""Finds the record that made a sink connector fail, from its stack trace or its committed offsets."""

import asyncio
import json
import re
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.connectors.model import Connector
from ktui.adapters.groups.model import PartitionOffset
from ktui.adapters.groups.oneshot import GroupReader
from ktui.adapters.records.reading.record_stream import RecordStream

_TOPIC: Final = r"'?(?P<topic>[\w.-]+)'?"
_LOCATION_PATTERNS: Final = tuple(
    re.compile(expression)
    for expression in (
        r"partition (?P<topic>[\w.-]+)-(?P<partition>\d+) at offset (?P<offset>\d+)",
        rf"kafkaOffset=(?P<offset>\d+)[^{{]*\{{topic={_TOPIC}, kafkaPartition=(?P<partition>\d+)",
        rf"topic[=:] ?{_TOPIC},? partition[=:] ?(?P<partition>\d+),? offset[=:] ?(?P<offset>\d+)",
    )
)
"""The ways in which Kafka's consumer, Connect's records and many connectors print a record's location."""
_RESPONSE_TIMEOUT_S: Final = 5.0
_FETCH_BYTES: Final = 1 << 18
_MAX_SCANNED_RECORDS: Final = 2_000
"""The maximum number of records scanned per partition. By default, a sink polls 500 at a time."""
_MAX_PARTITIONS: Final = 50
type IsUnreadable = Callable[[bytes], bool]


class FailedRecordLocation(NamedTuple):
    """The location of the record that made a sink fail.

    If `is_exact` is false, this is the sink's position, and the culprit is this record or one shortly after it.
    """

    place: PartitionOffset
    is_exact: bool


class _UnconsumedRange(NamedTuple):
    """The offsets in one partition that a sink has not consumed yet."""

    reader: PartitionReader
    partition: int
    first: int
    end: int


def locating_phrases(message: str) -> list[str]:
    """Return the parts of an exception's message by which the failed record is found. They hold none of its data."""
    locations = (found[0] for expression in _LOCATION_PATTERNS if (found := expression.search(message)))
    return [*locations, *(marker for marker in _CONVERTERS if marker in message)]


def location_from_trace(trace: str | None) -> PartitionOffset | None:
    """Return the topic, partition and offset named in a stack trace, or None if it names none."""
    for expression in _LOCATION_PATTERNS:
        if found := expression.search(trace or ""):
            return PartitionOffset(found["topic"], int(found["partition"]), int(found["offset"]))
    return None


async def find_failed_record(
    pool: BrokerPool, snapshot: ClusterSnapshot, connector: Connector, trace: str
) -> FailedRecordLocation | None:
    """Locate the record that made a sink fail, or return None if neither the trace nor the offsets identify it.

    Raises AdapterError if a request fails.
    """
    if (location := location_from_trace(trace)) is not None:
        return FailedRecordLocation(location, is_exact=True)
    unread = [unconsumed async for unconsumed in _unconsumed_ranges(pool, snapshot, connector)]
    is_unreadable = next((test for marker, test in _CONVERTERS.items() if marker in trace), None)
    if is_unreadable is not None:
        found = await asyncio.gather(
            *(_find_unreadable_record(unconsumed, is_unreadable) for unconsumed in unread[:_MAX_PARTITIONS])
        )
        place = next((place for place in found if place is not None), None)
        if place is not None:
            return FailedRecordLocation(place, is_exact=True)
    if len(unread) != 1:
        return None
    (unconsumed,) = unread
    return FailedRecordLocation(
        PartitionOffset(unconsumed.reader.topic.name, unconsumed.partition, unconsumed.first), is_exact=False
    )


async def _committed_offsets(
    pool: BrokerPool, snapshot: ClusterSnapshot, group: str
) -> Mapping[TopicPartition, int]:
    """Fetch a consumer group's committed offsets by topic and partition."""
    reader = GroupReader(pool, snapshot, timeout_s=_RESPONSE_TIMEOUT_S)
    listed = (await reader.search([group])).groups.get(group)
    details = {} if listed is None else await reader.details([listed])
    parts = (part for detail in details.values() for part in detail.partitions or ())
    return {(part.topic, part.index): part.committed for part in parts if part.committed is not None}


async def _unconsumed_ranges(
    pool: BrokerPool, snapshot: ClusterSnapshot, connector: Connector
) -> AsyncIterator[_UnconsumedRange]:
    """Yield each partition's range that the sink has yet to consume, from the earliest offset if it has no commit."""
    if connector.group is None:
        return
    committed = await _committed_offsets(pool, snapshot, connector.group)
    names = {topic for topic, _ in committed}
    names |= {name for name in connector.topics if snapshot.topics.get(name) is not None}
    client = KafkaClient(pool, timeout_s=_RESPONSE_TIMEOUT_S)
    for name in sorted(names):
        topic = await client.describe_topic(name)
        if topic is None:
            continue
        reader = PartitionReader(client, topic, read_committed=False)
        for index, readable in (await reader.ranges()).items():
            if isinstance(readable, AdapterError):
                continue
            start = readable.offsets.start
            end = readable.offsets.stop
            first = max(start, committed.get((name, index), start))
            if first < end:
                yield _UnconsumedRange(reader, index, first, end)


async def _find_unreadable_record(
    unread: _UnconsumedRange, is_unreadable: IsUnreadable
) -> PartitionOffset | None:
    """Return the location of the first record with an unreadable value or, if there is none, an unreadable key.

    A trace does not say whether the key or the value failed.
    """
    by_key: PartitionOffset | None = None
    stream = RecordStream(
        unread.reader, unread.partition, range(unread.first, unread.end), fetch_bytes=_FETCH_BYTES
    )
    scanned = 0
    while not stream.is_done and scanned < _MAX_SCANNED_RECORDS:
        records = await stream.read()
        for record in records:
            location = PartitionOffset(record.topic, record.partition, record.offset)
            if record.value and is_unreadable(record.value):
                stream.require_intact(record.offset)
                return location
            if by_key is None and record.key and is_unreadable(record.key):
                by_key = location
        scanned += max(1, len(records))
    stream.require_intact()
    return by_key


def _is_invalid_json(data: bytes) -> bool:
    try:
        json.loads(data)
    except ValueError, RecursionError:
        return True
    return False


def _lacks_schema_envelope(data: bytes) -> bool:
    """Return whether the data is not a JSON object with exactly the fields `schema` and `payload`."""
    try:
        document = json.loads(data)
    except ValueError, RecursionError:
        return True
    return not isinstance(document, dict) or document.keys() != {"schema", "payload"}


_CONVERTERS: Final[Mapping[str, IsUnreadable]] = {
    'requires "schema" and "payload"': _lacks_schema_envelope,
    "connect.json.JsonConverter": _is_invalid_json,
    "Unknown magic byte": lambda data: data[:1] != b"\0",
}
"""A test for the data that each converter cannot read, keyed by the text that identifies it in a trace."""
