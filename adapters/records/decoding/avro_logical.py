"""Conversion of Avro logical types to and from human-readable values.

A value that is invalid for its logical type is shown as the underlying type. fastavro's own readers raise for
such a value, which fails the whole record. Each supported logical type is therefore given a private name in the
schema, and its reader is registered under that name. The Avro specification ("Logical Types") requires invalid
logical types to be ignored.
"""

import math
import re
import struct
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal, InvalidOperation
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui.adapters.client.protocol.primitive_types import uvarint, uvarint_bytes

Content = dict[str, Any]
type LogicalReader = Callable[[Any, Content], object]
"""A function that converts a value of the underlying type, given its schema, to a display value."""
type LogicalWriter = Callable[[Any, Content], object]
"""The inverse of a reader. It raises ValueError, TypeError or OverflowError for an invalid value."""

PRIVATE_PREFIX: Final = "ktui-"
DEFAULT_KEY: Final = f"{PRIVATE_PREFIX}default"
"""The schema key that defaults are moved to.

fastavro rejects a schema whose default does not match its field, but registries accept it.
"""
FLOAT_LOGICAL_TYPE: Final = f"{PRIVATE_PREFIX}float"
"""The logical type given to every `float`, so that it is shown with fewer digits than the double it is read as."""
_REPLACED_KEYS: Final = ("default", "logicalType")
_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_EPOCH_DAY: Final = date(1970, 1, 1).toordinal()
_MILLISECOND: Final = timedelta(milliseconds=1)
_MICROSECOND: Final = timedelta(microseconds=1)
_DAY: Final = timedelta(days=1)
_MAX_DIGITS: Final = 4_000
"""The maximum number of digits in a decimal. Longer numbers take seconds to format and do not occur in practice."""
_SUB_MICROSECOND_DIGITS: Final = re.compile(r"[.,]\d{6}(\d+)")
"""Matches the fractional digits of a second after the sixth, which Python drops."""
_MICROSECONDS_END: Final = len("2026-01-31 12:00:00.000000")
_DURATION_FIELDS: Final = ("months", "days", "milliseconds")
_DURATION_BYTES: Final = 12
_UUID_BYTES: Final = 16


class LogicalType(NamedTuple):
    """The reader, the writer and an example value of one Avro logical type."""

    read: LogicalReader
    write: LogicalWriter
    example: str
    """An example of valid input, for error messages."""


def prepare_schema(schema: Any) -> Any:
    """Return a copy of a schema with supported logical types renamed to private names and the others removed."""
    if isinstance(schema, list):
        return [prepare_schema(part) for part in schema]
    if schema == "float":
        return {"type": "float", "logicalType": FLOAT_LOGICAL_TYPE}
    if not isinstance(schema, dict):
        return schema
    result = _move_default(schema)
    for key in ("items", "values"):
        if key in schema:
            result[key] = prepare_schema(schema[key])
    if isinstance(schema.get("fields"), list):
        result["fields"] = [_prepare_field(field) for field in schema["fields"]]
    kind = schema.get("type")
    logical = schema.get("logicalType")
    if not isinstance(kind, str):
        result["type"] = prepare_schema(kind)
    elif kind == "float":
        result["logicalType"] = FLOAT_LOGICAL_TYPE
    elif isinstance(logical, str) and _is_valid_logical_type(kind, logical, schema):
        result["logicalType"] = PRIVATE_PREFIX + logical
    return result


def _prepare_field(field: Any) -> Any:
    """Return a copy of a record field with its default moved to the private key and its type prepared."""
    return (
        {**_move_default(field), "type": prepare_schema(field.get("type"))}
        if isinstance(field, dict)
        else field
    )


def _move_default(schema: Content) -> Content:
    """Return a copy of a schema node with its default under the private key and without its logical type."""
    result = {name: part for name, part in schema.items() if name not in _REPLACED_KEYS}
    return result | ({DEFAULT_KEY: schema["default"]} if "default" in schema else {})


def _is_valid_logical_type(kind: str, logical: str, schema: Content) -> bool:
    """Return whether a logical type is supported for the underlying type and has valid attributes."""
    if (kind, logical) not in LOGICAL_TYPES:
        return False
    if logical == "decimal":
        return _is_valid_decimal(kind, schema)
    return kind != "fixed" or schema.get("size") == (_UUID_BYTES if logical == "uuid" else _DURATION_BYTES)


def _is_valid_decimal(kind: str, schema: Content) -> bool:
    """Return whether the precision and scale of a decimal are valid for its underlying type."""
    precision = schema.get("precision")
    scale = schema.get("scale", 0)
    if type(precision) is not int or type(scale) is not int or not 0 <= scale <= precision:
        return False
    if kind == "fixed":
        size = schema.get("size")
        return type(size) is int and 0 < precision <= math.log10(2) * (8 * size - 1)
    return precision > 0


