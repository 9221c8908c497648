"""Matches topic names against patterns with a shell's wildcards, for profiles and commands alike."""

from __future__ import annotations

from fnmatch import fnmatchcase
from typing import Final

_MAX_OPTIONAL_WILDCARDS: Final = 4


def matches(pattern: str, topic: str, *, ignore_case: bool = True) -> bool:
    """Return whether a topic matches a pattern with `*`, `?` or `[12]`.

    Case is ignored by default, so that guards cannot be bypassed by case.
    """
    return fnmatchcase(topic.lower(), pattern.lower()) if ignore_case else fnmatchcase(topic, pattern)


def is_pattern(word: str) -> bool:
    """Return whether the text contains a wildcard, which no topic name can."""
    return "*" in word or "?" in word or "[" in word


def matches_as_regex(pattern: str, topic: str) -> bool:
    """Return whether the pattern would match if it were a regular expression, as Kafka's own tools read it.

    Only `.`, `.?` and `.*` are read that way: they are what people write, and the match stays linear in time.
    """
    forms = [pattern.replace(".*", "*")]
    for _ in range(min(pattern.count(".?"), _MAX_OPTIONAL_WILDCARDS)):
        forms = [form.replace(".?", replacement, 1) for form in forms for replacement in ("", "?")]
    return any(matches(form.replace(".", "?"), topic) for form in forms)
