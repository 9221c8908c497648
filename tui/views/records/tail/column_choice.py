"""Chooses the columns of the record list: the fields that differ, or those that the user has named."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.adapters.records.query_spec import RecordField
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.field_kinds import FieldKind, field_kind, field_rank
from ktui.tui.views.records.tail.json_columns import (
    GAP,
    MAX_COLUMN_WIDTH,
    MIN_REST_WIDTH,
    ColumnKey,
    JsonColumn,
    JsonColumns,
    NumberLiteral,
    Path,
    Row,
    format_json_value,
)
from ktui.widgets.text.fitting import text_width

_RESERVE_FROM_WIDTH: Final = 60
"""The total width from which cells are reserved for the fields that have no column."""
_MIN_JSON_SHARE: Final = 0.8
"""The fraction of the values that must be JSON objects for their fields to get columns."""
_MAX_WHOLE_WIDTH: Final = 16
"""The width up to which a value keeps the prefix that all rows share, and is never cut."""
_MIN_CUT_WIDTH: Final = 10
_MIN_PREFIX_LENGTH: Final = 4
_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d[T ]")
_WHOLE_WORDS: Final = re.compile(r".*[\W_]", re.DOTALL)


def choose_columns(rows: Sequence[Row], room: int, named: Sequence[RecordField] = ()) -> JsonColumns:
    """Choose columns that fit in `room` cells: first the `named` fields, and then those that differ.

    `rows` must not include tombstones, which have no fields.
    """
    objects = [row for row in rows if row.content is not None]
    if not objects or len(objects) < _MIN_JSON_SHARE * len(rows):
        return JsonColumns()
    texts = _texts_by_path(objects)
    repeats_key = frozenset(path for path in texts if all(row.repeats_key(path) for row in objects))
    wanted = list(dict.fromkeys(_column_key(field, texts) for field in named))
    others = [path for path in texts if path not in repeats_key and path not in wanted]
    constants = {path: texts[path][0] for path in others if _is_constant(path, texts[path], objects)}
    if len(constants) == len(others):
        constants = {}
    kinds = {path: field_kind(path[-1], texts[path]) for path in others if path not in constants}
    roots = {path[0] for path in kinds}
    ranked = sorted(
        kinds, key=lambda path: (field_rank(kinds[path], path[0], roots), -len(texts[path]), len(path))
    )

    minor = frozenset(path for path in kinds if kinds[path] is FieldKind.ID_OR_TIME)
    titles = _titles([*texts, *wanted])
    columns: list[JsonColumn] = []
    remaining = room - (MIN_REST_WIDTH if room >= _RESERVE_FROM_WIDTH else 0)
    has_rest = False
    for key in (*wanted, *ranked):
        is_id = key in minor
        if is_id and has_rest:
            break  # The fields that have no column need the space more.
        is_rare = key in kinds and _is_rare(key, len(texts[key]), objects)
        column = None if is_rare else _fitted(_column(key, titles[key], rows, is_shortened=True), remaining)
        if column is not None:
            columns.append(column)
            remaining -= column.width + GAP
        has_rest |= column is None and not is_id

    order: list[ColumnKey] = [*wanted, *sorted(kinds, key=minor.__contains__)]
    columns.sort(key=lambda column: order.index(column.key))
    return JsonColumns(tuple(columns), repeats_key, constants, room, minor)


def chosen_columns(rows: Sequence[Row], room: int, fields: Sequence[RecordField]) -> JsonColumns:
    """Return one column for each of the user's fields. Values are shortened only if they do not fit."""
    titles = _titles(fields)
    columns = tuple(_column(field, titles[field], rows, is_shortened=False) for field in fields)
    if sum(column.width + GAP for column in columns) - GAP > room:
        columns = tuple(_column(field, titles[field], rows, is_shortened=True) for field in fields)
    return JsonColumns(columns, is_chosen=True).widened(rows, room)


def _texts_by_path(rows: Sequence[Row]) -> dict[Path, list[str]]:
    """Return the values of each field, in order of first appearance. A null in place of an object is left out."""
    texts: dict[Path, list[str]] = {}
    for row in rows:
        for key, value in row.values.items():
            if isinstance(key, tuple):
                texts.setdefault(key, []).append(format_json_value(value))
    parents = {path[:length] for path in texts for length in range(1, len(path))}
    return {path: found for path, found in texts.items() if path not in parents}


