"""Matches topic names against patterns with a shell's wildcards, for profiles and commands alike."""

import re
from fnmatch import fnmatchcase
from typing import Final

_MAX_OPTIONAL_WILDCARDS: Final = 4
_FOREIGN_CHARACTER: Final = re.compile(r"[^a-zA-Z0-9._*?\[\]!-]")
_CLASS: Final = re.compile(r"\[!?[^\[\]]+\]")


def matches(pattern: str, topic: str, *, ignore_case: bool = True) -> bool:
    """Return whether a topic matches a pattern with `*`, `?` or `[12]`.

    Case is ignored by default, so that guards cannot be bypassed by case.
    """
    pattern = pattern.replace("[^", "[!")  # To fnmatch, the caret is a member of the class.
    return fnmatchcase(topic.lower(), pattern.lower()) if ignore_case else fnmatchcase(topic, pattern)


def topic_pattern_error(pattern: str) -> str | None:
    """Return why the text is neither a topic name nor a pattern, or None if it may be one."""
    if found := _FOREIGN_CHARACTER.search(pattern):
        return f"{pattern!a}: no topic name contains {found[0]!a}. The wildcards are *, ?, [12] and [!12]."
    if not set("[]").isdisjoint(_CLASS.sub("", pattern)):
        return f"{pattern!a} has an unmatched bracket. Write a set of characters without commas, as in [12]."
    return None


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
