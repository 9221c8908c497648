"""Patterns of topics as people write them in a profile: one that can match no topic must not look like a guard."""

from __future__ import annotations

import re
from typing import Final

from ktui.tui.profiles.values import Table

_BETWEEN: Final = re.compile(r"[\s,;]+")
"""No name of a topic holds one of these."""
_PATTERN: Final = re.compile(r"[A-Za-z0-9._*?-]+")


def patterns_in(table: Table, name: str, text: str) -> tuple[str, ...]:
    """The patterns in one text, several by comma or blank. ConfigError for one that no topic can match."""
    found = tuple(part for part in _BETWEEN.split(text) if part)
    for pattern in found:
        if not _PATTERN.fullmatch(pattern):
            raise table.bad(
                name, f"{pattern!r} cannot match any topic. The only wildcards are * and ?, as in payments*"
            )
    if not found:
        raise table.bad(name, "the topic pattern is empty")
    return found


def hint_of(pattern: str) -> str | None:
    """What a pattern may miss that was meant as a regular expression; None: it does not look like one."""
    stem = pattern.removesuffix(".*")
    if stem == pattern or not stem:
        return None
    return (
        f"{pattern} matches only names that start with '{stem}.' (including the dot). Use {stem}* to "
        f"match all names that start with '{stem}'"
    )
