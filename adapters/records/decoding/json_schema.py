"""Reads JSON that was written with a JSON Schema. Connect's converter names its logical types in `title`."""

from typing import Any

from ktui.adapters.common.decoded_text import SchemaReader
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.common.parsing.json_fields import try_parse_json
from ktui.adapters.records.decoding.connect_types import (
    DECIMAL,
    LOGICAL_NAMES,
    ConnectSchema,
    convert,
    read_logical,
    struct_of,
)
from ktui.adapters.records.decoding.registry_client import Schema
from ktui.adapters.records.key_values import text_needle


def create_json_reader(schema: Schema) -> SchemaReader:
    """Create a reader that raises ValueError or RecursionError for invalid JSON."""
    if (types := connect_schema(schema)) is None:
        return SchemaReader(_read_json, needles=lambda value: {text_needle(value)})
    return SchemaReader(
        lambda payload: dump_exact_json(convert(parse_json_last_wins(payload.decode()), types, read_logical)),
        read_underlying=_read_json,
    )


def connect_schema(schema: Schema) -> ConnectSchema | None:
    """Return where a schema has Connect's logical types, or None if it has none."""
    try:
        return _translate(try_parse_json(schema.text))
    except RecursionError:
        return None


def _translate(node: Any) -> ConnectSchema | None:
    match node:
        # A Decimal is declared as a number.
        case {"title": name} if name in LOGICAL_NAMES and name != DECIMAL:
            return {"name": name}
        case {"oneOf": [{"type": "null"}, optional] | [optional, {"type": "null"}]}:
            return _translate(optional)
        case {"properties": dict(fields)}:
            return struct_of({name: _translate(field) for name, field in fields.items()})
        case {"items": items} if inner := _translate(items):
            return {"type": "array", "items": inner}
        case {"additionalProperties": values} if inner := _translate(values):
            return {"type": "map", "values": inner}
    return None


def _read_json(payload: bytes) -> str:
    text = payload.decode()
    parse_json_last_wins(text)
    return text
