"""Tests a field condition against decoded values, and finds out where it does not apply."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from difflib import get_close_matches
from itertools import islice
from typing import Any, Final

from ktui.adapters.common.columns import map_distinct
from ktui.adapters.common.decoded_text import TYPE_FIELD, DecodedText
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.json_fields import (
    ABSENT,
    Expression,
    FieldComparison,
    FieldExists,
    FieldPath,
    FieldRegexMatch,
    PathStep,
    RecursiveStep,
    WildcardStep,
    try_parse_json,
)
from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError
from ktui.adapters.records.decoding.json_members import UNREAD
from ktui.adapters.records.filters.conditions import Verdicts
from ktui.adapters.records.matching.bytes_fields import BytesFieldTest

_MAX_EXAMINED_VALUES: Final = 20
_MAX_PATHS_PER_VALUE: Final = 200
_MAX_DEPTH: Final = 8
_MAX_LISTED_FIELDS: Final = 6


class FieldTest:
    """One field condition, and what the values had at its path."""

    def __init__(self, expression: Expression) -> None:
        self._expression = expression
        self._path = expression.path
        comparison = expression if isinstance(expression, FieldComparison) else None
        self._wants_number = comparison is not None and type(comparison.literal) in (int, float)
        self._is_negative = (comparison is not None and comparison.sign == "!=") or (
            isinstance(expression, FieldRegexMatch) and expression.is_opposite
        )
        self._find = expression.holds if isinstance(expression, FieldExists) else expression.find
        self._on_value = replace(expression, path=FieldPath(()))
        """The expression for a value that has been selected already."""
        self._has_numeric_literal = comparison is not None and _is_numeric(comparison.literal)
        self._bytes = BytesFieldTest.of(expression)
        self._examined = self._uncompared = 0
        self._last_uncompared: Sequence[object] = ()
        self.is_present = self._is_comparable = self._has_envelope = False
        self._headers_to_examine = _MAX_EXAMINED_VALUES
        self._header: str | None = None
        """The name of a header that the path may have been meant for."""
        self._has_type_name = False
        self._paths: dict[tuple[str, ...], bool] = {}
        """The paths in the first values, and whether each held a string of JSON."""

    def holds(self, documents: Sequence[object], stored: bytes, reading: DecodedText | None) -> bool:
        """Test the views of one value: as displayed, and then inside its Connect envelope if it has one."""
        views = documents
        if len(documents) > 1 and self._path.steps:
            views = [document for document in documents if self._select(document)] or documents[:1]
        is_uncompared = True
        for view in views:
            if not self._is_comparable:
                self._observe(view)
            if outcome := self._find(view):
                self._is_comparable |= self.is_present
                return not self._is_negative
            is_uncompared &= outcome is None
        if reading is not None and self._bytes is not None and self._bytes.holds(views, stored, reading):
            self._is_comparable = True
            return not self._is_negative
        # A record is tested again if another condition had to wait.
        if is_uncompared and documents is not self._last_uncompared:
            self._uncompared += 1
            self._last_uncompared = documents
        return self._is_negative

    @property
    def path(self) -> FieldPath:
        return self._path

    @property
    def is_settled(self) -> bool:
        """Return whether further values can add nothing to the explanation, unless they cannot be compared."""
        return self.is_present and self._is_comparable

    def decide(self, values: Sequence[Any], stored: Sequence[Any], reading: DecodedText | None) -> Verdicts:
        """Return the verdicts for what the documents of a batch have at the path."""
        outcomes = self._find_all(values)
        if reading is not None:
            if self._path.steps == (TYPE_FIELD,):
                return [None] * len(values)
            unsure = set() if all(stored) else {index for index, data in enumerate(stored) if not data}
            if self._bytes is not None:
                unsure.update(index for index in self._bytes.candidates(stored) if not outcomes[index])
            if reading.underlying is not None:
                unsure.update(index for index, value in enumerate(values) if self._may_mean_stored(value))
            for index in unsure:
                outcomes[index] = None
        return [None if each is None else not each for each in outcomes] if self._is_negative else outcomes

    def _find_all(self, values: Sequence[Any]) -> Verdicts:
        expression = self._on_value
        if isinstance(expression, FieldComparison) and (found := expression.comparator.test_all(values)):
            return list(found)
        find = expression.holds if isinstance(expression, FieldExists) else expression.find
        try:
            if set(map(type, values)) == {str}:
                return map_distinct(find, values)
            return [None if value is UNREAD else find(value) for value in values]
        except RegexTimeoutError:
            return [None] * len(values)

    def _may_mean_stored(self, value: object) -> bool:
        """Return whether the condition may apply to the raw value behind a logical type."""
        return value is ABSENT or (self._has_numeric_literal and not isinstance(value, int | float))

    def with_hidden_views(self, documents: list[object], reading: DecodedText) -> list[object]:
        """Add what the path may name although the JSON lacks it: the value's type, or a logical type's raw value."""
        self._has_type_name |= bool(reading.type_name)
        if reading.type_name and self._path.steps == (TYPE_FIELD,):
            return [{TYPE_FIELD: name} for name in (reading.type_name, reading.short_type)]
        if reading.underlying is None:
            return documents
        found = self._select(documents[0])
        if found and not self._needs_stored_number(found, documents[0]):
            return documents
        return [*documents, try_parse_json(reading.underlying())]

    def with_stored_payload(self, documents: list[object]) -> list[object]:
        """Add the payload of a Connect envelope, which is the last document, if its raw numbers are needed."""
        match documents:
            case [shown, *_, {"payload": stored}] if self._needs_stored_number(self._select(shown), shown):
                return [*documents, stored]
        return documents

    def _needs_stored_number(self, found: Sequence[object], document: object) -> bool:
        """Return whether the condition compares a number with a time, and may mean the number behind it."""
        expression = self._expression
        if not isinstance(expression, FieldComparison) or not _is_numeric(expression.literal):
            return False
        if all(isinstance(value, int | float) or str(value)[:1].isalpha() for value in found):
            return False  # Decoding again is slow, and these values cannot be times.
        # An epoch number is compared with the displayed time, because the stored one may have another unit.
        return expression.sign in ("==", "!=") or self._find(document) is None

    def observe_headers(self, headers: Sequence[tuple[str, bytes | None]]) -> None:
        if headers and self._headers_to_examine:
            self._headers_to_examine -= 1
            wanted = ".".join(map(str, self._path.steps)).casefold()
            self._header = next((name for name, _ in headers if name.casefold() == wanted), self._header)

    def describe_uncompared(self) -> str | None:
        """Return a sentence that counts the values to which the literal did not apply, or None if there were none."""
        if not self._uncompared:
            return None
        return (
            f"{counted(self._uncompared, 'value')} could not be compared, because {format_path(self._path)} has "
            f"another type or format. Such values count as {'different' if self._is_negative else 'not matching'}."
        )

    def _select(self, document: object) -> list[object]:
        return [value for value in self._path.select(document) if value is not ABSENT]

    def _observe(self, document: object) -> None:
        for value in self._select(document):
            self.is_present = True
            self._is_comparable |= not self._wants_number or any(
                map(_is_numeric, value if isinstance(value, list) else (value,))
            )
        if self._examined < _MAX_EXAMINED_VALUES:
            self._examined += 1
            if isinstance(document, dict) and document.keys() == {"schema", "payload"}:
                self._has_envelope = True
                document = {"payload": document["payload"]}
            self._paths.update(islice(_walk(document, ()), _MAX_PATHS_PER_VALUE))

    def explain(self, *, names_fields: bool, is_unwrapped: bool) -> str | None:
        """Return why the condition could not apply to any value, or None if it could."""
        name = format_path(self._path)
        if self._header is not None and not self.is_present:
            return f"No record had the field {name}. Did you mean header.{self._header}?"
        if self._is_comparable or not self._examined:
            return None
        envelope = " With --value-format auto, ktui unwraps Connect's envelope and decodes its decimals."
        advice = envelope if self._has_envelope and not is_unwrapped else ""
        if self.is_present:
            count = (
                f", so {counted(self._uncompared, 'value')} could not be compared" if self._uncompared else ""
            )
            return f"The field {name} was never a number{count}.{advice}"
        return f"No record had the field {name}.{self._suggest() if names_fields else ''}{advice}"

    def _suggest(self) -> str:
        """Suggest a path that exists, as a sentence with a leading space."""
        steps = self._path.steps
        names = {path: format_path(FieldPath(path)) for path in self._paths}
        for path, name in names.items():
            if self._paths[path] and steps[: len(path)] == path:
                return f" {name} is a string that contains JSON, so search it with {name}*=TEXT."
        close = [name for path, name in names.items() if path[-1].casefold() == str(steps[-1]).casefold()]
        close.sort(key=lambda name: ".before." in name)  # Debezium's current row is in `after`.
        if self._has_type_name and steps in (("record",), ("type",)):
            close.append(f".{TYPE_FIELD}")
        if close := close or get_close_matches(format_path(self._path), names.values(), n=1, cutoff=0.75):
            return f" Did you mean {close[0]}?"
        return f" Fields include {', '.join(islice(names.values(), _MAX_LISTED_FIELDS))}." if names else ""


def _is_numeric(value: object) -> bool:
    return type(try_parse_json(value) if isinstance(value, str) else value) in (int, float)


def format_path(path: FieldPath) -> str:
    """Format a path in the syntax of filters."""
    return "".join(map(_format_step, path.steps)) or "."


def _format_step(step: PathStep) -> str:
    match step:
        case RecursiveStep(name):
            return f"..{name}"
        case WildcardStep():
            return "[]"
        case int():
            return f"[{step}]"
    return f".{step}" if step.isidentifier() else f".{json.dumps(step)}"


def _walk(value: object, parent: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], bool]]:
    """Yield the path of each field, and whether the field is a string of JSON."""
    if isinstance(value, list) and value:
        value = value[0]
    if isinstance(value, dict) and len(parent) < _MAX_DEPTH:
        for name, inner in value.items():
            yield (*parent, name), isinstance(inner, str) and inner.startswith("{")
            yield from _walk(inner, (*parent, name))
