"""Evaluates conditions on the fields of JSON values, such as `.customer == "c42"`, without side effects or `eval`.

`json_field_syntax.py` parses their paths and literals.
"""

from __future__ import annotations

import json
import operator
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from enum import Enum
from typing import Any, Final

from ktui.adapters.parsing.safe_regex import safe_search
from ktui.aliases import method_aliases
from ktui.frozen import frozen

Literal = str | int | float | bool | None

COMPARISONS: Final[dict[str, Callable[[Any, Any], bool]]] = {
    "==": operator.eq,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
"""The function for each comparison operator. `!=` is evaluated as the negation of `==`."""
ABSENT: Final = object()
"""The sentinel for a path that matches nothing. It compares equal to null and to nothing else."""


class WildcardStep(Enum):
    """A path step that selects every element of an array."""

    ELEMENT = "[]"


@frozen
class RecursiveStep:
    """A path step that selects all fields with this name at any depth, written `..name`."""

    name: str


PathStep = str | int | WildcardStep | RecursiveStep
"""One step of a path: a field name, an array index (negative from the end), or a step that selects many values."""


@method_aliases(of="select")
@frozen
class FieldPath:
    """A path into a JSON value, such as `.a.b[0]`. A path without steps selects the whole value."""

    steps: tuple[PathStep, ...]

    def select(self, value: object) -> Sequence[object]:
        """Return the values that the path selects. A field name applied to an array is looked up in each element."""
        found: Sequence[object] = (value,)
        for step in self.steps:
            found = [inner for outer in found for inner in _apply_step(outer, step)]
        return found


@frozen
class FieldExists:
    """A condition that a field is present and is neither null nor false."""

    path: FieldPath

    def holds(self, value: object) -> bool:
        """Return whether the JSON value satisfies the condition."""
        return any(
            item is not ABSENT and item is not None and item is not False for item in self.path.select(value)
        )


@frozen
class FieldComparison:
    """A condition that compares a field with a literal. Values of different types are simply unequal.

    A numeric string is converted when it is compared with a number, because Protobuf's 64-bit integers and
    decimals are written as strings, and users type `"5"`. If the path selects several values, one match is
    enough, but `!=` requires that none is equal.
    """

    path: FieldPath
    sign: str
    """The operator: a key of COMPARISONS, or `!=`."""
    literal: Literal

    def holds(self, value: object) -> bool:
        """Return whether the JSON value satisfies the condition."""
        if self.sign == "!=":
            return not any(self._compare(found, "==") for found in self.path.select(value))
        return any(self._compare(found, self.sign) for found in self.path.select(value))

    def _compare(self, value: object, operator_symbol: str) -> bool:
        """Return the result of comparing one selected value with the literal."""
        if value is ABSENT:
            value = None
        literal: object = self.literal
        if isinstance(value, str) and type(literal) in (int, float):
            value = try_parse_json(value)
        elif isinstance(literal, str) and type(value) in (int, float):
            literal = try_parse_json(literal)
        if not _have_same_json_type(value, literal):
            return False
        if value is None or isinstance(value, bool):
            return operator_symbol == "==" and value == literal
        return COMPARISONS[operator_symbol](value, literal)


@frozen
class FieldRegexMatch:
    """The condition `.field ~ "regex"`, which searches anywhere in a string or in the text of a number."""

    path: FieldPath
    pattern: re.Pattern[str]
    is_opposite: bool = False
    """True for `!~`, which requires that none of the selected values matches."""

    def holds(self, value: object) -> bool:
        """Return whether the JSON value satisfies the condition."""
        texts = (str(item) if type(item) in (int, float) else item for item in self.path.select(value))
        has_match = any(isinstance(text, str) and safe_search(self.pattern, text) for text in texts)
        return has_match is not self.is_opposite


Expression = FieldExists | FieldComparison | FieldRegexMatch


class EvaluationPendingError(Exception):
    """Raised when a value cannot be evaluated until something has been fetched. Await `over()`, then try again."""

    def __init__(self, over: Callable[[], Awaitable[None]]) -> None:
        super().__init__()
        self.over = over


def try_parse_json(data: bytes | str | None) -> object:
    """Parse JSON, or return ABSENT if the data is empty or invalid."""
    if not data or data[:1] == b"\0":
        return ABSENT  # `json` would take a leading NUL as a sign of another encoding.
    try:
        value: object = json.loads(data)
    except (ValueError, RecursionError):
        return ABSENT
    return value


def _apply_step(value: object, step: PathStep) -> Iterable[object]:
    """Return the values that one path step selects from a JSON value."""
    match step:
        case RecursiveStep(name):
            return _find_recursively(name, value)
        case WildcardStep.ELEMENT:
            return value if isinstance(value, list) else ()
        case int():
            return (value[step] if isinstance(value, list) and -len(value) <= step < len(value) else ABSENT,)
        case str() if isinstance(value, list) and step.isdecimal():
            return _apply_step(value, int(step[:9]))
        case str() if isinstance(value, list) and value:
            return [_get_field(element, step) for element in value]
    return (_get_field(value, step),)


def _get_field(value: object, name: str) -> object:
    """Return an object's field, or ABSENT if it is missing or the value is not an object."""
    return value.get(name, ABSENT) if isinstance(value, dict) else ABSENT


def _find_recursively(name: str, value: object) -> Iterator[object]:
    """Yield the value of every field with this name, at any depth."""
    stack = [value]
    while stack:
        current = stack.pop()
        if isinstance(current, dict):
            if name in current:
                yield current[name]
            stack.extend(current.values())
        elif isinstance(current, list):
            stack.extend(current)


def _have_same_json_type(found: object, literal: object) -> bool:
    """Return whether two values are both booleans, both numbers, both strings or both null."""
    if isinstance(found, bool) or isinstance(literal, bool):
        return isinstance(found, bool) and isinstance(literal, bool)
    if isinstance(literal, int | float):
        return isinstance(found, int | float)
    if isinstance(literal, str):
        return isinstance(found, str)
    return found is None
