"""The values of a field in a whole batch, and their selection from JSON documents."""

from collections.abc import Callable, Sequence
from enum import Enum, auto
from functools import cache
from json.encoder import encode_basestring
from typing import Any, NamedTuple

from ktui.adapters.common.columns import scatter
from ktui.adapters.common.parsing.json_fields import ABSENT, FieldPath
from ktui.adapters.records.decoding.json_members import UNREAD, JsonMembers
from ktui.adapters.records.decoding.stray_bytes import repair_json
from ktui.adapters.records.queries.json_values import Selected, dump_value, parse_document, select
from ktui.adapters.records.query_spec import Absence, FieldValue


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
        return Absence.MISSING if value is ABSENT else dump_value(value)
    except RecursionError:
        return Absence.UNDECODABLE
