"""Attaches a caller's own decoding functions to conditions. A tail uses `records/matching/` instead."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import field, replace
from typing import Final

from ktui.adapters.records.filters.conditions import (
    AllOf,
    AnyContains,
    AnyOf,
    Condition,
    DecodedKeyCondition,
    DecodedValueCondition,
    DisplayedCondition,
    JsonCondition,
    KeyContains,
    KeyIs,
    KeyMatches,
    KeyStarts,
    Negation,
    ReadJson,
    ReadText,
    ValueContains,
    ValueIs,
    ValueMatches,
)
from ktui.adapters.records.keys import is_text_key
from ktui.frozen import frozen


@frozen
class TextDecoders:
    """The functions that decode keys and values with a schema to text. None means that only raw bytes are compared."""

    key: ReadText | None = field(default=None, compare=False, repr=False)
    value: ReadText | None = field(default=None, compare=False, repr=False)
    all_keys: bool = False
    """True if a schema file applies to every key, not only to keys that carry a schema ID."""
    all_values: bool = False


NO_TEXT_DECODERS: Final = TextDecoders()


def apply_decoders(condition: Condition, read: ReadJson, texts: TextDecoders = NO_TEXT_DECODERS) -> Condition:
    """Return a copy of a condition that decodes JSON values with `read`, and key and value text with `texts`."""
    match condition:
        case JsonCondition():
            return replace(condition, read=read)
        case KeyIs(bytes() as key) | KeyStarts(key) | KeyContains(key) if (
            texts.key is not None and is_text_key(key)
        ):
            return DecodedKeyCondition(condition, texts.key, texts.all_keys)
        case KeyMatches() if texts.key is not None:
            return DecodedKeyCondition(condition, texts.key, texts.all_keys)
        case AnyContains() if texts.key is not None and texts.value is not None:
            in_keys = DecodedKeyCondition(condition, texts.key, texts.all_keys)
            return DecodedValueCondition(in_keys, texts.value, texts.all_values)
        case ValueIs(bytes()) | ValueContains() | ValueMatches() if texts.value is not None:
            return DecodedValueCondition(condition, texts.value, texts.all_values)
        case Negation():
            return Negation(apply_decoders(condition.inner, read, texts))
        case AllOf() | AnyOf():
            return replace(
                condition, parts=tuple(apply_decoders(part, read, texts) for part in condition.parts)
            )
    return condition


def leaf_conditions(condition: Condition) -> Iterator[Condition]:
    """Yield the individual conditions inside a negation, conjunction or disjunction, recursively."""
    match condition:
        case Negation() | DisplayedCondition():
            yield from leaf_conditions(condition.inner)
        case AllOf() | AnyOf():
            for part in condition.parts:
                yield from leaf_conditions(part)
        case DecodedValueCondition(DecodedKeyCondition() as inner):
            yield from (condition, inner)
        case _:
            yield condition
