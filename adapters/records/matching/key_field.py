"""Tests a condition on a field of structured keys, such as `key.id=7`."""

from dataclasses import replace

from ktui.adapters.common.decoded_text import DecodedText, TextForm
from ktui.adapters.common.parsing.json_fields import Expression, FieldComparison
from ktui.adapters.records.key_values import as_number, field_views, key_value, parse_key, with_decimals
from ktui.adapters.records.matching.fields import FieldTest


class KeyFieldTest(FieldTest):
    """A field condition for which a string is an identifier: 1.1 does not equal "1.10"."""

    def __init__(self, expression: Expression) -> None:
        super().__init__(expression)
        self.fits = False
        """Whether a key had the field, with a type that the condition applies to."""
        self.required_value: str | None = None
        """A number that every matching key has, if there is one."""
        if isinstance(expression, FieldComparison) and expression.sign in ("==", "!=") and self._wants_number:
            comparator = expression.comparator
            if comparator.epoch is None and comparator.instant is None:
                self._find = replace(expression, literal=comparator.text).find
                is_plain = as_number(comparator.text) is not None
                self.required_value = comparator.text if is_plain and not self._is_negative else None

    def holds_for_key(self, key: bytes, reading: DecodedText | None) -> bool:
        """Return whether a stored key, which is displayed as `reading`, satisfies the condition."""
        if reading is None:
            content = parse_key(key.decode("utf-8", "replace"))
        else:
            content = with_decimals(key_value(reading), reading)
        if not isinstance(content, dict | list):
            return False
        uncompared = self._uncompared
        views = field_views(content)
        if reading is not None:
            views = self.with_hidden_views(views, reading)
            if reading.form is TextForm.CONNECT and "payload" in self._path.steps:
                views += [{"payload": view} for view in views]
        is_match = self.holds(views, key, reading)
        self.fits |= self._is_comparable and self._uncompared == uncompared
        return is_match
