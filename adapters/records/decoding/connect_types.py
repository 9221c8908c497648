"""Converts the logical types of Kafka Connect and Debezium to readable values and back, for every converter.

Values and schemas have the form that JsonConverter writes. Other converters' schemas are translated to that form.
"""

import re
from base64 import b64decode, b64encode
from collections.abc import Callable
from datetime import UTC, date, timedelta
from decimal import Decimal
from typing import Any, Final

from ktui.adapters.common.exact_json import ExactFloat
from ktui.adapters.common.parsing.instants import parse_instant

type ConnectSchema = dict[str, Any]
type Conversion = Callable[[Any, ConnectSchema], object]

_CONNECT: Final = "org.apache.kafka.connect.data."
_DEBEZIUM: Final = "io.debezium.time."
_DATES: Final = (f"{_CONNECT}Date", f"{_DEBEZIUM}Date")
_FRACTION_DIGITS: Final = {
    prefix + kind: digits
    for prefix, digits in ((_CONNECT, 3), (_DEBEZIUM, 3), (f"{_DEBEZIUM}Micro", 6), (f"{_DEBEZIUM}Nano", 9))
    for kind in ("Time", "Timestamp")
}
_EPOCH: Final = date(1970, 1, 1)
_MAX_PLAIN_SCALE: Final = 100
"""The largest scale at which a decimal is written without an exponent."""
DECIMAL: Final = f"{_CONNECT}Decimal"
VARIABLE_DECIMAL: Final = "io.debezium.data.VariableScaleDecimal"
LOGICAL_NAMES: Final = (DECIMAL, VARIABLE_DECIMAL, *_DATES, *_FRACTION_DIGITS)
LOGICAL_NAME: Final = re.compile("|".join(map(re.escape, LOGICAL_NAMES)).encode())


def convert(value: Any, schema: Any, conversion: Conversion) -> Any:
    """Convert each value of a logical type. A value that does not fit its schema, such as a masked one, is kept."""
    if value is None or not isinstance(schema, dict):
        return value
    try:
        if schema.get("name") in LOGICAL_NAMES:
            return conversion(value, schema)
        return _convert_members(value, schema, conversion)
    except ValueError, TypeError, LookupError, ArithmeticError:
        return value


def _convert_members(value: Any, schema: ConnectSchema, conversion: Conversion) -> object:
    match schema.get("type"), value:
        case "struct", dict():
            fields = {field["field"]: field for field in schema["fields"]}
            return {key: convert(inner, fields.get(key), conversion) for key, inner in value.items()}
        case "array", list():
            return [convert(inner, schema["items"], conversion) for inner in value]
        case "map", dict():
            return {key: convert(inner, schema["values"], conversion) for key, inner in value.items()}
        case "map", list():
            return [
                [convert(key, schema["keys"], conversion), convert(inner, schema["values"], conversion)]
                for key, inner in value
            ]
    return value


def struct_of(fields: dict[str, ConnectSchema | None]) -> ConnectSchema | None:
    """Return the schema of a struct with the fields that contain logical types, or None if none does."""
    typed = [{**schema, "field": name} for name, schema in fields.items() if schema]
    return {"type": "struct", "fields": typed} if typed else None


def read_logical(value: Any, schema: ConnectSchema) -> object:
    """Return a stored value as it is displayed."""
    name = schema["name"]
    match value:
        case str() if name == DECIMAL:
            return _decimal(value, int(schema["parameters"]["scale"]))
        case dict() if name == VARIABLE_DECIMAL:
            return _decimal(value["value"], int(value["scale"]))
        case int() if name in _DATES:
            return (_EPOCH + timedelta(days=value)).isoformat()
        case int() if name in _FRACTION_DIGITS:
            return _time(value, _FRACTION_DIGITS[name], has_date=name.endswith("Timestamp"))
    return value


def write_logical(value: Any, schema: ConnectSchema) -> object:
    """Return a displayed value as it is stored. Anything else is left for the encoder to accept or refuse."""
    name = schema["name"]
    match value:
        case str() | int() | float() if name == VARIABLE_DECIMAL:
            sign, digits, exponent = Decimal(str(value)).as_tuple()
            unscaled = int("-" * sign + "".join(map(str, digits)))
            data = unscaled.to_bytes(max(unscaled, ~unscaled).bit_length() // 8 + 1, signed=True)
            return {"scale": -int(exponent), "value": b64encode(data).decode()}
        case str() if name in _DATES and "-" in value:
            return (date.fromisoformat(value) - _EPOCH).days
        case str() if name in _FRACTION_DIGITS and ":" in value:
            instant_ns = parse_instant(value if name.endswith("Timestamp") else f"{_EPOCH}T{value}", UTC)
            tick_ns = 10 ** (9 - _FRACTION_DIGITS[name])
            return value if instant_ns is None or instant_ns % tick_ns else instant_ns // tick_ns
    return value


def _decimal(encoded: str, scale: int) -> ExactFloat:
    """Decode a base64 two's complement unscaled value, keeping every digit."""
    unscaled = int.from_bytes(b64decode(encoded, validate=True), signed=True)
    number = Decimal(f"{unscaled}E{-scale}")
    return ExactFloat(f"{number:f}" if abs(scale) <= _MAX_PLAIN_SCALE else str(number))


def _time(ticks: int, digits: int, *, has_date: bool) -> str | int:
    """Format a timestamp or a time of day as ISO 8601. A time outside one day is a duration, and stays a number."""
    seconds, fraction = divmod(ticks, 10**digits)
    days, seconds = divmod(seconds, 86_400)
    clock = f"{seconds // 3600:02d}:{seconds // 60 % 60:02d}:{seconds % 60:02d}.{fraction:0{digits}d}"
    if has_date:
        return f"{_EPOCH + timedelta(days=days)}T{clock}Z"
    return ticks if days else clock