def _is_constant(path: Path, texts: Sequence[str], rows: Sequence[Row]) -> bool:
    """Return whether a field has one value in several records, and in all that have its enclosing object."""
    is_repeated = len(texts) > 1 and len(set(texts)) == 1
    return is_repeated and len(texts) == sum(row.has_object(path[:-1]) for row in _peers(path, rows))


def _is_rare(path: Path, count: int, rows: Sequence[Row]) -> bool:
    """Return whether too few records have a field for it to get a column."""
    return 2 * count <= len(_peers(path, rows)) or count == 1 < len(rows)


def _peers(path: Path, rows: Sequence[Row]) -> list[Row]:
    """Return the rows of the topics that have a field. That another topic lacks it is no change."""
    topics = {row.topic for row in rows if path in row.values}
    return [row for row in rows if row.topic in topics]


def _column_key(field: RecordField, paths: Mapping[Path, object]) -> ColumnKey:
    """Return the field's path if the values have it, so that the field does not get two columns."""
    steps = field.path.steps if field.source == "path" and field.path is not None else None
    return next((path for path in paths if path == steps), field)


def _titles(keys: Sequence[ColumnKey]) -> dict[ColumnKey, str]:
    """Return the shortest end of each field's name that no other field shares."""
    names = {key: key if isinstance(key, tuple) else _name_parts(key) for key in keys}
    endings = Counter(name[start:] for name in names.values() for start in range(len(name)))
    titles = {}
    for key, name in names.items():
        ends = (name[start:] for start in reversed(range(len(name))))
        titles[key] = ".".join(next((end for end in ends if endings[end] == 1 and end != ("id",)), name))
    return titles


def _name_parts(field: RecordField) -> Path:
    if field.source == "header":
        return "header", field.header
    steps = field.path.steps if field.source == "path" and field.path is not None else ()
    names = tuple(step for step in steps if isinstance(step, str))
    return names if names and names == steps else (field.name.removeprefix(".") or field.name,)


def _column(key: ColumnKey, title: str, rows: Sequence[Row], *, is_shortened: bool) -> JsonColumn:
    """Return a column that is wide enough for its title and for these rows."""
    values = [value for row in rows if (value := row.values.get(key)) is not None]
    is_number = bool(values) and all(isinstance(value, NumberLiteral) for value in values)
    is_text = is_shortened and all(type(value) is str for value in values)
    prefix = _shared_prefix(list(map(str, values))) if is_text else ""
    column = JsonColumn(key, safe(title), 0, is_number, prefix)
    return replace(column, width=max(text_width(column.title), column.needed_width(rows)))


def _shared_prefix(texts: Sequence[str]) -> str:
    """Return the start that long values share. It ends between words, unless the rest would still be too long."""
    longest = max(map(len, texts), default=0)
    if longest <= _MAX_WHOLE_WIDTH:
        return ""
    shared = _common_start(min(texts), max(texts))[: min(map(len, texts)) - 1]
    if date := _DATE.match(texts[0]):
        return date[0] if shared.startswith(date[0]) else ""
    words = match[0] if (match := _WHOLE_WORDS.match(shared)) else ""
    prefix = shared if longest - len(words) >= MAX_COLUMN_WIDTH and len(set(texts)) > 1 else words
    is_sentence = len(set(texts)) == 1 and " " in shared
    return prefix if len(prefix) >= _MIN_PREFIX_LENGTH and not is_sentence else ""


def _fitted(column: JsonColumn, room: int) -> JsonColumn | None:
    """Return the column, cut to the room if its values are long, or None if it does not fit."""
    width = min(room, MAX_COLUMN_WIDTH)
    if column.width <= width:
        return column
    may_cut = column.width > _MAX_WHOLE_WIDTH and width >= _MIN_CUT_WIDTH and not column.is_number
    return replace(column, width=width, is_cut=True) if may_cut else None


def _common_start(first: str, last: str) -> str:
    pairs = enumerate(zip(first, last, strict=False))
    return first[: next((index for index, (one, other) in pairs if one != other), len(first))]
