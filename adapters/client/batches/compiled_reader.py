"""Decodes the records of a batch with aiokafka's compiled reader, and detects schema IDs without decoding."""

import re
from collections.abc import Iterator, Sequence
from functools import cache
from itertools import chain, islice
from typing import Any, Final, Protocol

from crc32c import crc32c

from ktui.adapters.client.batches.legacy_lz4 import decompress_legacy_lz4
from ktui.adapters.client.batches.python_reader import read_plain_records
from ktui.adapters.client.batches.record_batch import HEADER_BYTES, RecordBatch, parse_batches
from ktui.adapters.client.connections.aiokafka_imports import (
    DefaultRecordBatch,
    KafkaError,
    LegacyRecordBatch,
)
from ktui.adapters.client.protocol.compression import LZ4, BatchTooLargeError, decompress
from ktui.adapters.common.errors import NotSupportedError, ProtocolError
from ktui.adapters.common.schema_ids import ID_HEADERS, PREFIX, has_schema_prefix

RECORDS_PER_CHUNK: Final = 2_000
"""The number of records decoded in one call, which is less than a millisecond of work."""
_MAX_SMALL_BATCHES_BYTES: Final = 2 << 20
_CRC_AT: Final = 17
_ATTRIBUTES_AT: Final = 21
_LEGACY_KEY_AT: Final = 18
"""The position of the key in a legacy message, after offset, size, checksum, magic and attributes.

Magic 1 adds a timestamp before the key.
"""
_CODEC_MASK: Final = 0x07
_LENGTH: Final = rb"[\x80-\xff]*[\x00-\x7f]"
_BEFORE_KEY: Final = rb"\x00[\x80-\xff]{0,9}[\x00-\x7f][\x80-\xff]{0,4}[\x00-\x7f]"
"""The pattern for a record's attributes, timestamp delta and offset delta."""
_LATER_SCHEMA_KEY: Final = re.compile(
    _BEFORE_KEY + rb"(?:[\x0a-\x7f]|[\x80-\xff]{1,4}[\x00-\x7f])\x00(?!\x00\x00\x00\x00)", re.DOTALL
)
"""The pattern for a record, after its length, whose key starts as `has_schema_prefix` expects.

Other bytes can match by chance.
"""
_SCHEMA_KEY: Final = re.compile(_LENGTH + _LATER_SCHEMA_KEY.pattern, re.DOTALL)
"""Like `_LATER_SCHEMA_KEY`, but for the first record of a batch."""
_WITHOUT_KEY: Final = re.compile(_LENGTH + _BEFORE_KEY + rb"[\x00\x01]")
"""The pattern for a batch's first record if its key is null or empty."""
_UP_TO_KEY: Final = re.compile(_LENGTH + _BEFORE_KEY)
_ORDINARY_KEY: Final = re.compile(_UP_TO_KEY.pattern + rb"[\x02-\x7f][^\x00]")
"""The pattern for a short key that does not start with a zero byte. It spares most batches two failing matches."""
_ID_START: Final = re.compile(rb"\0\0")
"""The first bytes of a schema-encoded key, as long as the registry has fewer than 16 million schemas."""
_MAX_BYTES_BEFORE_ID: Final = 23
"""The maximum number of bytes between a record's length and its key."""
_SEARCH_WINDOW_BYTES: Final = 200
"""The number of bytes searched closely after a possible schema ID, because another is likely to be near."""
SCHEMA_HEADER, VALUE_HEADER = (name.encode() for name in ID_HEADERS.values())
_HEADER_SEARCH_BYTES: Final = 1 << 16
"""The number of bytes that are likely to contain the first record's headers."""
_READER_ERRORS: Final = (
    KafkaError, ValueError, LookupError, ArithmeticError, TypeError, OSError, AssertionError, SystemError,
    MemoryError,
)  # fmt: skip
"""The exceptions that the compiled readers raise for malformed records."""


class RawRecord(Protocol):
    """A record with an undecoded key, value and headers. Its timestamp is in ms, and None or -1 if absent."""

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


def decompress_records(data: bytes, batch: RecordBatch) -> bytes:
    """Return the decompressed record bytes of a magic 2 batch. Raises ProtocolError or NotSupportedError."""
    return _decompress_batch(batch, memoryview(data)[batch.start + HEADER_BYTES : batch.end])


def _decompress_batch(batch: RecordBatch, compressed: memoryview) -> bytes:
    """Decompress a batch's payload, adding the batch's offset to any ProtocolError."""
    try:
        return decompress(batch.codec, compressed)
    except ProtocolError as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} was skipped: {error}") from error


def _check_decompressed_size(compressed: memoryview, batch: RecordBatch) -> None:
    """Raise ProtocolError if a legacy message decompresses to more than the limit.

    The reader for legacy formats decompresses without a bound, so oversized data must not reach it.
    """
    try:
        decompress(batch.codec, compressed)
    except BatchTooLargeError as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} was skipped: {error}") from error
    except ProtocolError, NotSupportedError:
        return  # The reader reports the error.


