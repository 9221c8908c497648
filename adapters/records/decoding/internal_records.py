"""The record layouts of `__consumer_offsets` and `__transaction_state`, and their parsing into dicts of fields.

The layouts are in wire order and use Kafka's field names. The source is the `common/message` files of the
group-coordinator and transaction-coordinator modules in Kafka 4.4. Older record types are identified by their
key version, as on the wire.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui.adapters.client.protocol.primitive_types import WireReader, decoding, uvarint
from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.records.decoding.internal_fields import (
    EMBEDDED,
    GROUP_RECORDS,
    TRANSACTION_RECORDS,
    Nullable,
    RecordKind,
    Shape,
    SinceVersion,
    Tagged,
)

CONSUMER_OFFSETS: Final = "__consumer_offsets"
TRANSACTION_STATE: Final = "__transaction_state"

_KINDS: Final = {CONSUMER_OFFSETS: GROUP_RECORDS, TRANSACTION_STATE: TRANSACTION_RECORDS}
_INTEGERS: Final = {"int8": 1, "int16": 2, "uint16": 2, "int32": 4, "int64": 8}

Fields = dict[str, Any]


class KeyFields(NamedTuple):
    """The parsed key of an internal record: its type number, its record type and its fields."""

    number: int
    kind: RecordKind
    fields: Fields


def read_key(topic: str, key: bytes) -> KeyFields | None:
    """Parse the key of an internal record, or return None for other topics and unknown record types.

    Raises ProtocolError if the key is malformed.
    """
    kind = _KINDS.get(topic, {}).get(int.from_bytes(key[:2], "big", signed=True))
    if kind is None or len(key) < 2:
        return None
    with decoding(kind.name):
        wire = WireReader(key, is_flexible=False)
        number = wire.int16()
        fields = _read_struct(wire, kind.key, 0)
        wire.end()
    return KeyFields(number, kind, fields)


def read_value(kind: RecordKind, value: bytes) -> Fields:
    """Parse the value of an internal record, omitting fields that its version lacks.

    Raises ProtocolError if the value is malformed.
    """
    with decoding(kind.name):
        version = int.from_bytes(value[:2], "big", signed=True)
        wire = WireReader(value, is_flexible=version >= kind.flexible_from, position=2)
        fields = _read_struct(wire, kind.value, version)
        wire.end()
    return fields


def read_embedded(name: str, data: bytes | None) -> Any:
    """Parse the subscription or assignment of a classic group member.

    Returns None for empty data, and the bytes unchanged if they cannot be parsed.
    """
    if not data:
        return None
    wire = WireReader(data, is_flexible=False, position=2)
    try:
        with decoding(name):
            return _read_struct(wire, EMBEDDED[name], 0)["topics"]
    except ProtocolError:
        return data


def _read_struct(wire: WireReader, shapes: Mapping[str, Shape], version: int) -> Fields:
    """Read the fields of a struct that exist in this version, including its tagged fields."""
    values: Fields = {}
    tagged: dict[int, tuple[str, Shape]] = {}
    for name, shape in shapes.items():
        if isinstance(shape, Tagged):
            tagged[shape.tag] = (name, shape.shape)
        elif not isinstance(shape, SinceVersion):
            values[name] = _read_field(wire, shape, version)
        elif shape.first <= version <= shape.last:
            values[name] = _read_field(wire, shape.shape, version)
    if wire.is_flexible:
        values |= _read_tagged_fields(wire, tagged, version)
    return values


def _read_tagged_fields(wire: WireReader, known: Mapping[int, tuple[str, Shape]], version: int) -> Fields:
    """Read the tagged fields of a struct, skipping unknown tags."""
    values: Fields = {}
    count, wire.position = uvarint(wire.data, wire.position)
    for _ in range(count):
        tag, wire.position = uvarint(wire.data, wire.position)
        size, wire.position = uvarint(wire.data, wire.position)
        content = WireReader(wire.take(size), is_flexible=True)
        if tag in known:
            name, shape = known[tag]
            values[name] = _read_field(content, shape, version)
    return values


def _read_field(wire: WireReader, shape: Shape, version: int) -> Any:
    """Read one value of the given shape from the wire."""
    if isinstance(shape, str):
        return _read_primitive(wire, shape)
    if isinstance(shape, list):
        return [_read_field(wire, shape[0], version) for _ in range(wire.array_length(item_bytes=1))]
    if isinstance(shape, Nullable):
        return _read_struct(wire, shape.shape, version) if wire.take(1) == b"\x01" else None
    assert isinstance(shape, Mapping)
    return _read_struct(wire, shape, version)


def _read_primitive(wire: WireReader, name: str) -> Any:
    """Read an integer, string, UUID or byte array, selected by its Kafka type name."""
    if name in _INTEGERS:
        return int.from_bytes(wire.take(_INTEGERS[name]), "big", signed=name != "uint16")
    if name == "string":
        return wire.nullable_string()
    if name == "uuid":
        return UUID(bytes=wire.take(16))
    assert name == "bytes"
    length = -1
    if wire.is_flexible:
        length, wire.position = uvarint(wire.data, wire.position)
        length -= 1
    else:
        length = wire.int32()
    return wire.take(length) if length >= 0 else None
