"""Parses many JSON documents quickly, and selects their fields without changing any number.

A float is held as the bytes of its text. Unlike `ExactFloat`, that needs no Python call for each number.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from enum import Enum, auto
from functools import cache
from json.encoder import encode_basestring
from typing import Any, Final, NamedTuple

from ktui.adapters.common.columns import scatter
from ktui.adapters.parsing.json_fields import ABSENT, FieldPath
from ktui.adapters.records.decoding.json_members import UNREAD, JsonMembers
from ktui.adapters.records.decoding.stray_bytes import repair_json
from ktui.adapters.records.query_spec import Absence, FieldValue

Selected = FieldValue | tuple[str, ...]
"""The value of a field in one record, or its values if it has several."""
_DECODER: Final = json.JSONDecoder(parse_float=str.encode, parse_constant=str)


class CellKind(Enum):
    """What all cells of a column are."""

    TEXT = auto()
    """Strings, without JSON's quotes and escapes."""
    LITERAL = auto()
    """The JSON of numbers, booleans, objects or arrays."""
    SELECTED = auto()
    """Any `Selected` values."""


class FieldColumn(NamedTuple):
    """The values of one field in a batch. Most columns have one type, which spares each cell a decision."""

    kind: CellKind
    cells: Sequence[Any]

    def selected(self) -> Sequence[Selected]:
        """Return the cells as `Selected` values."""
        return list(map(encode_basestring, self.cells)) if self.kind is CellKind.TEXT else self.cells


def merge_columns(parts: Sequence[tuple[Sequence[int], FieldColumn]]) -> FieldColumn:
    """Return one column from parts that each have the indexes of their cells."""
    if len({column.kind for _, column in parts}) == 1:
        return FieldColumn(parts[0][1].kind, scatter([(indexes, column.cells) for indexes, column in parts]))
    return FieldColumn(
        CellKind.SELECTED, scatter([(indexes, column.selected()) for indexes, column in parts])
    )


def parse_document(data: bytes | str | None) -> object:
    """Parse a record's value, or return the `Absence` that says why it has no fields."""
    if data is None:
        return Absence.TOMBSTONE
    try:
        return _DECODER.decode(data if isinstance(data, str) else data.decode(json.detect_encoding(data)))
    except (ValueError, RecursionError):
        return Absence.UNDECODABLE if data else Absence.MISSING


def select(path: FieldPath, document: object) -> Selected:
    """Return what a path selects in a result of `parse_document`."""
    if isinstance(document, Absence):
        return document
    try:
        return one_or_many([_dump(value) for value in path.select(document) if value is not ABSENT])
    except RecursionError:
        return Absence.UNDECODABLE


def select_columns(paths: Sequence[FieldPath], documents: Sequence[Any]) -> list[FieldColumn]:
    """Return what each path selects in JSON texts, or in stored values."""
    members = JsonMembers(documents, paths, str.encode)

    @cache
    def whole(index: int) -> object:
        document = documents[index]
        return parse_document(repair_json(document) if isinstance(document, bytes) else document)

    return [_select_column(path, members, whole) for path in paths]


def _select_column(path: FieldPath, members: JsonMembers, whole: Callable[[int], object]) -> FieldColumn:
    values = members.at(path)
    types = set(map(type, values))
    if types == {str}:
        return FieldColumn(CellKind.TEXT, values)
    if types == {int}:
        return FieldColumn(CellKind.LITERAL, list(map(repr, values)))
    cells = [
        _select_value(value)
        if value is not UNREAD
        else select(
            path, whole(index) if first is UNREAD else {path.steps[0]: first} if first is not ABSENT else {}
        )
        for index, (value, first) in enumerate(zip(values, members.first(path), strict=True))
    ]
    return FieldColumn(CellKind.LITERAL if types <= {int, bytes, bool} else CellKind.SELECTED, cells)


def _select_value(value: object) -> FieldValue:
    try:
        return Absence.MISSING if value is ABSENT else _dump(value)
    except RecursionError:
        return Absence.UNDECODABLE


def one_or_many(values: Sequence[str]) -> Selected:
    """Return the only value, all values, or MISSING."""
    return values[0] if len(values) == 1 else tuple(values) or Absence.MISSING


def _dump(value: object) -> str:
    match value:
        case str():
            return encode_basestring(value)
        case bytes():
            return value.decode()
        case int():
            return str(value).lower()
        case dict():
            return "{" + ",".join([f"{_dump(name)}:{_dump(item)}" for name, item in value.items()]) + "}"
        case list():
            return "[" + ",".join([_dump(item) for item in value]) + "]"
    return "null"
