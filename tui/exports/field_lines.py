"""Formats the chosen fields of a batch of records as lines of text, CSV or JSON."""

import json
from collections.abc import Iterator, Sequence

from ktui.adapters.common.columns import is_printable_ascii, join_rows, map_distinct
from ktui.adapters.common.json_columns import json_strings
from ktui.adapters.records.queries.field_columns import CellKind, FieldColumn
from ktui.adapters.records.queries.field_reader import FieldReader
from ktui.adapters.records.queries.json_values import Selected
from ktui.adapters.records.queries.stored_keys import ReadableKey
from ktui.adapters.records.query_spec import Absence
from ktui.adapters.records.record import Record
from ktui.tui.exports.csv_table import EMPTY_ROW, csv_cells
from ktui.tui.exports.record_fields import has_ambiguous, json_text, unquote, value_json, value_label
from ktui.tui.exports.record_lines import Lines
from ktui.tui.text.sanitise import safe_all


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
    if column.kind is CellKind.LITERAL or (column.kind is CellKind.TEXT and not has_ambiguous(column.cells)):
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
    text = json_text(value)
    return "" if text == "null" else unquote(text) if text[0] == '"' else text
