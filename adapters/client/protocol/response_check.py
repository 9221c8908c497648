"""Validates the lengths in a response before kio reads it.

kio's reader allocates as many entries as an array claims to have, so an impossible count would kill the
process.
"""

from collections.abc import Callable
from dataclasses import fields
from functools import lru_cache
from typing import Any, Final, NamedTuple, get_args, get_origin

from ktui.adapters.client.protocol.primitive_types import log_trailing_bytes, uvarint

type Skipper = Callable[[bytes, int], int]
"""A function that takes a value's position and returns the position after it.

It raises IndexError or ValueError if the data ends too early.
"""

_FIXED_SIZES: Final = {
    "bool": 1,
    "int8": 1,
    "int16": 2,
    "uint16": 2,
    "error_code": 2,
    "int32": 4,
    "uint32": 4,
    "timedelta_i32": 4,
    "int64": 8,
    "float64": 8,
    "timedelta_i64": 8,
    "datetime_i64": 8,
    "uuid": 16,
}
_BYTES: Final = frozenset({"bytes", "records"})


class _Field(NamedTuple):
    """The function that skips a field, and the field's size if that is fixed."""

    skip: Skipper
    fixed: int | None
    """The size in bytes, or None if it varies."""


def check_lengths(cls: Any, data: bytes) -> None:
    """Raise ValueError or IndexError unless the data starts with a complete entity of this kio class.

    Trailing bytes are treated as in `WireReader.end_response`.
    """
    end = _entity_skipper(cls, is_strict=False)(data, 0)
    if end < len(data):
        _entity_skipper(cls, is_strict=True)(data, 0)
        log_trailing_bytes(len(data) - end)


@lru_cache(maxsize=512)
def _entity_skipper(cls: Any, *, is_strict: bool) -> Skipper:
    """Return a function that skips one entity of this kio class. `is_strict` rejects null for a required array."""
    steps: list[Skipper] = []
    tagged: dict[int, Skipper] = {}
    fixed = 0
    for field in fields(cls):
        layout = _field_layout(cls, field, is_strict=is_strict)
        if "tag" in field.metadata:
            tagged[field.metadata["tag"]] = layout.skip
        elif layout.fixed is not None:
            fixed += layout.fixed
        else:
            steps += [_fixed_skipper(fixed), layout.skip] if fixed else [layout.skip]
            fixed = 0
    if fixed:
        steps.append(_fixed_skipper(fixed))
    if cls.__flexible__:
        steps.append(_tagged_fields_skipper(tagged))

    def skip(data: bytes, position: int) -> int:
        for step in steps:
            position = step(data, position)
        if position > len(data):
            raise ValueError("the response is truncated")
        return position

    return skip


def _field_layout(cls: Any, field: Any, *, is_strict: bool) -> _Field:
    """Return how to skip one field of a kio class."""
    kafka_type = field.metadata.get("kafka_type")
    is_nullable = type(None) in get_args(field.type)
    item = _array_item_type(field.type)
    if item is not None:
        inner = (
            _Field(_entity_skipper(item, is_strict=is_strict), None)
            if _is_entity(item)
            else _primitive_layout(kafka_type, cls.__flexible__)
        )
        allows_null = is_nullable or not is_strict
        return _Field(_array_skipper(inner, is_flexible=cls.__flexible__, allows_null=allows_null), None)
    entity = next((kind for kind in (field.type, *get_args(field.type)) if _is_entity(kind)), None)
    if entity is None:
        return _primitive_layout(kafka_type, cls.__flexible__)
    skip = _entity_skipper(entity, is_strict=is_strict)
    return _Field(_nullable_skipper(skip) if is_nullable else skip, None)


def _array_item_type(annotation: Any) -> Any:
    """Return the entry type of an array annotation, or None if it is not an array."""
    for kind in (annotation, *get_args(annotation)):
        if get_origin(kind) is tuple:
            return get_args(kind)[0]
    return None


def _is_entity(kind: Any) -> bool:
    """Return whether the type is a kio message or struct class."""
    return isinstance(kind, type) and hasattr(kind, "__version__")


def _primitive_layout(kafka_type: str, is_flexible: bool) -> _Field:
    """Return how to skip a field of a primitive Kafka type."""
    size = _FIXED_SIZES.get(kafka_type)
    if size is not None:
        return _Field(_fixed_skipper(size), size)
    if is_flexible:
        return _Field(_skip_compact_bytes, None)
    return _Field(_length_prefixed_skipper(4) if kafka_type in _BYTES else _length_prefixed_skipper(2), None)


def _fixed_skipper(size: int) -> Skipper:
    """Return a function that skips a fixed number of bytes."""
    return lambda data, position: position + size


def _skip_compact_bytes(data: bytes, position: int) -> int:
    """Return the position after a compact string or bytes field."""
    length, position = uvarint(data, position)
    return position + max(0, length - 1)


def _length_prefixed_skipper(width: int) -> Skipper:
    """Return a function that skips a value whose length prefix is `width` bytes wide."""

    def skip(data: bytes, position: int) -> int:
        length = _read_signed(data, position, width)
        return position + width + max(0, length)

    return skip


def _read_signed(data: bytes, position: int, width: int) -> int:
    """Read a big-endian signed integer of `width` bytes. Raises ValueError if the data is truncated."""
    if position + width > len(data):
        raise ValueError("the response is truncated")
    return int.from_bytes(data[position : position + width], "big", signed=True)


def _array_skipper(item: _Field, *, is_flexible: bool, allows_null: bool) -> Skipper:
    """Return a function that skips an array of these items, and rejects an impossible count."""

    def skip(data: bytes, position: int) -> int:
        if is_flexible:
            count, position = uvarint(data, position)
            count -= 1
        else:
            count = _read_signed(data, position, 4)
            position += 4
        if count > len(data) - position:
            raise ValueError("an array is truncated")
        if count < 0 and not allows_null:
            raise ValueError("a required array is null, and bytes are left over")
        if item.fixed is not None:
            return position + max(0, count) * item.fixed
        for _ in range(count):
            position = item.skip(data, position)
        return position

    return skip


def _nullable_skipper(entity: Skipper) -> Skipper:
    """Return a function that skips a nullable struct, whose first byte says whether it is present."""

    def skip(data: bytes, position: int) -> int:
        return position + 1 if _read_signed(data, position, 1) < 0 else entity(data, position + 1)

    return skip


def _tagged_fields_skipper(known: dict[int, Skipper]) -> Skipper:
    """Return a function that skips tagged fields, and checks the lengths of the known ones."""

    def skip(data: bytes, position: int) -> int:
        count, position = uvarint(data, position)
        for _ in range(count):
            tag, position = uvarint(data, position)
            size, position = uvarint(data, position)
            end = position + size
            if end > len(data) or (tag in known and known[tag](data, position) != end):
                raise ValueError("a tagged field has the wrong length")
            position = end
        return position

    return skip
