"""Formats the value of a field, and the rows of a count, for people and for export."""

import json
from collections.abc import Container, Sequence
from operator import itemgetter
from typing import Final

from ktui.adapters.common.exact_json import ExactFloat
from ktui.adapters.common.json_columns import ascii_json
from ktui.adapters.records.queries.json_values import Selected
from ktui.adapters.records.queries.stored_keys import ReadableKey
from ktui.adapters.records.query_spec import Absence, GroupCount, RecordCounts, RecordField

_PLACEHOLDERS: Final = frozenset(f"({absence.value})" for absence in Absence)


def value_label(value: Selected, literals: Container[str] = ()) -> str:
    """Format a value for people. A string keeps its quotes only if it could be mistaken for another value."""
    if isinstance(value, Absence):
        return f"({value.value})"
    if isinstance(value, tuple) or value[0] != '"':
        return json_text(value)
    text = unquote(value)
    return value if text in literals or has_ambiguous([text]) else text


def has_ambiguous(texts: Sequence[str]) -> bool:
    """Return whether any of the strings needs its quotes."""
    if not all(texts) or list(map(str.strip, texts)) != list(texts):
        return True
    starts = set(map(itemgetter(0), texts))
    return '"' in starts or ("(" in starts and not _PLACEHOLDERS.isdisjoint(texts))


def unquote(value: str) -> str:
    """Return the text of a JSON string."""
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
    return ascii_json(json_text(value))


def _number(value: Selected) -> float | None:
    if not (isinstance(value, str) and value[-1].isdigit()):
        return None
    return int(value) if value.lstrip("-").isdigit() else ExactFloat(value)


def json_text(value: Selected) -> str:
    """Return a value as JSON. An absent value is null, and several values are an array."""
    if isinstance(value, tuple):
        return f"[{','.join(value)}]"
    return "null" if isinstance(value, Absence) else value
