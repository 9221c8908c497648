"""Patterns of topics, with * and ?, as a profile has them."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

_MOST_OPTIONAL: Final = 4


def matches(pattern: str, topic: str) -> bool:
    """In small and capital letters alike: what guards must not miss a topic for its letters."""
    return _compiled(pattern).fullmatch(topic) is not None


@lru_cache(maxsize=256)
def _compiled(pattern: str) -> re.Pattern[str]:
    first, *rest = (
        "".join("." if char == "?" else re.escape(char) for char in part) for part in pattern.split("*")
    )
    # Of a part between two stars the first place is as good as any: else twenty stars are tried for hours.
    between = "".join(f"(?>.*?{part})" for part in rest[:-1])
    return re.compile(
        "".join((first, between, *(f".*{part}" for part in rest[-1:]))), re.DOTALL | re.IGNORECASE
    )


def matches_as_regex(pattern: str, topic: str) -> bool:
    """Return whether the pattern would match if it were a regular expression, as Kafka's own tools read it.

    Only `.`, `.?` and `.*` are read that way: they are what people write, and the match stays linear in time.
    """
    forms = [pattern.replace(".*", "*")]
    for _ in range(min(pattern.count(".?"), _MOST_OPTIONAL)):
        forms = [form.replace(".?", one, 1) for form in forms for one in ("", "?")]
    return any(matches(form.replace(".", "?"), topic) for form in forms)
