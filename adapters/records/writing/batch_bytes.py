"""Records as one batch of message format 2, without compression.

Sources: DefaultRecordBatch.java, DefaultRecord.java. aiokafka's builder takes only names of headers that are UTF-8.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from typing import Final, NamedTuple

from ktui.adapters.client.connections.lean_aiokafka import calc_crc32c
from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from ktui.adapters.records.writing.new_records import NewRecord

_MAGIC: Final = 2
_TRANSACTIONAL: Final = 0x10
_NO_EPOCH: Final = -1


class ProducerId(NamedTuple):
    """By which brokers tell what is sent twice, and whose transaction it is."""

    id: int
    epoch: int


def batch_bytes(
    records: Sequence[NewRecord], producer: ProducerId, sequence: int, now_ms: int, *, is_transactional: bool
) -> bytes:
    """`sequence`: how many records this producer has written to the partition before."""
    times = [now_ms if record.timestamp_ms is None else record.timestamp_ms for record in records]
    attributes = _TRANSACTIONAL if is_transactional else 0
    checked = struct.pack(
        ">hiqqqhii", attributes, len(records) - 1, times[0], max(times), *producer, sequence, len(records)
    ) + b"".join(_record(record, times[place] - times[0], place) for place, record in enumerate(records))
    counted = struct.pack(">ibI", _NO_EPOCH, _MAGIC, calc_crc32c(checked)) + checked
    return struct.pack(">qi", 0, len(counted)) + counted


def _record(record: NewRecord, later_ms: int, place: int) -> bytes:
    parts = [b"\0", _varint(later_ms), _varint(place), _sized(record.key), _sized(record.value)]
    parts.append(_varint(len(record.headers)))
    for name, value in record.headers:
        parts += (_sized(name.encode("utf-8", "surrogateescape")), _sized(value))
    return _sized(b"".join(parts))


def _sized(data: bytes | None) -> bytes:
    return _varint(-1) if data is None else _varint(len(data)) + data


def _varint(number: int) -> bytes:
    return uvarint_bytes(number << 1 ^ number >> 63)