def _read_decimal(data: bytes, schema: Content) -> object:
    """Format a decimal with all its digits, even if they exceed the precision of the schema.

    A number that is too long to format is returned as bytes.
    """
    scale = schema.get("scale", 0)
    if max(scale, len(data) * 5 // 2) > _MAX_DIGITS:
        return data
    unscaled = int.from_bytes(data, "big", signed=True)
    digits = str(abs(unscaled)).rjust(scale + 1, "0")
    text = f"{digits[:-scale]}.{digits[-scale:]}" if scale else digits
    return f"-{text}" if unscaled < 0 else text


def _split_decimal(value: object) -> tuple[int, str, int]:
    """Return the sign, digits and exponent of a finite decimal number. Raises ValueError for any other value."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        raise ValueError
    try:
        number = Decimal(str(value))
    except InvalidOperation:
        raise ValueError from None
    sign, digits, exponent = number.as_tuple()
    if not isinstance(exponent, int):  # Infinity and NaN.
        raise ValueError
    return -1 if sign else 1, "".join(map(str, digits)).lstrip("0"), exponent


def _write_decimal(value: object, schema: Content) -> bytes:
    """Encode a number as an Avro decimal. Raises ValueError if it exceeds the precision or scale."""
    sign, text, exponent = _split_decimal(value)
    shift = exponent + schema.get("scale", 0)
    if text and shift < 0:
        if text[shift:].strip("0"):
            raise ValueError
        text = text[:shift]
        shift = 0
    if text and len(text) + shift > schema["precision"]:
        raise ValueError
    unscaled = int(text + "0" * shift) * sign if text else 0
    size = schema["size"] if schema["type"] == "fixed" else unscaled.bit_length() // 8 + 1
    return unscaled.to_bytes(size, "big", signed=True)


def _read_big_decimal(data: bytes, _: Content) -> object:
    """Format an Avro big-decimal, or return its bytes if it is malformed or too long.

    The encoding is the unscaled value as Avro `bytes`, followed by the scale as an Avro `int`.
    """
    try:
        doubled, start = uvarint(data, 0)
        scale, end = uvarint(data, start + doubled // 2)
    except IndexError, ValueError:
        return data
    if not doubled or doubled % 2 or end != len(data) or len(data) * 5 // 2 > _MAX_DIGITS:
        return data
    unscaled = int.from_bytes(data[start : start + doubled // 2], "big", signed=True)
    return str(Decimal(f"{unscaled}E{-(scale >> 1 ^ -(scale & 1))}"))


def _write_big_decimal(value: object, _: Content) -> bytes:
    """Encode a number as an Avro big-decimal."""
    sign, text, exponent = _split_decimal(value)
    if abs(exponent) >= 1 << 31:
        raise ValueError
    unscaled = sign * int(text or 0)
    scale = -exponent
    data = unscaled.to_bytes(max(unscaled, ~unscaled).bit_length() // 8 + 1, "big", signed=True)
    return uvarint_bytes(2 * len(data)) + data + uvarint_bytes(scale << 1 ^ scale >> 31)


def _read_duration(data: bytes, _: Content) -> object:
    """Decode an Avro duration to a dict of months, days and milliseconds."""
    parts = (int.from_bytes(data[start : start + 4], "little") for start in (0, 4, 8))
    return dict(zip(_DURATION_FIELDS, parts, strict=True))


def _write_duration(value: object, _: Content) -> bytes:
    """Encode a dict of months, days and milliseconds as an Avro duration."""
    if not isinstance(value, dict) or value.keys() != set(_DURATION_FIELDS):
        raise ValueError
    parts = [value[name] for name in _DURATION_FIELDS]
    if not all(type(part) is int and 0 <= part < 1 << 32 for part in parts):
        raise ValueError
    return b"".join(part.to_bytes(4, "little") for part in parts)


def _read_date(days: int, _: Content) -> object:
    """Format days since the epoch as an ISO date, or return the number if it is out of range."""
    try:
        return str(date.fromordinal(_EPOCH_DAY + days))
    except ValueError, OverflowError:
        return days


def _timestamp_type(unit: timedelta | None, *, is_local: bool) -> LogicalType:
    """Create the logical type for timestamps in `unit`, where None means nanoseconds.

    Input without a time zone is taken as UTC. Local timestamps must not have a time zone.
    """
    epoch = _EPOCH.replace(tzinfo=None) if is_local else _EPOCH

    def read(count: int, _: Content) -> object:
        if unit is None:  # Show all nine digits. Nanoseconds in a long always fit Python's datetime range.
            microseconds, rest = divmod(count, 1_000)
            text = (epoch + microseconds * _MICROSECOND).isoformat(" ", "microseconds")
            return f"{text[:_MICROSECONDS_END]}{rest:03}{text[_MICROSECONDS_END:]}"
        try:
            return str(epoch + count * unit)
        except OverflowError:
            return count

    def write(value: str, _: Content) -> int:
        parsed = datetime.fromisoformat(value)
        if is_local and parsed.tzinfo is not None:
            raise ValueError
        rest = _parse_sub_microseconds(value, 0 if unit else 3)
        count = _divide_exactly(parsed.replace(tzinfo=parsed.tzinfo or UTC) - _EPOCH, unit or _MICROSECOND)
        return count if unit else 1_000 * count + rest

    return LogicalType(read, write, "2026-01-31T12:00:00.250" + ("" if is_local else "Z"))


def _time_of_day_type(unit: timedelta) -> LogicalType:
    """Create the logical type for a time of day in `unit`."""

    def read(count: int, _: Content) -> object:
        return str((_EPOCH + count * unit).time()) if 0 <= count < _DAY // unit else count

    def write(value: str, _: Content) -> int:
        parsed = time.fromisoformat(value)
        # Python reads 24:00 as the start of the day.
        if parsed.tzinfo is not None or value.removeprefix("T").startswith("24"):
            raise ValueError
        _parse_sub_microseconds(value, 0)
        return _divide_exactly(datetime.combine(_EPOCH.date(), parsed, UTC) - _EPOCH, unit)

    return LogicalType(read, write, "12:00:00.250")


def _parse_sub_microseconds(value: str, places: int) -> int:
    """Return the `places` fractional digits that follow the microseconds, as an integer.

    Raises ValueError if any later digit is not zero.
    """
    found = _SUB_MICROSECOND_DIGITS.search(value)
    digits = "" if found is None else found[1]
    if digits[places:].strip("0"):
        raise ValueError
    return int(digits[:places].ljust(places, "0") or 0)


def _divide_exactly(span: timedelta, unit: timedelta) -> int:
    """Return the number of units in `span`. Raises ValueError if there is a remainder."""
    count, rest = divmod(span, unit)
    if rest:
        raise ValueError
    return count


def _shortest_float(number: float, _: Content) -> float:
    """Round a 32-bit float to the fewest digits that identify it, such as 20.49, as Java prints it."""
    for digits in range(6, 10):
        short = float(f"{number:.{digits}g}")
        try:
            if struct.unpack("f", struct.pack("f", short))[0] == number:
                return short
        except OverflowError:  # The largest float overflows when it is rounded up.
            continue
    return number


_DECIMAL: Final = LogicalType(_read_decimal, _write_decimal, "3.10")
LOGICAL_TYPES: Final[dict[tuple[str, str], LogicalType]] = {
    ("bytes", "decimal"): _DECIMAL,
    ("fixed", "decimal"): _DECIMAL,
    ("bytes", "big-decimal"): LogicalType(_read_big_decimal, _write_big_decimal, "3.10"),
    ("fixed", "duration"): LogicalType(
        _read_duration, _write_duration, '{"months": 1, "days": 0, "milliseconds": 0}'
    ),
    ("fixed", "uuid"): LogicalType(
        lambda data, _: str(UUID(bytes=data)),
        lambda text, _: UUID(text).bytes,
        "6ba7b810-9dad-11d1-80b4-00c04fd430c8",
    ),
    ("int", "date"): LogicalType(
        _read_date, lambda text, _: date.fromisoformat(text).toordinal() - _EPOCH_DAY, "2026-01-31"
    ),
    ("int", "time-millis"): _time_of_day_type(_MILLISECOND),
    ("long", "time-micros"): _time_of_day_type(_MICROSECOND),
    ("long", "timestamp-millis"): _timestamp_type(_MILLISECOND, is_local=False),
    ("long", "timestamp-micros"): _timestamp_type(_MICROSECOND, is_local=False),
    ("long", "timestamp-nanos"): _timestamp_type(None, is_local=False),
    ("long", "local-timestamp-millis"): _timestamp_type(_MILLISECOND, is_local=True),
    ("long", "local-timestamp-micros"): _timestamp_type(_MICROSECOND, is_local=True),
    ("long", "local-timestamp-nanos"): _timestamp_type(None, is_local=True),
}
"""The supported logical types, keyed by underlying and logical type name.

Other types, including a UUID in a string, are shown as stored.
"""


def logical_type(node: Content) -> LogicalType | None:
    """Return the logical type of a prepared schema node, or None if it has none."""
    return LOGICAL_TYPES.get((node["type"], str(node.get("logicalType")).removeprefix(PRIVATE_PREFIX)))


READERS: Final[dict[str, LogicalReader]] = {
    f"float-{FLOAT_LOGICAL_TYPE}": _shortest_float,
    **{f"{kind}-{PRIVATE_PREFIX}{logical}": codec.read for (kind, logical), codec in LOGICAL_TYPES.items()},
}
"""The logical type readers, keyed by the names that fastavro looks up."""
