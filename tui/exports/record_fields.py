"""Formats the fields of records, and the rows of a count, as text, CSV and JSON."""

from __future__ import annotations

import json
import re
from collections.abc import Container, Iterable, Sequence
from typing import Final

from ktui.adapters.common.exact_json import ExactFloat
from ktui.adapters.records.queries.json_values import Selected
from ktui.adapters.records.queries.stored_keys import ReadableKey
from ktui.adapters.records.query_spec import Absence, GroupCount, RecordCounts, RecordField
from ktui.tui.exports.csv_table import csv_line

_NEEDS_ESCAPE: Final = re.compile(r"[^ -~]+")
_PLACEHOLDERS: Final = frozenset(f"({absence.value})" for absence in Absence)


def value_label(value: Selected, literals: Container[str] = ()) -> str:
    """Format a value for people. A string keeps its quotes only if it could be mistaken for another value."""
    if isinstance(value, Absence):
        return f"({value.value})"
    if isinstance(value, tuple) or value[0] != '"':
        return _json_text(value)
    text: str = json.loads(value)
    is_ambiguous = text[:1] in ("", '"') or text != text.strip() or text in literals or text in _PLACEHOLDERS
    return value if is_ambiguous else text


def group_labels(group: GroupCount, counts: RecordCounts) -> list[str]:
    """Return the label of each value in a row of a count."""
    gap = f" ({group.intervals:,} empty intervals)" if group.intervals > 1 else ""
    return [
        (value.label if isinstance(value, ReadableKey) else value_label(value, counts.literals)) + gap
        for value in group.values
    ]


def group_cells(group: GroupCount, counts: RecordCounts) -> list[object]:
    """Return the values of a row for sorting and export: numbers as numbers, and anything else as its label."""
    return [
        value_label(value, counts.literals) if (number := _number(value)) is None else number
        for value in group.values
    ]


def field_title(field: RecordField) -> str:
    """Return the title of a field's column in a table."""
    return (field.name.removeprefix(".") or field.name).upper()


def value_json(value: Selected) -> str:
    """Format a value as ASCII JSON. An absent value is null, and several values are an array."""
    return _NEEDS_ESCAPE.sub(lambda match: json.dumps(match[0])[1:-1], _json_text(value))


def fields_json(fields: Sequence[RecordField], row: Iterable[Selected]) -> str:
    """Format a record's fields as a JSON object."""
    pairs = (
        f"{json.dumps(field.name)}: {value_json(value)}" for field, value in zip(fields, row, strict=True)
    )
    return f"{{{', '.join(pairs)}}}"


def fields_csv(row: Iterable[Selected]) -> str:
    """Format a record's fields as CSV. Null and missing values are empty."""
    return csv_line(map(_csv_cell, row))


def _csv_cell(value: Selected) -> object:
    if value is Absence.UNDECODABLE:
        return value_label(value)
    if (number := _number(value)) is not None:
        return number
    text = _json_text(value)
    return text if text[0] in "[{" else json.loads(text)


def _number(value: Selected) -> float | None:
    if not (isinstance(value, str) and value[-1].isdigit()):
        return None
    return int(value) if value.lstrip("-").isdigit() else ExactFloat(value)


def _json_text(value: Selected) -> str:
    if isinstance(value, tuple):
        return f"[{','.join(value)}]"
    return "null" if isinstance(value, Absence) else value