def _legacy_payload(data: bytes, batch: RecordBatch) -> memoryview:
    """Return the value of a legacy wrapper message, which holds the compressed inner messages."""
    value_at = batch.start + _LEGACY_KEY_AT + (8 if batch.magic else 0)
    for _ in range(2):
        length = max(0, int.from_bytes(data[value_at : value_at + 4], "big", signed=True))
        start = value_at + 4
        value_at = value_at + 4 + length
    return memoryview(data)[start : min(value_at, batch.end)]


def _read_legacy_lz4(compressed: memoryview) -> Iterator[RawRecord]:
    """Yield the records in the LZ4 payload of a magic 0 message."""
    body = decompress_legacy_lz4(compressed)
    for inner in parse_batches(body, 0, len(body)):
        yield from LegacyRecordBatch(memoryview(body)[inner.start : inner.end], inner.magic)


def is_intact(data: bytes, batch: RecordBatch) -> bool:
    """Return whether the batch's checksum is valid."""
    view = memoryview(data)[batch.start : batch.end]
    if batch.magic > 1:  # aiokafka's CRC-32C takes ten times as long.
        stored = int.from_bytes(view[_CRC_AT:_ATTRIBUTES_AT])
        return len(view) >= HEADER_BYTES and crc32c(view[_ATTRIBUTES_AT:]) == stored
    try:
        return bool(LegacyRecordBatch(view, batch.magic).validate_crc())
    except _READER_ERRORS:
        return False


def iter_record_chunks(
    data: bytes, batch: RecordBatch, body: bytes | None = None, following: Sequence[RecordBatch] = ()
) -> Iterator[list[RawRecord]]:
    """Yield the records of a batch in order, a few thousand at a time.

    `body` is the result of `decompress_records`, if the caller already has it. Header names that are not UTF-8 contain
    lone surrogates. Raises ProtocolError or NotSupportedError, also during iteration.

    The records of the `following` batches, which are small and of magic 2, continue the same chunks. After an error,
    the caller must read such batches one by one.
    """
    view: Any = memoryview(data)[batch.start : batch.end]
    compressed = _legacy_payload(data, batch) if batch.magic < 2 and batch.codec else None
    is_legacy_lz4 = compressed is not None and batch.magic == 0 and batch.codec == LZ4
    if compressed is not None and not is_legacy_lz4:
        _check_decompressed_size(compressed, batch)
    if batch.magic > 1 and batch.codec:
        view = _uncompressed_header(view) + (decompress_records(data, batch) if body is None else body)
    done = 0
    try:
        reader = LegacyRecordBatch(view, batch.magic) if batch.magic < 2 else DefaultRecordBatch(view)
        # The compiled reader starts over if it is advanced after its end; `chain` prevents that.
        records: Iterator[RawRecord] = chain(
            _read_legacy_lz4(compressed) if compressed is not None and is_legacy_lz4 else reader,
            *_open_small_batches(data, following),
        )
        while chunk := list(islice(records, RECORDS_PER_CHUNK)):
            yield chunk
            done += len(chunk)
    except UnicodeDecodeError as error:
        if following:
            raise ProtocolError("a header name is not UTF-8") from error
        # The compiled reader fails on header names that are not UTF-8, so the Python reader takes over.
        yield from _chunked(islice(read_plain_records(bytes(view), batch), done, None))
    except _READER_ERRORS as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} cannot be read: {error}") from error


def _open_small_batches(data: bytes, batches: Sequence[RecordBatch]) -> list[Iterator[RawRecord]]:
    """Return a reader for each magic 2 batch. Raises ProtocolError if they are not small once decompressed."""
    whole: Any = memoryview(data)
    readers = []
    room = _MAX_SMALL_BATCHES_BYTES
    for batch in batches:
        view = whole[batch.start : batch.end]
        if batch.attributes & _CODEC_MASK:
            view = _uncompressed_header(view) + _decompress_batch(batch, view[HEADER_BYTES:])
            if (room := room - len(view)) < 0:
                raise ProtocolError("the batches are too large to read together")
        readers.append(DefaultRecordBatch(view))
    return readers


def first_keys(data: bytes, batch: RecordBatch, body: bytes | None, count: int) -> list[bytes | None]:
    """Return the keys of the first `count` records of a magic 2 batch. Raises ProtocolError or NotSupportedError."""
    view: Any = memoryview(data)[batch.start : batch.end]
    if batch.codec:
        view = _uncompressed_header(view) + (decompress_records(data, batch) if body is None else body)
    try:
        return [raw.key for raw in islice(DefaultRecordBatch(view), count)]
    except UnicodeDecodeError:
        return [raw.key for raw in islice(read_plain_records(bytes(view), batch), count)]
    except _READER_ERRORS as error:
        raise ProtocolError(f"the batch at offset {batch.base_offset} cannot be read: {error}") from error


def has_schema_keys(data: bytes, batch: RecordBatch, body: bytes | None) -> bool:
    """Return whether the first key of a magic 2 batch is schema-encoded, judging by its prefix or a header.

    One producer writes the whole batch, so the other keys are encoded the same way. If the first record has no
    key, all records are searched. `body` is required if the batch is compressed.
    """
    return has_schema_keys_in(*_record_bytes(data, batch, body))


