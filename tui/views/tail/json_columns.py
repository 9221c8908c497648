"""Shows the fields that a topic's JSON values have in common as columns, and the rest of each value as text."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.frozen import frozen
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import fit, text_width

Path = tuple[str, ...]

MAX_PARSED_BYTES: Final = 8 << 10
"""The size of the largest value that is parsed. A whole screen of values may arrive ten times per second."""
_MAX_DEPTH: Final = 2
_MAX_COLUMN_WIDTH: Final = 24
_GAP: Final = 2
_MIN_REST_WIDTH: Final = 12
"""The number of cells reserved for the fields that have no column."""
_RESERVE_FROM_WIDTH: Final = 60
"""The total width from which cells are reserved for the fields that have no column."""
_MIN_SHARE: Final = 0.8
"""The fraction of the records that must have a field for it to get a column."""
_MIN_CONSTANT_SAMPLES: Final = 5
"""The number of records needed to conclude that a field always has the same value."""
_MAX_SHOWN_DEPTH: Final = 50
"""The JSON parser accepts more levels than a recursive function can format."""
_OPERATION: Final = ("op",)
"""The field that says whether a Debezium event is an insert, an update or a delete. It follows the whole row."""


class NumberLiteral(str):
    """A JSON number, kept as its original text."""

    __slots__ = ()


def parse_json_object(text: str) -> Mapping[str, object] | None:
    """Parse a JSON object, keeping numbers as text. Return None if `text` is not a JSON object."""
    if text[:1] != "{":
        return None
    try:
        parsed = json.loads(
            text, parse_int=NumberLiteral, parse_float=NumberLiteral, parse_constant=NumberLiteral
        )
    except ValueError, RecursionError:
        return None
    return parsed if isinstance(parsed, dict) else None


@frozen
class JsonColumn:
    """A column that shows one field of the records' JSON values."""

    path: Path
    title: str
    width: int
    is_number: bool

    def cell(self, value: object) -> TextRun:
        """Format a value to the column's width, right-aligned in a numeric column."""
        align = Align.RIGHT if self.is_number else Align.LEFT
        return TextRun(fit(safe(format_json_value(value)), self.width, align))


@frozen
class JsonColumns:
    """The set of columns that JSON values are displayed in.

    `dropped` holds the fields that are hidden because they only repeat the record's key.
    """

    columns: tuple[JsonColumn, ...] = ()
    dropped: frozenset[Path] = frozenset()
    room: int = 0
    """The width available for the columns and the rest of a value, in cells."""

    def __bool__(self) -> bool:
        return bool(self.columns)

    def heading(self) -> str:
        """Return the column titles as one aligned line."""
        titles = (
            fit(column.title, column.width, Align.RIGHT if column.is_number else Align.LEFT)
            for column in self.columns
        )
        return (" " * _GAP).join(titles)

    def cells(self, content: Mapping[str, object], key: str) -> Line:
        """Format a JSON object with each field in its column, followed by the remaining fields if they fit."""
        values = dict(_scalar_fields(content))
        runs: list[TextRun] = []
        for column in self.columns:
            runs += [column.cell(values.pop(column.path, "")), TextRun(" " * _GAP)]
        if self.room - self.field_width < _MIN_REST_WIDTH:
            return tuple(runs)
        hidden = {column.path for column in self.columns}
        hidden |= {path for path in self.dropped if _equals_key(values.get(path), key)}
        rest = _remove_fields(content, hidden)
        return (*runs, TextRun(safe(format_json_value(rest)), Tone.MUTED)) if rest else tuple(runs)

    @property
    def field_width(self) -> int:
        """Return the combined width of the columns, including the gap after each."""
        return sum(column.width + _GAP for column in self.columns)

    def widened(self, contents: Sequence[Mapping[str, object]], room: int) -> JsonColumns:
        """Return the columns widened to fit `contents`, without the trailing columns that then exceed `room`."""
        leaves = [dict(_scalar_fields(content)) for content in contents]
        columns = tuple(
            replace(column, width=max(column.width, _field_width(column.path, leaves)))
            for column in self.columns
        )
        wide = replace(self, columns=columns, room=room)
        while wide.field_width - _GAP > room and wide.columns:
            wide = replace(wide, columns=wide.columns[:-1])
        return self if wide == self else wide


