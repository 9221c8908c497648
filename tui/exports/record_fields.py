"""Formats the fields of records, and the rows of a count, as text, CSV and JSON."""

from __future__ import annotations

import json
from collections.abc import Container, Iterator, Sequence
from operator import itemgetter
from typing import Final

from ktui.adapters.common.columns import is_printable_ascii, join_rows, map_distinct
from ktui.adapters.common.exact_json import ExactFloat
from ktui.adapters.common.json_columns import ascii_json, json_strings
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.json_values import CellKind, FieldColumn, Selected
from ktui.adapters.records.queries.stored_keys import ReadableKey
from ktui.adapters.records.query_spec import Absence, GroupCount, RecordCounts, RecordField
from ktui.adapters.records.record import Record
from ktui.tui.exports.csv_table import EMPTY_ROW, csv_cells
from ktui.tui.exports.record_lines import Lines
from ktui.tui.text.sanitise import safe_all

_PLACEHOLDERS: Final = frozenset(f"({absence.value})" for absence in Absence)


def value_label(value: Selected, literals: Container[str] = ()) -> str:
    """Format a value for people. A string keeps its quotes only if it could be mistaken for another value."""
    if isinstance(value, Absence):
        return f"({value.value})"
    if isinstance(value, tuple) or value[0] != '"':
        return _json_text(value)
    text = _unquote(value)
    return value if text in literals or _has_ambiguous([text]) else text


def _has_ambiguous(texts: Sequence[str]) -> bool:
    """Return whether any of the strings needs its quotes."""
    if not all(texts) or list(map(str.strip, texts)) != list(texts):
        return True
    starts = set(map(itemgetter(0), texts))
    return '"' in starts or ("(" in starts and not _PLACEHOLDERS.isdisjoint(texts))


def _unquote(value: str) -> str:
    return str(json.loads(value)) if "\\" in value else value[1:-1]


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
    return ascii_json(_json_text(value))


def field_text_lines(records: Sequence[Record], reader: FieldReader, *, is_terminal: bool) -> Iterator[Lines]:
    """Format the fields of each record as labels that are separated by tabs."""
    for columns in reader.columns(records):
        yield _join("\t", [safe_all(_labels(column, is_terminal=is_terminal)) for column in columns])


def field_csv_lines(
    records: Sequence[Record], reader: FieldReader, *, is_terminal: bool = False
) -> Iterator[Lines]:
    """Format the fields of each record as CSV. Null and missing values are empty."""
    for columns in reader.columns(records):
        cells = [
            csv_cells(map_distinct(_csv_text, each.cells) if each.kind is CellKind.SELECTED else each.cells)
            for each in columns
        ]
        if len(cells) == 1:
            cells = [[cell or EMPTY_ROW for cell in cells[0]]]
        yield _join(",", list(map(safe_all, cells)) if is_terminal else cells)


def field_json_lines(records: Sequence[Record], reader: FieldReader) -> Iterator[Lines]:
    """Format the fields of each record as a JSON object."""
    names = [
        f"{', ' if index else '{'}{json.dumps(field.name)}: " for index, field in enumerate(reader.fields)
    ]
    for columns in reader.columns(records):
        count = len(columns[0].cells)
        members = [each for pair in zip(names, map(_json_cells, columns), strict=True) for each in pair]
        yield Lines(join_rows([*members, "}\n"], count), count)


def _join(separator: str, columns: Sequence[Sequence[str]]) -> Lines:
    separated = [each for column in columns for each in (column, separator)]
    return Lines(join_rows([*separated[:-1], "\n"], len(columns[0])), len(columns[0]))


def _labels(column: FieldColumn, *, is_terminal: bool) -> Sequence[str]:
    if column.kind is CellKind.LITERAL or (column.kind is CellKind.TEXT and not _has_ambiguous(column.cells)):
        return column.cells
    if is_terminal:
        return [
            each.label if isinstance(each, ReadableKey) else value_label(each) for each in column.selected()
        ]
    return map_distinct(value_label, column.selected())


def _json_cells(column: FieldColumn) -> Sequence[str]:
    if column.kind is CellKind.TEXT:
        return json_strings(column.cells)
    if column.kind is CellKind.LITERAL and is_printable_ascii("".join(column.cells)):
        return column.cells
    return map_distinct(value_json, column.cells)


def _csv_text(value: Selected) -> str:
    if value is Absence.UNDECODABLE:
        return value_label(value)
    text = _json_text(value)
    return "" if text == "null" else _unquote(text) if text[0] == '"' else text


def _number(value: Selected) -> float | None:
    if not (isinstance(value, str) and value[-1].isdigit()):
        return None
    return int(value) if value.lstrip("-").isdigit() else ExactFloat(value)


def _json_text(value: Selected) -> str:
    if isinstance(value, tuple):
        return f"[{','.join(value)}]"
    return "null" if isinstance(value, Absence) else value
