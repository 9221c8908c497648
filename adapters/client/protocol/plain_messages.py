"""A table-driven encoder and decoder for the requests that are sent at every start-up.

kio knows every request, but creating its classes takes a seventh of the time until the first table appears.
"""

import struct
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace
from typing import Any, Final, NamedTuple

from ktui.adapters.client.protocol.primitive_types import WireReader, uvarint, uvarint_bytes

type Fields = Mapping[str, object]


class WireType(NamedTuple):
    """A wire type: the functions that read and write its values at a given version."""

    read: Callable[[WireReader, int], Any]
    write: Callable[[Any, int, bool], bytes]
    """A function of the value, the version, and whether the version is flexible (KIP-482)."""


class WireField(NamedTuple):
    """The definition of one message field. Fields are listed in wire order."""

    name: str
    kind: WireType
    since: int = 0
    tag: int | None = None
    """The tag number, if this is a tagged field."""
    default: object = None
    """The value for a field that the caller omits, and for a tagged field that the response omits."""


class WireMessage(NamedTuple):
    """The field definitions of one request and its response, across all versions."""

    versions: range
    flexible_from: int
    request: Sequence[WireField]
    answer: Sequence[WireField] = ()
    """The response's fields. Empty if the response is large and has its own decoder."""

    def encode(self, version: int, values: Fields) -> bytes:
        """Encode a request body, ignoring values for fields that this version does not have."""
        return _write_fields(self.request, values, version, version >= self.flexible_from)

    def decode(self, version: int, data: bytes) -> Any:
        """Decode a response body. Raises ValueError, IndexError or struct.error if it is malformed."""
        wire = WireReader(data, is_flexible=version >= self.flexible_from)
        response = _read_fields(self.answer, wire, version)
        wire.end_response()
        response.__version__ = version
        return response


def _read_fields(fields: Sequence[WireField], wire: WireReader, version: int) -> Any:
    """Read a struct, and return its fields for this version as a namespace."""
    values = {}
    tagged = {}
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
    known: Mapping[int, tuple[str, WireType]], values: dict[str, object], wire: WireReader, version: int
) -> None:
    """Read a struct's tagged fields into `values`, skipping unknown tags."""
    count, wire.position = uvarint(wire.data, wire.position)
    for _ in range(count):
        tag, position = uvarint(wire.data, wire.position)
        size, wire.position = uvarint(wire.data, position)
        value = WireReader(wire.take(size), is_flexible=True)
        if tag in known:
            name, kind = known[tag]
            values[name] = kind.read(value, version)


def _write_fields(fields: Sequence[WireField], values: Fields, version: int, is_flexible: bool) -> bytes:
    """Encode a struct's fields for this version. Tagged fields with their default value are omitted."""
    parts = []
    tagged = []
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


def _fixed_size_type(form: str) -> WireType:
    """Return the wire type for a fixed-size value with this `struct` format."""
    packed = struct.Struct(form)

    def read(wire: WireReader, _: int) -> Any:
        return packed.unpack(wire.take(packed.size))[0]

    return WireType(read, lambda value, *_: packed.pack(value))


def _write_text(text: str | None, _: int, is_flexible: bool) -> bytes:
    """Encode a nullable string, in compact form for flexible versions."""
    data = b"" if text is None else text.encode()
    length = -1 if text is None else len(data)
    return (uvarint_bytes(length + 1) if is_flexible else struct.pack(">h", length)) + data


def array(entry: WireType, *, least_bytes: int) -> WireType:
    """Return the wire type for an array whose entries take at least `least_bytes` each.

    None is written as null, and null is read as empty.
    """

    def read(wire: WireReader, version: int) -> tuple[Any, ...]:
        return tuple(entry.read(wire, version) for _ in range(wire.array_length(item_bytes=least_bytes)))

    def write(values: Sequence[Any] | None, version: int, is_flexible: bool) -> bytes:
        count = -1 if values is None else len(values)
        length = uvarint_bytes(count + 1) if is_flexible else struct.pack(">i", count)
        return length + b"".join(entry.write(value, version, is_flexible) for value in values or ())

    return WireType(read, write)


def struct_of(*fields: WireField) -> WireType:
    """Return the wire type for a nested struct with these fields."""

    def write(values: Fields, version: int, is_flexible: bool) -> bytes:
        return _write_fields(fields, values, version, is_flexible)

    return WireType(lambda wire, version: _read_fields(fields, wire, version), write)


def nullable_array(entry: WireType, *, least_bytes: int) -> WireType:
    """Return the wire type for an array that reads null as None, for flexible versions only."""
    present = array(entry, least_bytes=least_bytes)

    def read(wire: WireReader, version: int) -> Any:
        if wire.data[wire.position] == 0:
            wire.position += 1
            return None
        return present.read(wire, version)

    return WireType(read, present.write)


def nullable_struct(*fields: WireField) -> WireType:
    """Return the wire type for a struct that follows a marker byte, which is negative for null (KIP-893)."""
    present = struct_of(*fields)

    def read(wire: WireReader, version: int) -> Any:
        return None if INT8.read(wire, version) < 0 else present.read(wire, version)

    def write(values: Fields | None, version: int, is_flexible: bool) -> bytes:
        return b"\xff" if values is None else b"\x01" + present.write(values, version, is_flexible)

    return WireType(read, write)


def struct_array(*fields: WireField) -> WireType:
    """Return the wire type for an array of structs with these fields."""
    return array(struct_of(*fields), least_bytes=1)


def _read_records(wire: WireReader, _: int) -> memoryview:
    """Read a records field as a view into the response, without copying."""
    length = wire.array_length(item_bytes=1)
    start = wire.position
    wire.position = wire.position + length
    return memoryview(wire.data)[start : wire.position]


def _write_unsupported(*_: object) -> bytes:
    """Raise AssertionError. This is the writer for types that appear only in responses."""
    raise AssertionError("only responses have this field type")


BOOL: Final = _fixed_size_type(">?")
INT8: Final = _fixed_size_type(">b")
INT16: Final = _fixed_size_type(">h")
UINT16: Final = _fixed_size_type(">H")
INT32: Final = _fixed_size_type(">i")
INT64: Final = _fixed_size_type(">q")
UUID: Final = _fixed_size_type(">16s")
TEXT: Final = WireType(lambda wire, _: wire.nullable_string(), _write_text)
RECORDS: Final = WireType(_read_records, _write_unsupported)
"""A records field. It can be megabytes, so it is read as a view of the response. Null reads as empty."""
_MILLISECOND: Final = timedelta(milliseconds=1)
DURATION: Final = WireType(
    lambda wire, _: timedelta(milliseconds=wire.int32()),
    lambda value, *_: struct.pack(">i", value // _MILLISECOND),
)


def _read_timestamp(wire: WireReader, version: int) -> datetime | None:
    """Read a timestamp in ms as a UTC datetime, or None if it is negative."""
    at_ms = INT64.read(wire, version)
    try:
        return None if at_ms < 0 else datetime.fromtimestamp(0, UTC) + at_ms * _MILLISECOND
    except OverflowError:
        raise ValueError(f"the timestamp {at_ms} is out of range") from None


TIMESTAMP: Final = WireType(_read_timestamp, _write_unsupported)
"""A timestamp field. Kafka's -1 reads as None."""
