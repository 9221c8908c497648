"""Parses JSON documents, and selects their fields without changing any number.

A float is held as the bytes of its text. Unlike `ExactFloat`, that needs no Python call for each number.
"""

import json
from collections.abc import Sequence
from json.encoder import encode_basestring
from typing import Final

from ktui.adapters.common.parsing.json_fields import ABSENT, FieldPath
from ktui.adapters.records.query_spec import Absence, FieldValue

Selected = FieldValue | tuple[str, ...]
"""The value of a field in one record, or its values if it has several."""
_DECODER: Final = json.JSONDecoder(parse_float=str.encode, parse_constant=str)


def parse_document(data: bytes | str | None) -> object:
    """Parse a record's value, or return the `Absence` that says why it has no fields."""
    if data is None:
        return Absence.TOMBSTONE
    try:
        return _DECODER.decode(data if isinstance(data, str) else data.decode(json.detect_encoding(data)))
    except ValueError, RecursionError:
        return Absence.UNDECODABLE if data else Absence.MISSING


def select(path: FieldPath, document: object) -> Selected:
    """Return what a path selects in a result of `parse_document`."""
    if isinstance(document, Absence):
        return document
    try:
        return one_or_many([dump_value(value) for value in path.select(document) if value is not ABSENT])
    except RecursionError:
        return Absence.UNDECODABLE


def one_or_many(values: Sequence[str]) -> Selected:
    """Return the only value, all values, or MISSING."""
    return values[0] if len(values) == 1 else tuple(values) or Absence.MISSING


def dump_value(value: object) -> str:
    """Serialize a part of a parsed document as compact JSON. Raises RecursionError."""
    match value:
        case str():
            return encode_basestring(value)
        case bytes():
            return value.decode()
        case int():
            return str(value).lower()
        case dict():
            return (
                "{"
                + ",".join([f"{dump_value(name)}:{dump_value(item)}" for name, item in value.items()])
                + "}"
            )
        case list():
            return "[" + ",".join([dump_value(item) for item in value]) + "]"
    return "null"
