"""Parses the argument of `:sort`: a column name, optionally followed by `asc` or `desc`."""

import re
from collections.abc import Sequence
from typing import Final

from ktui.tui.actions.command import CommandError
from ktui.widgets.text.cells import ColumnSpec

_DIRECTIONS: Final = {"asc": False, "ascending": False, "desc": True, "descending": True}


def parse_sort_argument(text: str, columns: Sequence[ColumnSpec]) -> tuple[ColumnSpec, bool | None]:
    """Return the named column and whether the order is descending, or None if no direction was given.

    A column is named by its name, its title or an unambiguous start of either. Raises `CommandError` otherwise.
    """
    words = text.lower().removeprefix("by ").split()
    is_descending = _DIRECTIONS[words.pop()] if len(words) > 1 and words[-1] in _DIRECTIONS else None
    name = " ".join(words)
    wanted = _letters(name)
    spellings = [(column, (_letters(column.name), _letters(column.title))) for column in columns]
    exact = [column for column, known in spellings if wanted and wanted in known]
    found = exact[:1] or [
        column for column, known in spellings if wanted and any(one.startswith(wanted) for one in known)
    ]
    if len(found) == 1:
        return found[0], is_descending
    reason = f"{name!r} matches several columns" if found else f"This table has no column {name!r}"
    raise CommandError(f"{reason}. Choose from: {', '.join(column.name for column in found or columns)}.")


def _letters(name: str) -> str:
    """Return a name in lower case without spaces or punctuation, so that `last-write` finds `LAST WRITE`."""
    return re.sub(r"[\W_]", "", name.lower())