def choose_columns(records: Sequence[tuple[str, Mapping[str, object] | None]], room: int) -> JsonColumns:
    """Choose the columns that fit in `room` cells for the fields that most of the records share.

    Each record is given as its key and its parsed JSON value.
    """
    contents = [dict(_scalar_fields(content)) for _, content in records if content is not None]
    if not contents or len(contents) < _MIN_SHARE * len(records):
        return JsonColumns()
    keys = [key for key, content in records if content is not None]
    shared = [path for path in _distinct_paths(contents) if _is_shared(path, contents)]
    dropped = frozenset(
        path
        for path in shared
        if all(_equals_key(fields.get(path), key) for fields, key in zip(contents, keys, strict=True))
    )
    candidates = sorted(
        (path for path in shared if path not in dropped),
        key=lambda path: (_is_constant(path, contents), path != _OPERATION),
    )
    names = [path[-1] for path in shared]
    columns: list[JsonColumn] = []
    remaining = room + _GAP - (_MIN_REST_WIDTH if room >= _RESERVE_FROM_WIDTH else 0)
    for path in candidates:
        title = path[-1] if names.count(path[-1]) == 1 and path[-1] != "id" else ".".join(path)
        width = max(text_width(title), _field_width(path, contents))
        if width <= _MAX_COLUMN_WIDTH and width + _GAP <= remaining:
            is_number = all(isinstance(fields.get(path), NumberLiteral | None) for fields in contents)
            columns.append(JsonColumn(path, safe(title), width, is_number))
            remaining -= width + _GAP
    order = {path: index for index, path in enumerate(shared)}
    columns.sort(key=lambda column: order[column.path])
    return JsonColumns(tuple(columns), dropped, room)


def format_json_value(value: object) -> str:
    """Format a parsed JSON value on one line. Numbers keep their original text, and a top-level string is unquoted."""
    match value:
        case NumberLiteral():
            return str(value)
        case None | bool():
            return json.dumps(value)
        case str():
            return value
        case _:
            return _format_nested(value)


def _format_nested(value: object, depth: int = 0) -> str:
    """Format a JSON value on one line, with quoted strings and unquoted field names."""
    if depth > _MAX_SHOWN_DEPTH:
        return "…"
    if isinstance(value, dict):
        fields = (f"{name}: {_format_nested(inner, depth + 1)}" for name, inner in value.items())
        return "{" + ", ".join(fields) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(_format_nested(inner, depth + 1) for inner in value) + "]"
    if isinstance(value, str) and not isinstance(value, NumberLiteral):
        return json.dumps(value, ensure_ascii=False)
    return format_json_value(value)


def _scalar_fields(content: Mapping[str, object], parent: Path = ()) -> Iterator[tuple[Path, object]]:
    """Yield the path and value of each scalar field, down to the maximum column depth."""
    for name, value in content.items():
        path = (*parent, name)
        if isinstance(value, dict) and len(path) < _MAX_DEPTH:
            yield from _scalar_fields(value, path)
        elif not isinstance(value, dict | list):
            yield path, value


def _distinct_paths(contents: Sequence[Mapping[Path, object]]) -> list[Path]:
    """Return the field paths of all the objects, in order of first appearance."""
    return list(dict.fromkeys(path for content in contents for path in content))


def _is_shared(path: Path, contents: Sequence[Mapping[Path, object]]) -> bool:
    """Return whether enough of the objects have the field for it to get a column."""
    return sum(path in content for content in contents) >= _MIN_SHARE * len(contents)


def _is_constant(path: Path, contents: Sequence[Mapping[Path, object]]) -> bool:
    """Return whether the field has the same value in all the objects, given enough of them to judge."""
    return (
        len(contents) >= _MIN_CONSTANT_SAMPLES
        and len({format_json_value(content.get(path)) for content in contents}) == 1
    )


def _equals_key(value: object, key: str) -> bool:
    """Return whether a field's value is a string that equals the record's key."""
    return isinstance(value, str) and value == key


def _field_width(path: Path, contents: Sequence[Mapping[Path, object]]) -> int:
    """Return the display width of the field's widest value."""
    widths = (text_width(safe(format_json_value(content[path]))) for content in contents if path in content)
    return max(widths, default=0)


def _remove_fields(content: Mapping[str, object], hidden: set[Path], parent: Path = ()) -> dict[str, object]:
    """Return a copy of a JSON object without the `hidden` paths, and without nested objects that end up empty."""
    remaining: dict[str, object] = {}
    for name, value in content.items():
        path = (*parent, name)
        if path in hidden:
            continue
        if isinstance(value, dict) and len(path) < _MAX_DEPTH:
            value = _remove_fields(value, hidden, path)
            if not value:
                continue
        remaining[name] = value
    return remaining
