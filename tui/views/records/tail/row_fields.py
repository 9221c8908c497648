"""Reads the fields that the record list can show. They all come from the decoder, so masks apply."""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.parsing.json_field_syntax import NAME
from ktui.adapters.common.parsing.json_fields import FieldPath, RecursiveStep, WildcardStep
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.plain import decode_text
from ktui.adapters.records.filters.conditions import (
    HasHeader,
    HeaderContains,
    HeaderIs,
    HeaderMatches,
    JsonCondition,
)
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.nesting import leaf_conditions
from ktui.adapters.records.queries.field_syntax import BUILT_IN_FIELDS
from ktui.adapters.records.queries.json_values import Selected
from ktui.adapters.records.query_spec import Absence, RecordField
from ktui.adapters.records.record import Record
from ktui.tui.views.records.tail.json_columns import (
    MAX_PARSED_BYTES,
    ColumnKey,
    NumberLiteral,
    leaf_fields,
    parse_json_object,
)
lazy from ktui.adapters.records.queries.field_reader import FieldReader

_TYPE_COLUMN: Final = "record"
"""The title of the column that shows the type of each record."""
_MAX_CELL_LENGTH: Final = 400
_LAST_FIELD: Final = re.compile(r"[^\s,]*$")


def value_object(record: Record, decoder: Decoder, *, with_type: bool = True) -> Mapping[str, object] | None:
    """Return the fields of the record's value, or None if it is not a small JSON object."""
    value = record.value
    if value is None or record.cut:
        return None
    has_format = decoder.has_format(record, RecordPart.VALUE)
    # Most of a Connect envelope is its schema.
    if len(value) > MAX_PARSED_BYTES and not (has_format and value[:1] == b"{"):
        return None
    if not has_format and decoder.is_plain(record.topic, record.headers):
        return parse_json_object(decode_text(value)) if value[:1] == b"{" else None
    decoded = decoder.read_part(record, RecordPart.VALUE)
    is_small = decoded.is_by_schema or len(decoded.text) <= MAX_PARSED_BYTES
    fields = parse_json_object(decoded.text) if decoded.is_json and is_small else None
    has_type = fields is not None and decoded.type_name and with_type
    return {_TYPE_COLUMN: decoded.short_type, **(fields or {})} if has_type else fields


def read_fields(
    records: Sequence[Record], fields: Sequence[RecordField], decoder: Decoder
) -> list[dict[ColumnKey, object]]:
    """Return the fields of each record as `ktui tail --fields` reads them, without those that it lacks."""
    if not (fields and records):
        return [{} for _ in records]

    rows = (
        row
        for columns in FieldReader(fields, decoder).columns(records)
        for row in zip(*(column.selected() for column in columns), strict=True)
    )
    return [
        {
            field: _cell_value(value, record)
            for field, value in zip(fields, row, strict=True)
            if value is not Absence.MISSING
        }
        for record, row in zip(records, rows, strict=True)
    ]


def _cell_value(value: Selected, record: Record) -> object:
    if isinstance(value, Absence):
        return "(too large)" if record.cut else f"({value.value})"
    if isinstance(value, tuple):
        return f"[{','.join(value)}]"[:_MAX_CELL_LENGTH]
    if value.startswith('"'):
        return json.loads(value)[:_MAX_CELL_LENGTH]
    if value == "null":
        return None
    return NumberLiteral(value) if value[-1].isdigit() else value[:_MAX_CELL_LENGTH]


def fields_in_filter(wanted: Filter) -> tuple[RecordField, ...]:
    """Return the value's fields and the headers that a filter names."""
    fields = []
    for leaf in (leaf for condition in wanted.conditions for leaf in leaf_conditions(condition)):
        if isinstance(leaf, JsonCondition) and (path := leaf.expression.path).steps:
            fields.append(RecordField(_format_path(path), "path", path))
        elif isinstance(leaf, HasHeader | HeaderIs | HeaderContains | HeaderMatches) and leaf.name:
            fields.append(RecordField(f"header.{leaf.name}", "header", header=leaf.name))
    return tuple(dict.fromkeys(fields))


def _format_path(path: FieldPath) -> str:
    """Format a path as the user would type it."""
    parts = []
    for step in path.steps:
        match step:
            case RecursiveStep(name):
                parts.append(f"..{name}")
            case WildcardStep():
                parts.append("[]")
            case int():
                parts.append(f"[{step}]")
            case _:
                parts.append(f".{step if re.fullmatch(NAME, step) else json.dumps(step)}")
    return "".join(parts)


def complete_fields(typed: str, records: Sequence[Record], decoder: Decoder) -> list[str]:
    """Return the lists of fields that complete the last one in `typed`, with the fields of these records."""
    head = _LAST_FIELD.sub("", typed, count=1)
    start = typed.removeprefix(head)
    listed = set(re.split(r"[\s,]+", head))
    names = [name for name in dict.fromkeys(_field_names(records, decoder)) if name not in listed]
    found = [name for name in names if name.startswith(start)]
    # Users know a field's name better than the envelope around it.
    found = found or [name for name in names if f".{start.removeprefix('.')}" in name]
    return [head + name for name in found]


def _field_names(records: Sequence[Record], decoder: Decoder) -> Iterator[str]:
    for record in records:
        content = value_object(record, decoder, with_type=False) or {}
        yield from (_format_path(FieldPath(path)) for path, _ in leaf_fields(content))
    for record in records:
        names = (name for name, _ in decoder.masked_headers(record))
        yield from (
            f"header.{name}" for name in names if name.isprintable() and re.fullmatch(r"[^\s,]+", name)
        )
    yield from BUILT_IN_FIELDS
