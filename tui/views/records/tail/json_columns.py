"""Shows the fields of JSON values as columns, and the rest of each value as text."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import field, replace
from typing import Final, NamedTuple

from ktui.adapters.records.query_spec import RecordField
from ktui.frozen import frozen
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Align, Line, TextRun, Tone
from ktui.widgets.text.fitting import cut_start, fit, text_width

Path = tuple[str, ...]
type ColumnKey = Path | RecordField
"""A field that was found in the values, or one that the user or the filter has named."""

MAX_PARSED_BYTES: Final = 8 << 10
"""The size of the largest value that is parsed. A whole screen of values may arrive ten times per second."""
MAX_COLUMN_WIDTH: Final = 24
GAP: Final = 2
MIN_REST_WIDTH: Final = 12
"""The number of cells needed to show the fields that have no column."""
_MAX_DEPTH: Final = 6
_MIN_COLUMN_WIDTH: Final = 4
_MAX_SHOWN_DEPTH: Final = 50
"""The JSON parser accepts more levels than a recursive function can format."""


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


class Row(NamedTuple):
    """The fields of one record, as they are displayed."""

    topic: str
    key: str
    content: Mapping[str, object] | None
    """The value, or None if it is not a small JSON object."""
    values: Mapping[ColumnKey, object]

    @classmethod
    def of(
        cls, topic: str, key: str, content: Mapping[str, object] | None, named: Mapping[ColumnKey, object]
    ) -> Row:
        """Create a row with every field of `content`, and with the values of the named fields."""
        values: dict[ColumnKey, object] = dict(leaf_fields(content or {}))
        values.update(named)
        return cls(topic, key, content, values)

    def repeats_key(self, path: Path) -> bool:
        """Return whether a field's value equals the record's key."""
        value = self.values.get(path)
        return isinstance(value, str) and value == self.key

    def has_object(self, path: Path) -> bool:
        """Return whether the value has an object at this path."""
        found: object = self.content
        for name in path:
            found = found.get(name) if isinstance(found, dict) else None
        return isinstance(found, dict)


@frozen
class JsonColumn:
    """A column that shows one field of the records."""

    key: ColumnKey
    title: str
    width: int
    is_number: bool
    prefix: str = ""
    """The start that all values shared when the column was chosen. An ellipsis replaces it."""
    is_cut: bool = False
    """Whether the values were already too long when the column was chosen, so that it never grows."""

    @property
    def align(self) -> Align:
        return Align.RIGHT if self.is_number else Align.LEFT

    def text(self, row: Row) -> str:
        """Format the row's value, or return an empty string if it has none."""
        text = format_json_value(row.values.get(self.key, ""))
        is_shortened = self.prefix and text.startswith(self.prefix) and text != self.prefix
        return safe(f"…{text.removeprefix(self.prefix)}" if is_shortened else text)

    def needed_width(self, rows: Sequence[Row]) -> int:
        """Return the display width of the widest value."""
        return max((text_width(self.text(row)) for row in rows), default=0)


@frozen
class JsonColumns:
    """The set of columns that JSON values are displayed in."""

    columns: tuple[JsonColumn, ...] = ()
    repeats_key: frozenset[Path] = frozenset()
    """The fields that are hidden wherever they only repeat the record's key."""
    constants: Mapping[Path, str] = field(default_factory=dict)
    """The fields that are hidden wherever they have their usual value."""
    room: int = 0
    """The width available for the columns and the rest of a value, in cells."""
    minor: frozenset[Path] = frozenset()
    """The IDs and timestamps, which follow the other fields that have no column."""
    is_chosen: bool = False
    """Whether the user has chosen the columns. They then all stay, and nothing else is shown."""

    def __bool__(self) -> bool:
        return bool(self.columns or self.constants)

    @property
    def named_fields(self) -> list[RecordField]:
        return [column.key for column in self.columns if isinstance(column.key, RecordField)]

    def heading(self) -> str:
        """Return the column titles as one aligned line."""
        titles = (fit(cut_start(each.title, each.width), each.width, each.align) for each in self.columns)
        return (" " * GAP).join(titles)

    def cells(self, row: Row) -> Line:
        """Format a row with each field in its column, followed by the remaining fields if they fit."""
        texts = [column.text(row) for column in self.columns]
        aligned = (fit(text, each.width, each.align) for text, each in zip(texts, self.columns, strict=True))
        cells = TextRun((" " * GAP).join(aligned))
        if self.is_chosen or row.content is None:
            return (cells,)
        if not any(texts):  # A record of another type would otherwise be blank.
            return (TextRun(safe(format_json_value(self._rest(row) or row.content))),)
        rest = self._rest(row) if self.room - self.field_width >= MIN_REST_WIDTH else None
        return (cells, TextRun(" " * GAP + safe(format_json_value(rest)), Tone.MUTED)) if rest else (cells,)

    def _rest(self, row: Row) -> Mapping[str, object]:
        """Return the row's fields that have no column and tell something."""
        hidden = {column.key for column in self.columns} | set(filter(row.repeats_key, self.repeats_key))
        hidden.update(
            path
            for path, usual in self.constants.items()
            if path in row.values and format_json_value(row.values[path]) == usual
        )
        return _without(row.content or {}, hidden, self.minor)

    @property
    def field_width(self) -> int:
        """Return the combined width of the columns, including the gap after each."""
        return sum(column.width + GAP for column in self.columns)

    def widened(self, rows: Sequence[Row], room: int) -> JsonColumns:
        """Return the columns widened to fit `rows`, as far as `room` allows."""
        widths = [max(column.width, self._wanted_width(column, rows, room)) for column in self.columns]
        while widths and sum(widths) + GAP * (len(widths) - 1) > room:
            if not self.is_chosen:
                widths.pop()
            elif (widest := max(widths)) > _MIN_COLUMN_WIDTH:
                widths[widths.index(widest)] -= 1
            else:
                break
        columns = (replace(column, width=width) for column, width in zip(self.columns, widths, strict=False))
        wide = replace(self, columns=tuple(columns), room=room)
        return self if wide == self else wide

    def _wanted_width(self, column: JsonColumn, rows: Sequence[Row], room: int) -> int:
        if column.is_cut:
            return column.width
        return min(column.needed_width(rows), room if self.is_chosen else MAX_COLUMN_WIDTH)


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


def leaf_fields(content: Mapping[str, object], parent: Path = ()) -> Iterator[tuple[Path, object]]:
    """Yield the path and value of each field that is not an object, down to the maximum column depth."""
    for name, value in content.items():
        path = (*parent, name)
        if isinstance(value, dict) and len(path) < _MAX_DEPTH:
            yield from leaf_fields(value, path)
        else:
            yield path, value


def _without(
    content: Mapping[str, object], hidden: set[ColumnKey], minor: frozenset[Path], parent: Path = ()
) -> dict[str, object]:
    """Return a JSON object with the `minor` paths last, and without the `hidden` ones or emptied objects."""
    remaining: dict[str, object] = {}
    for name, value in sorted(content.items(), key=lambda item: (*parent, item[0]) in minor):
        path = (*parent, name)
        if path in hidden:
            continue
        if isinstance(value, dict) and len(path) < _MAX_DEPTH:
            value = _without(value, hidden, minor, path)
            if not value:
                continue
        remaining[name] = value
    return remaining
