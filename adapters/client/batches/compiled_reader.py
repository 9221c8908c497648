"""The records of a batch, by aiokafka's compiled reader."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from itertools import chain, islice
from typing import Any, Final, Protocol

from ktui.adapters.client.batches.oldest_lz4 import LZ4, inflated
from ktui.adapters.client.batches.plain_records import plain_records
from ktui.adapters.client.batches.walk import HEADER_BYTES, RecordBatch, walk
from ktui.adapters.client.connections.lean_aiokafka import DefaultRecordBatch, KafkaError, LegacyRecordBatch
from ktui.adapters.client.protocol.compression import TooLarge, decompress
from ktui.adapters.common.errors import NotSupported, ProtocolError
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, has_schema_prefix

CHUNK: Final = 2_000
"""Records that are made in one call: less than a millisecond of work."""
_ATTRIBUTES_AT: Final = 21
_LEGACY_KEY_AT: Final = 18
"""Offset, size, checksum, magic and attributes come before it, and the timestamp of magic 1."""
_CODEC_MASK: Final = 0x07
_LENGTH: Final = rb"[\x80-\xff]*[\x00-\x7f]"
_TO_KEY: Final = rb"\x00[\x80-\xff]{0,9}[\x00-\x7f][\x80-\xff]{0,4}[\x00-\x7f]"
"""Attributes, time and offset of a record."""
_LATER_SCHEMA_KEY: Final = re.compile(
    _TO_KEY + rb"(?:[\x0a-\x7f]|[\x80-\xff]{1,4}[\x00-\x7f])\x00(?!\x00\x00\x00\x00)", re.DOTALL
)
"""A record after its length, up to the beginning of a key as `has_schema_prefix` knows it; other bytes may look so."""
_SCHEMA_KEY: Final = re.compile(_LENGTH + _LATER_SCHEMA_KEY.pattern, re.DOTALL)
"""The same for the first record of a batch."""
_WITHOUT_KEY: Final = re.compile(_LENGTH + _TO_KEY + rb"[\x00\x01]")
"""The first record of a batch, where its key is absent or empty."""
_ID_START: Final = re.compile(rb"\0\0")
"""With what a key by a schema begins while a registry has less than 16 million schemas."""
_BEFORE_ID: Final = 23
"""Bytes of a record between its length and its key, at most."""
_STRETCH: Final = 200
"""Bytes that are looked at closely where an id may begin: another one is likely to be near."""
SCHEMA_HEADER, VALUE_HEADER = (name.encode() for name in ID_HEADERS.values())
_FIRST_BYTES: Final = 1 << 16
"""In which the headers of the first record are likely to be."""
_READER_ERRORS: Final = (
    KafkaError, ValueError, LookupError, ArithmeticError, TypeError, OSError, AssertionError, SystemError,
    MemoryError,
)  # fmt: skip
"""What the compiled readers raise for bytes that are not records."""


class Raw(Protocol):
    """What the reader yields: bytes as they are, a timestamp in ms (None or -1: none)."""

    @property
    def offset(self) -> int: ...

    @property
    def timestamp(self) -> int | None: ...

    @property
    def key(self) -> bytes | None: ...

    @property
    def value(self) -> bytes | None: ...

    @property
    def headers(self) -> Sequence[tuple[str, bytes | None]]: ...


def body_of(data: bytes, batch: RecordBatch) -> bytes:
    """The records of a compressed batch of magic 2 as bytes. ProtocolError, NotSupported."""
    return _unpacked(batch, memoryview(data)[batch.start + HEADER_BYTES : batch.end])


def _unpacked(batch: RecordBatch, packed: memoryview) -> bytes:
    try:
        return decompress(batch.codec, packed)
    except ProtocolError as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} was skipped: {error}") from error


def _assert_fits(packed: memoryview, batch: RecordBatch) -> None:
    """The reader of the old formats unpacks by itself, without a bound: what is too large must not get there."""
    try:
        decompress(batch.codec, packed)
    except TooLarge as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} was skipped: {error}") from error
    except (ProtocolError, NotSupported):
        return  # The reader says what is wrong with it.


def _packed_of(data: bytes, batch: RecordBatch) -> memoryview:
    """The value of a message of the old formats, which holds the others, compressed."""
    value_at = batch.start + _LEGACY_KEY_AT + (8 if batch.magic else 0)
    for _ in range(2):
        length = max(0, int.from_bytes(data[value_at : value_at + 4], "big", signed=True))
        start, value_at = value_at + 4, value_at + 4 + length
    return memoryview(data)[start : min(value_at, batch.end)]


def _oldest_lz4(packed: memoryview) -> Iterator[Raw]:
    body = inflated(packed)
    for inner in walk(body, 0, len(body)):
        yield from LegacyRecordBatch(memoryview(body)[inner.start : inner.end], inner.magic)


def is_intact(data: bytes, batch: RecordBatch) -> bool:
    """Whether the checksum is right."""
    view = memoryview(data)[batch.start : batch.end]
    try:
        reader = LegacyRecordBatch(view, batch.magic) if batch.magic < 2 else DefaultRecordBatch(view)
        return bool(reader.validate_crc())
    except _READER_ERRORS:
        return False


def chunks_of(data: bytes, batch: RecordBatch, body: bytes | None = None) -> Iterator[list[Raw]]:
    """All records in their order, some thousands at once; `body` is what `body_of` gave, where that was asked for.

    ProtocolError or NotSupported, also while it yields. A header's name that is not UTF-8 comes with lone surrogates.
    """
    view: Any = memoryview(data)[batch.start : batch.end]
    packed = _packed_of(data, batch) if batch.magic < 2 and batch.codec else None
    is_oldest_lz4 = packed is not None and batch.magic == 0 and batch.codec == LZ4
    if packed is not None and not is_oldest_lz4:
        _assert_fits(packed, batch)
    if batch.magic > 1 and batch.codec:
        view = _uncompressed_header(view) + (body_of(data, batch) if body is None else body)
    done = 0
    try:
        reader = LegacyRecordBatch(view, batch.magic) if batch.magic < 2 else DefaultRecordBatch(view)
        # The compiled reader begins again when it is asked once more after its end; `chain` does not ask.
        records = _oldest_lz4(packed) if packed is not None and is_oldest_lz4 else chain(reader)
        while chunk := list(islice(records, CHUNK)):
            yield chunk
            done += len(chunk)
    except UnicodeDecodeError:
        # The compiled reader cannot read a header's name that is not UTF-8; from here on the plain one goes on.
        yield from _in_chunks(islice(plain_records(bytes(view), batch), done, None))
    except _READER_ERRORS as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} cannot be read: {error}") from error


def first_keys(data: bytes, batch: RecordBatch, body: bytes | None, count: int) -> list[bytes | None]:
    """The keys of the first records of a batch of magic 2. ProtocolError, NotSupported."""
    view: Any = memoryview(data)[batch.start : batch.end]
    if batch.codec:
        view = _uncompressed_header(view) + (body_of(data, batch) if body is None else body)
    try:
        return [raw.key for raw in islice(DefaultRecordBatch(view), count)]
    except UnicodeDecodeError:
        return [raw.key for raw in islice(plain_records(bytes(view), batch), count)]
    except _READER_ERRORS as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} cannot be read: {error}") from error


def has_keys_by_schema(data: bytes, batch: RecordBatch, body: bytes | None) -> bool:
    """Whether the first key of a batch of magic 2 was written with a schema, by its beginning or by a header.

    One producer writes a batch, so its other keys are as this one; where there is none, all are looked at.
    `body` is needed where the batch is compressed.
    """
    content, start, end = (
        (data, batch.start + HEADER_BYTES, batch.end) if body is None else (body, 0, len(body))
    )
    if _SCHEMA_KEY.match(content, start) is not None:
        return True
    if without := _WITHOUT_KEY.match(content, start):
        return (
            _is_later_by_schema(content, without.end(), end) or content.rfind(SCHEMA_HEADER, start, end) >= 0
        )
    if end - start < len(SCHEMA_HEADER):
        return False
    after = start + _most_of_first(content[start], content[start + 1])
    return content.find(SCHEMA_HEADER, start, after if after < end else end) >= 0


def _is_later_by_schema(content: bytes, start: int, end: int) -> bool:
    """Whether a later key may begin with an id: most batches without keys have few places for one."""
    search_from = start
    while found := _ID_START.search(content, search_from, end):
        at, search_from = found.start(), found.start() + _STRETCH
        if _LATER_SCHEMA_KEY.search(content, max(start, at - _BEFORE_ID), min(search_from, end)):
            return True
    return False


def _most_of_first(first: int, second: int) -> int:
    """Bytes in which the first record ends, by the first two of its length: the others say that it is long."""
    if first < 0x80:
        return (first >> 1) + 1
    return ((first & 0x7F | second << 7) >> 1) + 2 if second < 0x80 else _FIRST_BYTES


def has_values_by_schema(data: bytes, batch: RecordBatch, body: bytes | None) -> bool:
    """The same for its values; also where the first record has none, which says nothing of the others."""
    content, at, end = (data, batch.start + HEADER_BYTES, batch.end) if body is None else (body, 0, len(body))
    try:
        _, at = _varint(content, at)
        at += 1
        for _ in range(2):
            _, at = _varint(content, at)
        key, at = _varint(content, at)
        value, at = _varint(content, at + max(key, 0))
    except IndexError:
        return True
    if value <= 0 or has_schema_prefix(content[at : at + min(value, PREFIX)]):
        return True
    at += value
    return content.find(VALUE_HEADER, at, min(end, at + _FIRST_BYTES)) >= 0


def _varint(content: bytes, at: int) -> tuple[int, int]:
    """A number as records have them, and where it ends."""
    value = shift = 0
    while (byte := content[at]) & 0x80:
        value |= (byte & 0x7F) << shift
        at, shift = at + 1, shift + 7
    value |= byte << shift
    return value >> 1 ^ -(value & 1), at + 1


def _uncompressed_header(view: memoryview) -> bytes:
    """The header with no codec in it: the reader then takes the records as they are."""
    header = bytearray(view[:HEADER_BYTES])
    header[_ATTRIBUTES_AT + 1] &= ~_CODEC_MASK & 0xFF
    return bytes(header)


def _in_chunks(records: Iterator[Raw]) -> Iterator[list[Raw]]:
    while chunk := list(islice(records, CHUNK)):
        yield chunk
