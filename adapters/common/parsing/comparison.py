"""Compares a JSON value with a filter's literal, which is interpreted by the type of that value.

The rules are the table in `docs/reference/records.md`.
"""

import operator
import re
from collections.abc import Callable, Sequence
from datetime import UTC, tzinfo
from decimal import Decimal
from itertools import repeat
from typing import Any, Final

from ktui.adapters.common.parsing.instants import epoch_instant, names_zone, parse_instant

_NUMBER: Final = re.compile(
    r"\s*(?:[-+]?(?:\d+(?:\.\d+)?|\.\d+)(?:[eE][-+]?\d{1,4})?|-?Infinity)\s*", re.ASCII
)
_IDENTIFIER: Final = re.compile(r"\+|0\d")
"""The start of digits that name something, such as a phone number or a postal code."""
_MONTH: Final = re.compile(r"\d{4}-\d\d")
_DATE: Final = re.compile(r"\d{4}-\d\d(?:-\d\d)?")
_DATED_NAME: Final = re.compile(r"\d{4}-\d\d-\d\d[-_/.#]")
"""The start of a name such as `2026-03-01_batch7`, which sorts among dates as text."""
_TIME_PREFIX: Final = re.compile(r"(?:\d{4}-(?:[-\d]*[-T])?)?")
"""Empty text, or the start of a time up to a separator, which sorts among times as text."""


class Comparator:
    """An operator and a literal, with each reading of the literal worked out once."""

    def __init__(
        self, compare: Callable[[Any, Any], bool], literal: object, text: str, zone: tzinfo | None
    ) -> None:
        """Prepare a comparison with `literal`, which was typed as `text`. `zone` applies if a time names none."""
        self._compare = compare
        self._literal = literal
        self.text = text
        self._is_equality = compare is operator.eq
        self._is_text = isinstance(literal, str)
        self._decimal = self._read_number(text)
        self._number: float | None = None
        if self._decimal is not None:
            self._number = int(self._decimal) if text.lstrip("+-").isdecimal() else float(text)
        # Two times without a zone are read on the same clock.
        self._zone = UTC if names_zone(text) or self._decimal is not None else zone
        self.instant = self._read_time(text)
        self.epoch = None if self._decimal is None else epoch_instant(self._decimal)
        self._compares_text = (
            self.instant is None and self._is_equality and (self._is_text or self._decimal is None)
        )

    def test(self, value: object) -> bool | None:
        """Return the result for one value, or None if the literal has no reading of the value's type."""
        if isinstance(value, str):
            return self._test_string(value)
        if value is None or self._literal is None:
            return self._is_equality and value is self._literal
        if isinstance(value, bool):
            return value is self._literal if self._is_equality and isinstance(self._literal, bool) else None
        if not isinstance(value, (int, float)) or value != value:  # An object, or NaN.
            return None
        return self._test_epoch(value) if self._number is None else self._compare(value, self._number)

    def test_all(self, values: Sequence[object]) -> list[bool] | None:
        """Return the results for finite numbers, or for strings that are compared as text. Otherwise return None."""
        types = set(map(type, values))
        if types <= {int, float} and self._number is not None and self._literal is not None:
            return list(map(self._compare, values, repeat(self._number)))
        if types == {str} and self._compares_text:
            return list(map(self._compare, values, repeat(self.text)))
        return None

    def _test_string(self, value: str) -> bool | None:
        if self.instant is not None:
            if (instant := self._read_time(value)) is not None:
                return self._compare(instant, self.instant)
            if _DATED_NAME.match(value) and _DATE.fullmatch(self.text):
                return self._compare(value, self.text)
            number = self._read_number(value)
            return None if number is None else self._test_epoch(number)
        if self._compares_text:
            return value == self.text
        if self._decimal is not None:
            return self._test_string_with_number(value)
        # Alphabetical order would put every time before "yesterday".
        if not self._is_text or (
            parse_instant(value, UTC) is not None and not _TIME_PREFIX.fullmatch(self.text)
        ):
            return None
        return self._compare(value, self.text)

    def _test_string_with_number(self, value: str) -> bool | None:
        """Compare as numbers where possible, because decimals and Protobuf's 64-bit integers are strings."""
        if (number := self._read_number(value)) is not None:
            result = self._compare(number, self._decimal)
            # The amount 9.5 is "9.50", but the version 1.10 is not "1.1".
            is_ambiguous = (
                result and self._is_equality and 0 < _count_decimals(value) < _count_decimals(self.text)
            )
            return None if is_ambiguous and number != number.to_integral_value() else result
        if self.epoch is not None and (instant := self._read_time(value)) is not None:
            return self._compare(instant, self.epoch)
        if self._is_equality or (self._is_text and value[:1].isdigit()):
            return self._compare(value, self.text)
        return None

    def _test_epoch(self, number: float | Decimal) -> bool | None:
        instant = None if self.instant is None else epoch_instant(number)
        return None if instant is None else self._compare(instant, self.instant)

    def _read_number(self, text: str) -> Decimal | None:
        if _NUMBER.fullmatch(text) is None or (self._is_equality and _IDENTIFIER.match(text)):
            return None
        return Decimal(text)

    def _read_time(self, text: str) -> int | None:
        instant = parse_instant(text, self._zone)
        if instant is None and not self._is_equality and _MONTH.fullmatch(text):
            return parse_instant(f"{text}-01", self._zone)
        return instant


def _count_decimals(number: str) -> int:
    return 0 if "e" in number.lower() else len(number.partition(".")[2])
