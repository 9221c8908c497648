"""Matches topic names against the patterns in profiles, which use the wildcards * and ?."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

_MAX_OPTIONAL_WILDCARDS: Final = 4


def matches(pattern: str, topic: str) -> bool:
    """Return whether a topic matches a pattern. Case is ignored, so that guards cannot be bypassed by case."""
    return _compile_pattern(pattern).fullmatch(topic) is not None


@lru_cache(maxsize=256)
def _compile_pattern(pattern: str) -> re.Pattern[str]:
    """Translate a wildcard pattern to a case-insensitive regular expression."""
    first, *rest = (
        "".join("." if char == "?" else re.escape(char) for char in part) for part in pattern.split("*")
    )
    # Match each part between two stars atomically. With backtracking, twenty stars would take hours.
    between = "".join(f"(?>.*?{part})" for part in rest[:-1])
    return re.compile(
        "".join((first, between, *(f".*{part}" for part in rest[-1:]))), re.DOTALL | re.IGNORECASE
    )


def matches_as_regex(pattern: str, topic: str) -> bool:
    """Return whether the pattern would match if it were a regular expression, as Kafka's own tools read it.

    Only `.`, `.?` and `.*` are read that way: they are what people write, and the match stays linear in time.
    """
    forms = [pattern.replace(".*", "*")]
    for _ in range(min(pattern.count(".?"), _MAX_OPTIONAL_WILDCARDS)):
        forms = [form.replace(".?", replacement, 1) for form in forms for replacement in ("", "?")]
    return any(matches(form.replace(".", "?"), topic) for form in forms)
