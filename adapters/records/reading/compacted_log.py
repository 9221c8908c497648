"""Reads the latest record of each key from one of MirrorMaker's internal topics, with a limit on the work."""

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.reader import PartitionReader
from ktui.adapters.common.concurrency import gather_all
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.records.reading.record_stream import RecordStream
from ktui.adapters.records.record import Record
from ktui.frozen import frozen

_BYTES_PER_RECORD: Final = 100
_MAX_FETCH_BYTES: Final = 1 << 20


@frozen
class LogEntry[T]:
    """The last record of one key that was read."""

    value: T
    timestamp_ms: int
    is_latest: bool
    """False if the part of the log that was skipped may have a newer record."""


@frozen
class CompactedLog[T]:
    """The entries of an internal topic. Unless `is_complete`, the topic may have more keys."""

    entries: tuple[LogEntry[T], ...]
    is_complete: bool


class _Span(NamedTuple):
    """The last record of each key in a range of offsets, and whether the whole range was read."""

    records: dict[bytes, Record]
    is_complete: bool


async def read_compacted[T](
    client: KafkaClient, name: str, decode: Callable[[bytes, bytes], T | None], max_records: int
) -> CompactedLog[T]:
    """Read about `max_records` records from each end of the topic. Raises AdapterError.

    The start of a compacted log has each older key once, and its end has the keys that are active now.
    """
    reader = await PartitionReader.open(client, name, read_committed=True)
    ranges: dict[int, range] = {}
    for index, readable in (await reader.ranges()).items():
        if isinstance(readable, AdapterError):
            raise readable
        if readable.offsets:
            ranges[index] = readable.offsets
    share = max(1, max_records // max(1, len(ranges)))
    spans = await gather_all(
        _read_span(reader, index, part, share)
        for index, offsets in ranges.items()
        for part in (offsets[:-share], offsets[-share:])
    )
    entries = (
        entry
        for head, tail in zip(spans[::2], spans[1::2], strict=True)
        for entry in _merge(head, tail, decode)
    )
    return CompactedLog(tuple(entries), all(span.is_complete for span in spans))


async def _read_span(reader: PartitionReader, index: int, offsets: range, max_records: int) -> _Span:
    fetch_bytes = min(_BYTES_PER_RECORD * max_records, _MAX_FETCH_BYTES)
    stream = RecordStream(reader, index, offsets, fetch_bytes=fetch_bytes)
    latest: dict[bytes, Record] = {}
    count = 0
    while not stream.is_done and count < max_records:
        records = await stream.read(max_records - count)
        count += len(records)
        latest.update((record.key, record) for record in records if record.key is not None)
    return _Span(latest, stream.is_done and not stream.damage)


def _merge[T](head: _Span, tail: _Span, decode: Callable[[bytes, bytes], T | None]) -> Iterator[LogEntry[T]]:
    """Decode the last record of each key of one partition, skipping tombstones."""
    for key, record in (head.records | tail.records).items():
        if record.value is not None and (value := decode(key, record.value)) is not None:
            yield LogEntry(
                value, record.timestamp, tail.is_complete and (head.is_complete or key in tail.records)
            )
