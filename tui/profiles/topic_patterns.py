"""Validates the topic patterns in a profile, so that one which can never match is not mistaken for a safeguard."""

import re
from typing import Final

from ktui.tui.profiles.table import ConfigTable

_SEPARATORS: Final = re.compile(r"[\s,;]+")
"""The separators between patterns. A topic name cannot contain any of them."""
_PATTERN: Final = re.compile(r"[A-Za-z0-9._*?-]+")


def parse_topic_patterns(table: ConfigTable, name: str, text: str) -> tuple[str, ...]:
    """Split text into topic patterns at commas, semicolons and spaces.

    Raises ConfigError if there is no pattern, or if a pattern cannot match any topic.
    """
    patterns = tuple(part for part in _SEPARATORS.split(text) if part)
    for pattern in patterns:
        if not _PATTERN.fullmatch(pattern):
            raise table.error(
                name, f"{pattern!r} cannot match any topic. The only wildcards are * and ?, as in payments*"
            )
    if not patterns:
        raise table.error(name, "the topic pattern is empty")
    return patterns


def regex_pattern_hint(pattern: str) -> str | None:
    """Return a warning if a wildcard pattern ends in `.*` and so looks like a regular expression, or else None."""
    stem = pattern.removesuffix(".*")
    if stem == pattern or not stem:
        return None
    return (
        f"{pattern} matches only names that start with '{stem}.' (including the dot). Use {stem}* to "
        f"match all names that start with '{stem}'"
    )
