"""Walks nested conditions: gives them a shared JSON reader, and lists their leaves."""

from collections.abc import Iterator
from dataclasses import replace

from ktui.adapters.records.filters.conditions import (
    AllOf,
    AnyOf,
    Condition,
    DisplayedCondition,
    JsonCondition,
    Negation,
    ReadJson,
)


def with_json_reader(condition: Condition, read: ReadJson) -> Condition:
    """Return a copy of a condition that parses JSON values with `read`."""
    match condition:
        case JsonCondition():
            return replace(condition, read=read)
        case Negation():
            return Negation(with_json_reader(condition.inner, read))
        case AllOf() | AnyOf():
            return replace(condition, parts=tuple(with_json_reader(part, read) for part in condition.parts))
    return condition


def leaf_conditions(condition: Condition) -> Iterator[Condition]:
    """Yield the individual conditions inside a negation, conjunction or disjunction, recursively."""
    match condition:
        case Negation() | DisplayedCondition():
            yield from leaf_conditions(condition.inner)
        case AllOf() | AnyOf():
            for part in condition.parts:
                yield from leaf_conditions(part)
        case _:
            yield condition
