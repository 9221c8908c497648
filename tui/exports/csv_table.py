"""Formats a table as CSV with exact values, keeping spreadsheets from evaluating text as a formula."""

import re
from collections.abc import Iterable, Iterator, Sequence
from operator import itemgetter
from typing import Final

from ktui.adapters.common.exact_json import ExactFloat

_FORMULA_PREFIXES: Final = ("=", "+", "-", "@", "\t", "\r", "\n")
EMPTY_ROW: Final = '""'
"""A record of one empty cell, which needs quotes because readers skip a blank line."""
_NUMBER: Final = re.compile(r"[+-](?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+)?")
"""Decimals, Protobuf's 64-bit integers, keys and configs are text, but must still add up."""
_NEEDS_QUOTES: Final = ',;\t"\r\n'
"""Quotes keep a cell whole in a spreadsheet that splits at semicolons and tabs as well as at commas.

A reader that does not split at commas ignores these quotes. Guarding against that would mean changing the middle of
values, such as each line of a YAML list. The `csv` module cannot quote for separators other than its own.
"""
_FIND_SPECIAL: Final = re.compile(f"[{_NEEDS_QUOTES}]").search


def csv_lines(titles: Iterable[str], rows: Iterable[Iterable[object]]) -> Iterator[str]:
    """Yield the header and then each row as an RFC 4180 record, without a line ending."""
    yield csv_line(titles)
    yield from map(csv_line, rows)


def csv_line(cells: Iterable[object]) -> str:
    """Format one CSV record, without a line ending. A quoted cell may contain line breaks."""
    return ",".join(_quote([_cell_text(cell) for cell in cells])) or EMPTY_ROW


def csv_cells(texts: Sequence[str]) -> Sequence[str]:
    """Format a column of texts, guarding and quoting those that need it."""
    starts = set(map(itemgetter(0), filter(None, texts)))
    return _quote(texts if starts.isdisjoint(_FORMULA_PREFIXES) else list(map(_guard, texts)))


def looks_like_formula(text: str) -> bool:
    """Return whether a spreadsheet would evaluate a cell that contains this text."""
    return text.startswith(_FORMULA_PREFIXES) and not _NUMBER.fullmatch(text)


def _cell_text(value: object) -> str:
    """Format a value. Text like a formula gets a `'` prefix."""
    text = value_text(value)
    return text if isinstance(value, int | float | ExactFloat) else _guard(text)


def value_text(value: object) -> str:
    """Format an exact value. None is empty, and a list is separated by spaces."""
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
            return " ".join(map(str, value))
        case _:
            return str(value)


def _guard(text: str) -> str:
    return f"'{text}" if looks_like_formula(text) else text


def _quote(texts: Sequence[str]) -> Sequence[str]:
    """Quote the cells that contain a separator, a quote or a line break."""
    if not any(map("".join(texts).__contains__, _NEEDS_QUOTES)):
        return texts
    return [
        f'''"{text.replace('"', '""')}"''' if '"' in text or _FIND_SPECIAL(text) else text for text in texts
    ]
