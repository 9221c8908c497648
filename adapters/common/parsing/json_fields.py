"""Evaluates conditions on the fields of JSON values, such as `.customer == "c42"`, without side effects or `eval`.

`json_field_syntax.py` parses their paths and literals.
"""

import json
import operator
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from dataclasses import field
from datetime import UTC, tzinfo
from enum import Enum
from typing import Any, Final

from ktui.adapters.common.parsing.comparison import Comparator
from ktui.adapters.common.parsing.safe_regex import safe_search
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
ABSENT: Final = sentinel("ABSENT")
"""The sentinel for a path that matches nothing. It compares equal to null and to nothing else."""


class WildcardStep(Enum):
    """A path step that selects every element of an array."""

    ELEMENT = "[]"


@frozen
class RecursiveStep:
    """A path step that selects all fields with this name at any depth, written `..name`."""

    name: str


type PathStep = str | int | WildcardStep | RecursiveStep
"""One step of a path: a field name, an array index (negative from the end), or a step that selects many values."""


@frozen
class FieldPath:
    """A path into a JSON value, such as `.a.b[0]`. A path without steps selects the whole value."""

    steps: tuple[PathStep, ...]

    def select(self, value: object) -> Sequence[object]:
        """Return the values that the path selects. A field name applied to an array is looked up in each element."""
        found: Sequence[object] = (value,)
        for step in self.steps:
            if type(step) is str and len(found) == 1 and type(only := found[0]) is dict:
                found = [only.get(step, ABSENT)]  # The usual case, which a search runs for every record.
            else:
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
    """A condition that compares a field with a literal, by the rules in `comparison.py`.

    If the path selects several values or an array, one match is enough, but `!=` requires that none is equal.
    """

    path: FieldPath
    sign: str
    """The operator: a key of COMPARISONS, or `!=`."""
    literal: Literal
    typed: str = field(default="", kw_only=True)
    """The literal as it was typed without quotes, because `1.10` and `TRUE` can also be strings."""
    zone: tzinfo | None = field(default=UTC, kw_only=True)
    comparator: Comparator = field(init=False, compare=False, repr=False)

    def __post_init__(self) -> None:
        text = self.literal if isinstance(self.literal, str) else self.typed or json.dumps(self.literal)
        compare = COMPARISONS["==" if self.sign == "!=" else self.sign]
        object.__setattr__(self, "comparator", Comparator(compare, self.literal, text, self.zone))

    def holds(self, value: object) -> bool:
        """Return whether the JSON value satisfies the condition."""
        return bool(self.find(value)) is not (self.sign == "!=")

    def find(self, value: object) -> bool | None:
        """Return the result of `_test_any`, before `!=` negates it. An array that contains null is not null."""
        return _test_any(self.comparator.test, self.path.select(value), opens_arrays=self.literal is not None)


@frozen
class FieldRegexMatch:
    """The condition `.field ~ "regex"`, which searches in the text of a scalar or of an array's elements."""

    path: FieldPath
    pattern: re.Pattern[str]
    is_opposite: bool = False
    """True for `!~`, which requires that none of the selected values matches."""

    def holds(self, value: object) -> bool:
        """Return whether the JSON value satisfies the condition."""
        return bool(self.find(value)) is not self.is_opposite

    def find(self, value: object) -> bool | None:
        """Return the result of `_test_any`, before `!~` negates it."""
        return _test_any(self._search, self.path.select(value), opens_arrays=True)

    def _search(self, value: object) -> bool | None:
        if isinstance(value, str):
            return safe_search(self.pattern, value)
        if isinstance(value, dict):
            return None
        return value is not None and safe_search(self.pattern, str(value).lower())


type Expression = FieldExists | FieldComparison | FieldRegexMatch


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
    except ValueError, RecursionError:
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


def _test_any(
    test: Callable[[object], bool | None], values: Sequence[object], *, opens_arrays: bool
) -> bool | None:
    """Return True if any value passes the test, or else None if any could not be compared, or else False."""
    result: bool | None = False
    pending = [*values]
    while pending:
        value = pending.pop()
        if opens_arrays and isinstance(value, list):
            pending += value
        elif outcome := test(None if value is ABSENT else value):
            return True
        elif outcome is None:
            result = None
    return result
