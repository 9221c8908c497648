"""Adaptation of conditions to also match schema-decoded keys and values, because users search for the text they see."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import field, replace
from typing import Final

from ktui.adapters.records.filters.conditions import (
    AllOf,
    AnyContains,
    AnyOf,
    Condition,
    JsonHolds,
    KeyContains,
    KeyIs,
    KeyMatches,
    KeyReads,
    KeyStarts,
    ReadJson,
    ReadText,
    ValueContains,
    ValueIs,
    ValueMatches,
    ValueReads,
    Without,
)
from ktui.adapters.records.keys import is_text
from ktui.frozen import frozen


@frozen
class Texts:
    """The functions that decode keys and values with a schema to text. None means that only raw bytes are compared."""

    key: ReadText | None = field(default=None, compare=False, repr=False)
    value: ReadText | None = field(default=None, compare=False, repr=False)
    all_keys: bool = False
    """True if a schema file applies to every key, not only to keys that carry a schema ID."""
    all_values: bool = False


NO_TEXTS: Final = Texts()


def reading_by(condition: Condition, read: ReadJson, texts: Texts = NO_TEXTS) -> Condition:
    """Return a copy of a condition that decodes JSON values with `read`, and key and value text with `texts`."""
    match condition:
        case JsonHolds():
            return replace(condition, read=read)
        case KeyIs(bytes() as key) | KeyStarts(key) | KeyContains(key) if texts.key is not None and is_text(
            key
        ):
            return KeyReads(condition, texts.key, texts.all_keys)
        case KeyMatches() if texts.key is not None:
            return KeyReads(condition, texts.key, texts.all_keys)
        case AnyContains() if texts.key is not None and texts.value is not None:
            in_keys = KeyReads(condition, texts.key, texts.all_keys)
            return ValueReads(in_keys, texts.value, texts.all_values)
        case ValueIs(bytes()) | ValueContains() | ValueMatches() if texts.value is not None:
            return ValueReads(condition, texts.value, texts.all_values)
        case Without():
            return Without(reading_by(condition.inner, read, texts))
        case AllOf() | AnyOf():
            return replace(condition, parts=tuple(reading_by(part, read, texts) for part in condition.parts))
    return condition


def leaves_of(condition: Condition) -> Iterator[Condition]:
    """Yield the individual conditions inside a negation, conjunction or disjunction, recursively."""
    match condition:
        case Without():
            yield from leaves_of(condition.inner)
        case AllOf() | AnyOf():
            for part in condition.parts:
                yield from leaves_of(part)
        case ValueReads(KeyReads() as inner):
            yield from (condition, inner)
        case _:
            yield condition
