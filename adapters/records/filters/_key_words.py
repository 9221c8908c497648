"""Recognizes words that may be keys although they contain operators, such as `YWJjZA==` and `acct=7`."""

from __future__ import annotations

import re
from typing import Final

from ktui.adapters.records.filters.parser import parse_filter

_EXPLICIT_FILTER: Final = re.compile(
    r"""(?i)[!(]*(?:\$?\.|["']|headers?\.|(?:key(?::\w+)?|value|partition|time|trace:id)[=~*^!<>])|!|tombstone$"""
)


def key_filter_for(word: str) -> str | None:
    """Return the filter for the key `word`, or None if the text has spaces or is clearly meant as a filter."""
    if len(word.split()) != 1 or _EXPLICIT_FILTER.match(word):
        return None
    escaped = word.replace("\\", "\\\\").replace('"', '\\"')
    return f'key="{escaped}"'


def is_valid_filter(text: str) -> bool:
    """Return whether the text parses as a filter."""
    try:
        parse_filter(text, now_ms=0)
    except ValueError:
        return False
    return True
