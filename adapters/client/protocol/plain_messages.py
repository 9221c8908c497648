"""Requests and answers by a table of their fields: for what is asked at every start.

kio knows every request, but making its classes takes a seventh of the time to the first table.
"""

from __future__ import annotations

import struct
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any, Final, NamedTuple

from ktui.adapters.client.protocol.primitive_types import WireReader, uvarint, uvarint_bytes

Fields = Mapping[str, object]


class WireKind(NamedTuple):
    """How a value is read and written at a version."""

    read: Callable[[WireReader, int], Any]
    write: Callable[[Any, int, bool], bytes]
    """Of the value, the version, and whether that is a flexible one (KIP-482)."""


class WireField(NamedTuple):
    """In the order of the wire."""

    name: str
    kind: WireKind
    since: int = 0
    tag: int | None = None
    """Of a tagged field."""
    default: object = None
    """Of what is not given, and of a tagged field that is not told."""


class WireMessage(NamedTuple):
    """All versions of one request and its response."""

    versions: range
    flexible_from: int
    request: Sequence[WireField]
    answer: Sequence[WireField] = ()
    """Empty where the response is large, and read by a decoder of its own."""

    def encode(self, version: int, values: Fields) -> bytes:
        """A version takes those of the values that it has."""
        return _write_fields(self.request, values, version, version >= self.flexible_from)

    def decode(self, version: int, data: bytes) -> Any:
        """ValueError, IndexError or struct.error for bytes that are not such a response."""
        wire = WireReader(data, is_flexible=version >= self.flexible_from)
        response = _read_fields(self.answer, wire, version)
        wire.end()
        response.__version__ = version
        return response


def _read_fields(fields: Sequence[WireField], wire: WireReader, version: int) -> Any:
    values, tagged = {}, {}
    for name, kind, since, tag, default in fields:
        if version < since:
            continue
        if tag is None:
            values[name] = kind.read(wire, version)
        else:
            values[name] = default
            tagged[tag] = (name, kind)
    if not tagged:
        wire.tags()
    elif wire.is_flexible:
        _read_tagged(tagged, values, wire, version)
    return SimpleNamespace(**values)


def _read_tagged(
    known: Mapping[int, tuple[str, WireKind]], values: dict[str, object], wire: WireReader, version: int
) -> None:
    count, wire.position = uvarint(wire.data, wire.position)
    for _ in range(count):
        tag, position = uvarint(wire.data, wire.position)
        size, wire.position = uvarint(wire.data, position)
        value = WireReader(wire.take(size), is_flexible=True)
        if tag in known:
            name, kind = known[tag]
            values[name] = kind.read(value, version)


def _write_fields(fields: Sequence[WireField], values: Fields, version: int, is_flexible: bool) -> bytes:
    parts, tagged = [], []
    for name, kind, since, tag, default in fields:
        value = values.get(name, default)
        if version < since or (tag is not None and value == default):
            continue
        written = kind.write(value, version, is_flexible)
        if tag is None:
            parts.append(written)
        else:
            tagged.append(uvarint_bytes(tag) + uvarint_bytes(len(written)) + written)
    return b"".join((*parts, uvarint_bytes(len(tagged)) if is_flexible else b"", *tagged))


def _number(form: str) -> WireKind:
    packed = struct.Struct(form)

    def read(wire: WireReader, _: int) -> Any:
        return packed.unpack(wire.take(packed.size))[0]

    return WireKind(read, lambda value, *_: packed.pack(value))


def _write_text(text: str | None, _: int, is_flexible: bool) -> bytes:
    data = b"" if text is None else text.encode()
    length = -1 if text is None else len(data)
    return (uvarint_bytes(length + 1) if is_flexible else struct.pack(">h", length)) + data


def array(entry: WireKind, *, least_bytes: int) -> WireKind:
    """Of values that take at least this many bytes each; None is written as null, and null read as empty."""

    def read(wire: WireReader, version: int) -> tuple[Any, ...]:
        return tuple(entry.read(wire, version) for _ in range(wire.array_length(item_bytes=least_bytes)))

    def write(values: Sequence[Any] | None, version: int, is_flexible: bool) -> bytes:
        count = -1 if values is None else len(values)
        length = uvarint_bytes(count + 1) if is_flexible else struct.pack(">i", count)
        return length + b"".join(entry.write(value, version, is_flexible) for value in values or ())

    return WireKind(read, write)


def struct_of(*fields: WireField) -> WireKind:
    """Fields within a field."""

    def write(values: Fields, version: int, is_flexible: bool) -> bytes:
        return _write_fields(fields, values, version, is_flexible)

    return WireKind(lambda wire, version: _read_fields(fields, wire, version), write)


def nullable_array(entry: WireKind, *, least_bytes: int) -> WireKind:
    """Return an array that reads null as None, for flexible versions only."""
    present = array(entry, least_bytes=least_bytes)

    def read(wire: WireReader, version: int) -> Any:
        is_null = wire.data[wire.position] == 0
        values = present.read(wire, version)
        return None if is_null else values

    return WireKind(read, present.write)


def nullable_struct(*fields: WireField) -> WireKind:
    """Return a struct that follows a marker byte, which is negative for null (KIP-893)."""
    present = struct_of(*fields)

    def read(wire: WireReader, version: int) -> Any:
        return None if INT8.read(wire, version) < 0 else present.read(wire, version)

    def write(values: Fields | None, version: int, is_flexible: bool) -> bytes:
        return b"\xff" if values is None else b"\x01" + present.write(values, version, is_flexible)

    return WireKind(read, write)


def entries(*fields: WireField) -> WireKind:
    """An array of structs."""
    return array(struct_of(*fields), least_bytes=1)


def _read_records(wire: WireReader, _: int) -> memoryview:
    length = wire.array_length(item_bytes=1)
    start, wire.position = wire.position, wire.position + length
    return memoryview(wire.data)[start : wire.position]


def _only_read(*_: object) -> bytes:
    raise AssertionError("only responses have this field type")


BOOL: Final = _number(">?")
INT8: Final = _number(">b")
INT16: Final = _number(">h")
UINT16: Final = _number(">H")
INT32: Final = _number(">i")
INT64: Final = _number(">q")
UUID: Final = _number(">16s")
TEXT: Final = WireKind(lambda wire, _: wire.nullable_string(), _write_text)
RECORDS: Final = WireKind(_read_records, _only_read)
"""Megabytes, as a view of the response; null reads as empty."""
_MILLISECOND: Final = timedelta(milliseconds=1)
DURATION: Final = WireKind(
    lambda wire, _: timedelta(milliseconds=wire.int32()),
    lambda value, *_: struct.pack(">i", value // _MILLISECOND),
)


def _read_timestamp(wire: WireReader, version: int) -> datetime | None:
    at_ms = INT64.read(wire, version)
    try:
        return None if at_ms < 0 else datetime.fromtimestamp(0, UTC) + at_ms * _MILLISECOND
    except OverflowError:
        raise ValueError(f"the timestamp {at_ms} is out of range") from None


TIMESTAMP: Final = WireKind(_read_timestamp, _only_read)
"""Kafka's -1 reads as None."""
