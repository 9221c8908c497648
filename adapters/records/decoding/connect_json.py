"""Unwraps the `{"schema": …, "payload": …}` envelope of Kafka Connect's JsonConverter, applying its logical types."""

from __future__ import annotations

import re
from base64 import b64decode
from dataclasses import replace
from datetime import date, timedelta
from decimal import Decimal
from typing import Any, Final

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.exact_json import ExactFloat, dump_exact_json, parse_json_last_wins

ENVELOPE_START: Final = r'\s*\{\s*"(?:schema|payload)"'
_ENVELOPE_START: Final = re.compile(ENVELOPE_START)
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


def unwrap_envelope(reading: DecodedText) -> DecodedText:
    """Return the payload of an envelope with readable decimals and times. Return anything else unchanged."""
    if not _ENVELOPE_START.match(reading.text):
        return reading
    try:
        match parse_json_last_wins(reading.text):
            case {"schema": None | {"type": str()} as schema, "payload": payload, **rest} if not rest:
                text = dump_exact_json(_convert(payload, schema))
                return replace(reading, text=text, form=TextForm.CONNECT)
    except (ValueError, RecursionError):
        pass
    return reading


def _convert(value: Any, schema: Any) -> object:
    """Apply a schema's logical types. A value that does not fit its schema, such as a masked one, is kept."""
    if value is None or not isinstance(schema, dict):
        return value
    try:
        return _convert_typed(value, schema)
    except (ValueError, TypeError, LookupError, ArithmeticError):
        return value


def _convert_typed(value: Any, schema: dict[str, Any]) -> object:
    name = schema.get("name")
    match schema.get("type"), value:
        case "bytes", str() if name == f"{_CONNECT}Decimal":
            return _decimal(value, int(schema["parameters"]["scale"]))
        case "struct", dict() if name == "io.debezium.data.VariableScaleDecimal":
            return _decimal(value["value"], int(value["scale"]))
        case "struct", dict():
            fields = {field["field"]: field for field in schema["fields"]}
            return {key: _convert(inner, fields.get(key)) for key, inner in value.items()}
        case "array", list():
            return [_convert(inner, schema["items"]) for inner in value]
        case "map", dict():
            return {key: _convert(inner, schema["values"]) for key, inner in value.items()}
        case "map", list():
            return [
                [_convert(key, schema["keys"]), _convert(inner, schema["values"])] for key, inner in value
            ]
        case _, int() if name in _DATES:
            return (_EPOCH + timedelta(days=value)).isoformat()
        case _, int() if name in _FRACTION_DIGITS:
            return _time(value, _FRACTION_DIGITS[name], has_date=name.endswith("Timestamp"))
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
