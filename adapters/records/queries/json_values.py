"""Parses many JSON documents quickly, and selects their fields without changing any number.

A float is held as the bytes of its text. Unlike `ExactFloat`, that needs no Python call for each number.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache
from json.encoder import encode_basestring
from operator import itemgetter
from typing import Any, Final, TypedDict

from ktui.adapters.parsing.json_fields import ABSENT, FieldPath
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
    except (ValueError, RecursionError):
        return Absence.UNDECODABLE if data else Absence.MISSING


def parse_documents(values: Sequence[bytes | None], names: frozenset[str] | None) -> list[object]:
    """Apply `parse_document` to each value. Top-level fields other than `names` may be left out."""
    documents, decode = [], _fast_decoder(names)
    for value in values:
        try:
            # msgspec does not validate the text that it skips.
            documents.append(decode((value or b"").decode()))
        except (ValueError, RecursionError):
            documents.append(parse_document(value))
    return documents


@lru_cache(maxsize=16)
def _fast_decoder(names: frozenset[str] | None) -> Callable[[str], object]:
    """Return a strict parser that skips unwanted fields, which is several times faster than building them."""
    from msgspec.json import Decoder

    make_type: Any = TypedDict
    wanted = Any if names is None else make_type("Fields", dict.fromkeys(names, Any), total=False)
    return Decoder(wanted, float_hook=str.encode).decode


def select(path: FieldPath, document: object) -> Selected:
    """Return what a path selects in a result of `parse_document`."""
    if isinstance(document, Absence):
        return document
    try:
        return one_or_many([_dump(value) for value in path.select(document) if value is not ABSENT])
    except RecursionError:
        return Absence.UNDECODABLE


def select_all(path: FieldPath, documents: Sequence[object]) -> Sequence[Selected]:
    """Apply `select` to each document, with a shortcut for a field that all of them have."""
    if path.steps and all(isinstance(step, str) for step in path.steps):
        values: Iterable[Any] = documents
        for step in path.steps:
            values = map(itemgetter(step), values)
        try:
            return [encode_basestring(value) if type(value) is str else _dump(value) for value in values]
        except (KeyError, TypeError, RecursionError):
            pass
    return [select(path, document) for document in documents]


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