def _record_bytes(data: bytes, batch: RecordBatch, body: bytes | None) -> tuple[bytes, int, int]:
    return (data, batch.start + HEADER_BYTES, batch.end) if body is None else (body, 0, len(body))


def has_schema_keys_in(content: bytes, start: int, end: int) -> bool:
    """Return `has_schema_keys` for the uncompressed records in a byte range."""
    is_unusual = _ORDINARY_KEY.match(content, start) is None
    if is_unusual and _SCHEMA_KEY.match(content, start) is not None:
        return True
    if is_unusual and (keyless := _WITHOUT_KEY.match(content, start)):
        return (
            _has_later_schema_key(content, keyless.end(), end)
            or content.rfind(SCHEMA_HEADER, start, end) >= 0
        )
    return has_key_schema_header(content, start, end)


def has_key_schema_header(content: bytes, start: int, end: int) -> bool:
    """Return whether the first record in this byte range may have its key's schema ID in a header."""
    if end - start < len(SCHEMA_HEADER):
        return False
    after = start + _max_first_record_size(content[start], content[start + 1])
    return content.find(SCHEMA_HEADER, start, after if after < end else end) >= 0


def _has_later_schema_key(content: bytes, start: int, end: int) -> bool:
    """Return whether a key in this byte range may start with a schema ID.

    Most batches without keys have few candidate positions.
    """
    search_from = start
    while found := _ID_START.search(content, search_from, end):
        at = found.start()
        search_from = found.start() + _SEARCH_WINDOW_BYTES
        if _LATER_SCHEMA_KEY.search(content, max(start, at - _MAX_BYTES_BEFORE_ID), min(search_from, end)):
            return True
    return False


def _max_first_record_size(first: int, second: int) -> int:
    """Return the number of bytes to search for the first record's end, given two bytes of its length varint.

    A longer varint only shows that the record is large, so a fixed limit applies.
    """
    if first < 0x80:
        return (first >> 1) + 1
    return ((first & 0x7F | second << 7) >> 1) + 2 if second < 0x80 else _HEADER_SEARCH_BYTES


def has_schema_values_in(content: bytes, start: int, end: int) -> bool:
    """Return whether the first value in this byte range is schema-encoded, judging by its prefix or a header.

    Also return True if the first record has no value, because that says nothing about the others.
    """
    try:
        _, at = _read_varint(content, start)
        at += 1
        for _ in range(2):
            _, at = _read_varint(content, at)
        key, at = _read_varint(content, at)
        value, at = _read_varint(content, at + max(key, 0))
    except IndexError:
        return True
    if value <= 0 or has_schema_prefix(content[at : at + min(value, PREFIX)]):
        return True
    at += value
    return content.find(VALUE_HEADER, at, min(end, at + _HEADER_SEARCH_BYTES)) >= 0


@cache
def plain_key_pattern(*, excludes_numbers: bool) -> re.Pattern[bytes]:
    """Return a pattern for a magic 2 record whose key is under 64 bytes of printable ASCII, and has no fields.

    The bytes of a binary number can be printable by chance. With `excludes_numbers`, keys of that size must be digits.
    """
    keys = (
        rb'\x%02x(?![{\["]|Struct\{)[%s]{%d}'
        % (2 * size, b"0-9" if excludes_numbers and size in (4, 8) else b" -~", size)
        for size in range(1, 64)
    )
    return re.compile(_UP_TO_KEY.pattern + rb"(?:%s)(?<![)}\]>])" % b"|".join(keys))


def first_key_and_value(content: bytes, start: int, *, with_value: bool) -> tuple[bytes | None, bytes | None]:
    """Return the key and value of the magic 2 record at `start`. Each is None if it is null, empty or unreadable."""
    found = _UP_TO_KEY.match(content, start)
    if found is None:
        return None, None
    try:
        size, at = _read_varint(content, found.end())
        key = bytes(content[at : at + size]) if size > 0 else None
        if not with_value:
            return key, None
        size, at = _read_varint(content, at + max(size, 0))
    except IndexError:
        return None, None
    return key, bytes(content[at : at + size]) if size > 0 else None


def _read_varint(content: bytes, at: int) -> tuple[int, int]:
    """Read a zigzag varint, and return it with the position after it."""
    value = shift = 0
    while (byte := content[at]) & 0x80:
        value |= (byte & 0x7F) << shift
        at += 1
        shift += 7
    value |= byte << shift
    return value >> 1 ^ -(value & 1), at + 1


def _uncompressed_header(view: memoryview) -> bytes:
    """Return the batch header with the codec bits cleared, so that the reader does not decompress."""
    header = bytearray(view[:HEADER_BYTES])
    header[_ATTRIBUTES_AT + 1] &= ~_CODEC_MASK & 0xFF
    return bytes(header)


def _chunked(records: Iterator[RawRecord]) -> Iterator[list[RawRecord]]:
    """Yield the records in lists of at most `RECORDS_PER_CHUNK`."""
    while chunk := list(islice(records, RECORDS_PER_CHUNK)):
        yield chunk
