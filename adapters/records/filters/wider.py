"""Suggests a wider filter for one that matched nothing, because records are matched more strictly than lists."""

import re
from typing import Final, NamedTuple

from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.key_words import quote
from ktui.adapters.records.filters.nesting import leaf_conditions
from ktui.adapters.records.keys import KeyFormat

_PLAIN_OPERAND: Final = re.compile(r"(?:\(\?i\))?[\w.:/@*^-]+")
_SIMPLE_SEARCH: Final = re.compile(r"""(?:(key|value)[*^]=)?(?:([\w.:/@*-]+)|"([^"\\]+)")""")
_TEXT_CONDITIONS: Final = c.AnyContains | c.KeyContains | c.ValueContains


class Suggestion(NamedTuple):
    """Why a filter may have missed, and the filter to try instead, if there is an obvious one."""

    reason: str
    text: str = ""

    def __str__(self) -> str:
        return f"{self.reason} Try {self.text}" if self.text else self.reason


def suggest_wider(wanted: Filter) -> Suggestion | None:
    """Return a suggestion for a filter on an exact key or on text with letters, or None for other filters."""
    conditions = [c.unwrap(condition) for condition in wanted.conditions]
    match conditions:
        case [c.KeyIs(bytes() as key, KeyFormat.TEXT)] if key.strip(b"*~") and b"{" not in key:
            text = key.decode("utf-8", "replace")
            return Suggestion(f"No key equals {_operand(text)}.", partial_key_filter(text))
    positive = (condition for condition in conditions if not isinstance(condition, c.Negation))
    if not any(_has_letters(c.unwrap(leaf)) for each in positive for leaf in leaf_conditions(each)):
        return None
    if (search := _SIMPLE_SEARCH.fullmatch(wanted.text)) is None:
        return Suggestion("Case matters.")
    pattern = _wildcard_regex(search[2]) if search[2] else _escape(search[3])
    return Suggestion("Case matters.", f"{search[1] or ''}~{_operand(f'(?i){pattern}')}")


def partial_key_filter(key: str) -> str:
    """Return the filter for keys that contain the text, or that match it if it looks like a pattern."""
    if key.startswith("~"):
        return f"key~{_operand(key[1:])}"
    part = key.strip("*")
    return f"key~{_operand(_wildcard_regex(part))}" if "*" in part else f"key*={_operand(part)}"


def _has_letters(condition: c.Condition) -> bool:
    if isinstance(condition, c.KeyStarts):
        condition = c.KeyContains(condition.prefix)
    text = condition.part.decode("utf-8", "replace") if isinstance(condition, _TEXT_CONDITIONS) else ""
    return text != text.swapcase()


def _wildcard_regex(word: str) -> str:
    return ".*".join(map(_escape, word.strip("*").split("*")))


def _escape(text: str) -> str:
    """Escape text for a regular expression, but leave hyphens and spaces readable."""
    return re.escape(text).replace(r"\-", "-").replace(r"\ ", " ")


def _operand(text: str) -> str:
    return text if _PLAIN_OPERAND.fullmatch(text) else quote(text)
