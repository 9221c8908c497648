"""Shows the fields that a topic's JSON values have in common as columns, and the rest of each value as text."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ktui.frozen import frozen
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Align, Line, Run, Tone
from ktui.widgets.text.fitting import fit, text_width

Path = tuple[str, ...]

LARGEST: Final = 8 << 10
"""The size of the largest value that is parsed. A whole screen of values may arrive ten times per second."""
_DEEPEST: Final = 2
_WIDEST: Final = 24
_GAP: Final = 2
_REST: Final = 12
"""The number of cells reserved for the fields that have no column."""
_ROOMY: Final = 60
"""The total width from which cells are reserved for the fields that have no column."""
_SHARED: Final = 0.8
"""The fraction of the records that must have a field for it to get a column."""
_ENOUGH: Final = 5
"""The number of records needed to conclude that a field always has the same value."""


class Digits(str):
    """A JSON number, kept as its original text."""

    __slots__ = ()


def fields_of(text: str) -> Mapping[str, object] | None:
    """Parse a JSON object, keeping numbers as text. Return None if `text` is not a JSON object."""
    if text[:1] != "{":
        return None
    try:
        found = json.loads(text, parse_int=Digits, parse_float=Digits, parse_constant=Digits)
    except (ValueError, RecursionError):
        return None
    return found if isinstance(found, dict) else None


@frozen
class JsonColumn:
    """A column that shows one field of the records' JSON values."""

    path: Path
    title: str
    width: int
    is_number: bool

    def cell(self, value: object) -> Run:
        """Format a value to the column's width, right-aligned in a numeric column."""
        align = Align.RIGHT if self.is_number else Align.LEFT
        return Run(fit(safe(written(value)), self.width, align))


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
            fit(one.title, one.width, Align.RIGHT if one.is_number else Align.LEFT) for one in self.columns
        )
        return (" " * _GAP).join(titles)

    def cells(self, content: Mapping[str, object], key: str) -> Line:
        """Format a JSON object with each field in its column, followed by the remaining fields if they fit."""
        values = dict(_leaves(content))
        runs: list[Run] = []
        for column in self.columns:
            runs += [column.cell(values.pop(column.path, "")), Run(" " * _GAP)]
        if self.room - self._width < _REST:
            return tuple(runs)
        hidden = {column.path for column in self.columns}
        hidden |= {path for path in self.dropped if _is(values.get(path), key)}
        rest = _without(content, hidden)
        return (*runs, Run(safe(written(rest)), Tone.MUTED)) if rest else tuple(runs)

    @property
    def _width(self) -> int:
        """Return the combined width of the columns, including the gap after each."""
        return sum(column.width + _GAP for column in self.columns)

    def widened(self, contents: Sequence[Mapping[str, object]], room: int) -> JsonColumns:
        """Return the columns widened to fit `contents`, without the trailing columns that then exceed `room`."""
        leaves = [dict(_leaves(content)) for content in contents]
        columns = tuple(replace(one, width=max(one.width, _width(one.path, leaves))) for one in self.columns)
        wide = replace(self, columns=columns, room=room)
        while wide._width - _GAP > room and wide.columns:
            wide = replace(wide, columns=wide.columns[:-1])
        return self if wide == self else wide


def chosen(records: Sequence[tuple[str, Mapping[str, object] | None]], room: int) -> JsonColumns:
    """Choose the columns that fit in `room` cells for the fields that most of the records share.

    Each record is given as its key and its parsed JSON value.
    """
    contents = [dict(_leaves(content)) for _, content in records if content is not None]
    if not contents or len(contents) < _SHARED * len(records):
        return JsonColumns()
    keys = [key for key, content in records if content is not None]
    shared = [path for path in _paths(contents) if _is_shared(path, contents)]
    dropped = frozenset(
        path
        for path in shared
        if all(_is(one.get(path), key) for one, key in zip(contents, keys, strict=True))
    )
    wanted = sorted(
        (path for path in shared if path not in dropped), key=lambda path: _is_constant(path, contents)
    )
    names = [path[-1] for path in shared]
    columns: list[JsonColumn] = []
    left = room + _GAP - (_REST if room >= _ROOMY else 0)
    for path in wanted:
        title = path[-1] if names.count(path[-1]) == 1 and path[-1] != "id" else ".".join(path)
        width = max(text_width(title), _width(path, contents))
        if width <= _WIDEST and width + _GAP <= left:
            is_number = all(isinstance(one.get(path), Digits | None) for one in contents)
            columns.append(JsonColumn(path, safe(title), width, is_number))
            left -= width + _GAP
    order = {path: at for at, path in enumerate(shared)}
    columns.sort(key=lambda column: order[column.path])
    return JsonColumns(tuple(columns), dropped, room)


def written(value: object) -> str:
    """Format a parsed JSON value on one line. Numbers keep their original text, and a top-level string is unquoted."""
    match value:
        case Digits():
            return str(value)
        case None | bool():
            return json.dumps(value)
        case str():
            return value
        case _:
            return _compact(value)


def _compact(value: object) -> str:
    """Format a JSON value on one line, with quoted strings and unquoted field names."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{name}: {_compact(inner)}" for name, inner in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_compact, value)) + "]"
    if isinstance(value, str) and not isinstance(value, Digits):
        return json.dumps(value, ensure_ascii=False)
    return written(value)


def _leaves(content: Mapping[str, object], above: Path = ()) -> Iterator[tuple[Path, object]]:
    """Yield the path and value of each scalar field, down to the maximum column depth."""
    for name, value in content.items():
        path = (*above, name)
        if isinstance(value, dict) and len(path) < _DEEPEST:
            yield from _leaves(value, path)
        elif not isinstance(value, dict | list):
            yield path, value


def _paths(contents: Sequence[Mapping[Path, object]]) -> list[Path]:
    """Return the field paths of all the objects, in order of first appearance."""
    return list(dict.fromkeys(path for content in contents for path in content))


def _is_shared(path: Path, contents: Sequence[Mapping[Path, object]]) -> bool:
    """Return whether enough of the objects have the field for it to get a column."""
    return sum(path in content for content in contents) >= _SHARED * len(contents)


def _is_constant(path: Path, contents: Sequence[Mapping[Path, object]]) -> bool:
    """Return whether the field has the same value in all the objects, given enough of them to judge."""
    return len(contents) >= _ENOUGH and len({written(content.get(path)) for content in contents}) == 1


def _is(value: object, key: str) -> bool:
    """Return whether a field's value is a string that equals the record's key."""
    return isinstance(value, str) and value == key


def _width(path: Path, contents: Sequence[Mapping[Path, object]]) -> int:
    """Return the display width of the field's widest value."""
    found = (text_width(safe(written(content[path]))) for content in contents if path in content)
    return max(found, default=0)


def _without(content: Mapping[str, object], hidden: set[Path], above: Path = ()) -> dict[str, object]:
    """Return a copy of a JSON object without the `hidden` paths, and without nested objects that end up empty."""
    left: dict[str, object] = {}
    for name, value in content.items():
        path = (*above, name)
        if path in hidden:
            continue
        if isinstance(value, dict) and len(path) < _DEEPEST:
            value = _without(value, hidden, path)
            if not value:
                continue
        left[name] = value
    return left
