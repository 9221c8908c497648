"""Recognizes words that may be keys although they contain operators, such as `YWJjZA==` and `acct=7`."""

import re
from typing import Final

_EXPLICIT_FILTER: Final = re.compile(
    r"""(?i)[!(]*(?:\$?\.|["']|headers?\.|(?:key(?::\w+)?|value|partition|time|trace:id)[=~*^!<>])|!|tombstone$"""
)
_SEARCH_PATTERN: Final = re.compile(r"\(*~.*|[^=~<>\[*]*\*[^=~<>\[]*")
_COMPARISON: Final = re.compile(r"[!(]*[^\W\d][\w.\[\]-]*(?:[=!*^<>]?=|!?~|[<>])[^=]")


def key_filter_for(word: str) -> str | None:
    """Return the filter for the key `word`, or None if the text has spaces or is clearly meant as a filter."""
    if len(word.split()) != 1 or _EXPLICIT_FILTER.match(word):
        return None
    return f"key={quote(word)}"


def quote(text: str) -> str:
    """Quote text as the operand of a condition on the key, the value or a header."""
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return f'"{escaped}"'


def is_search_pattern(word: str) -> bool:
    """Return whether a word is a pattern without a field, such as `ord*` or `~^ord`."""
    return _SEARCH_PATTERN.fullmatch(word) is not None


def is_comparison(word: str) -> bool:
    """Return whether a word has a field name, an operator and an operand, so that it may be a mistyped filter."""
    return _COMPARISON.match(word) is not None
