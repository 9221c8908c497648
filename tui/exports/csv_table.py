"""Formats a table as CSV with exact values, keeping spreadsheets from evaluating text as a formula."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import Final

from ktui.adapters.common.exact_json import ExactFloat

_FORMULA_PREFIXES: Final = ("=", "+", "-", "@")
_NEGATIVE_INTEGER: Final = re.compile(r"-[1-9][0-9]{0,18}")
_NEEDS_QUOTES: Final = frozenset(',"\r\n')


def csv_lines(titles: Iterable[str], rows: Iterable[Iterable[object]]) -> Iterator[str]:
    """Yield the header and then each row as an RFC 4180 record, without a line ending."""
    yield csv_line(titles)
    yield from map(csv_line, rows)


def csv_line(cells: Iterable[object]) -> str:
    """Format one CSV record, without a line ending. A quoted cell may contain line breaks."""
    # Readers skip a blank line, so a record of one empty cell needs quotes.
    return ",".join(_quote(_cell_text(cell)) for cell in cells) or '""'


def looks_like_formula(text: str) -> bool:
    """Return whether a spreadsheet would evaluate a cell that contains this text."""
    return text.startswith(_FORMULA_PREFIXES)


def config_csv_value(value: object) -> object:
    """Return a negative config value as a number, so that `retention.ms=-1` is not escaped as a formula."""
    return int(value) if isinstance(value, str) and _NEGATIVE_INTEGER.fullmatch(value) else value


def _cell_text(value: object) -> str:
    """Format a value. None is empty, a list is separated by spaces, and text like a formula gets a `'` prefix."""
    match value:
        case None:
            return ""
        case bool():
            return "true" if value else "false"
        case ExactFloat():
            return value.text
        case float() if value.is_integer():
            return str(int(value))
        case int() | float():
            return str(value)
        case list() | tuple():
            text = " ".join(map(str, value))
        case _:
            text = str(value)
    return f"'{text}" if looks_like_formula(text) else text


def _quote(text: str) -> str:
    """Quote a cell if it contains a comma, a quote or a line break."""
    return text if _NEEDS_QUOTES.isdisjoint(text) else '"' + text.replace('"', '""') + '"'
