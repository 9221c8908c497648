"""Searches with user-supplied regular expressions under a time limit.

`re` cannot be interrupted and holds the GIL, so a pattern with nested quantifiers can freeze the console for
hours on a name of forty characters. `re` is used only for searches that are certain to be fast. All others use
`regex`, which supports a timeout.
"""

import re
import sys
import threading
import warnings
from bisect import bisect_right
from collections.abc import Sequence
from functools import lru_cache
from importlib import import_module
from math import comb
from typing import Final

lazy import regex

SEARCH_TIMEOUT_S: Final = 0.05
"""The time limit for searching one text."""
BACKGROUND_TIMEOUT_S: Final = 5.0
"""The time limit for a search that does not block the user."""
_MAX_CACHED_RESULTS: Final = 10_000
_MAX_FAST_STEPS: Final = 3_000_000
"""The number of backtracking steps that take only a few milliseconds."""
_ESCAPED: Final = re.compile(r"\\.", re.DOTALL)
_REPEAT: Final = re.compile(r"[*+{]|(?<![(*+?}])\?")
_REPEATED_GROUP: Final = re.compile(r"\)[*+{]")
_LEADING_WILDCARD: Final = re.compile(r"\A(\(\?[a-z]+\))?(?:\.\*\??)+(?![*+?{])")
"""A leading `.*`, which is removed: `failed` matches the same texts as `.*failed`, but in a single pass."""
_LITERAL_BRACE: Final = re.compile(r"(\\[NpP]\{[^}]*\}|\\.)|\{(?!\d*,?\d*\})", re.DOTALL)
"""A brace that is not a quantifier, after any escapes to preserve. `/{id}/` is literal text, but `regex` would
read `{i}` as fuzzy matching.
"""
_SHARED_FLAGS: Final = re.IGNORECASE | re.MULTILINE | re.DOTALL | re.VERBOSE
"""The flags that have the same value in `re` and `regex`. Other flags are inline in the pattern."""


class RegexTimeoutError(Exception):
    """Raised when a regular expression search exceeds its time limit."""

    def __init__(self, expression: re.Pattern[str], text: str) -> None:
        super().__init__(
            f"the regular expression {expression.pattern!r} is too slow on a text of {len(text):,} "
            "characters; use fewer + and * quantifiers"
        )
        self.expression = expression
        self.text = text

    def retry_search(self) -> None:
        """Repeat the search with a longer time limit, and cache the result for `safe_search`.

        Call this on a background thread. It raises RegexTimeoutError if the search times out again.
        """
        if len(_SLOW_RESULTS) >= _MAX_CACHED_RESULTS:
            _SLOW_RESULTS.clear()
        _SLOW_RESULTS[_cache_key(self.expression, self.text)] = _search_with_timeout(
            BACKGROUND_TIMEOUT_S, self.expression, self.text
        )


_SLOW_RESULTS: Final[dict[tuple[str, int, int, int], bool]] = {}
"""The results of slow searches, keyed by pattern and text."""


def safe_search(expression: re.Pattern[str], text: str) -> bool:
    """Return whether a pattern matches anywhere in the text. Raises RegexTimeoutError if the search takes too long."""
    prepared, max_fast_length = _prepare_pattern(expression.pattern, expression.flags)
    if len(text) <= max_fast_length:
        return prepared.search(text) is not None
    cached = _SLOW_RESULTS.get(_cache_key(prepared, text)) if _SLOW_RESULTS else None
    return _search_with_timeout(SEARCH_TIMEOUT_S, prepared, text) if cached is None else cached


def search_all(expression: re.Pattern[str], texts: Sequence[str]) -> list[bool] | None:
    """Return whether a pattern matches in each text, or None if any search could be slow."""
    prepared, max_fast_length = _prepare_pattern(expression.pattern, expression.flags)
    if max_fast_length < sys.maxsize and max(map(len, texts), default=0) > max_fast_length:
        return None
    return list(map(bool, map(prepared.search, texts)))


def _cache_key(expression: re.Pattern[str], text: str) -> tuple[str, int, int, int]:
    return expression.pattern, expression.flags, len(text), hash(text)


@lru_cache(maxsize=64)
def _prepare_pattern(source: str, flags: int) -> tuple[re.Pattern[str], int]:
    """Compile a pattern without its leading `.*`, and return it with the longest text that `re` can safely search.

    The length comes from the number of ways to divide a text among the pattern's quantifiers.
    """
    with warnings.catch_warnings(action="ignore", category=FutureWarning):
        expression = re.compile(_LEADING_WILDCARD.sub(r"\1", source), flags)
    without_escapes = _ESCAPED.sub("x", expression.pattern)
    if _REPEATED_GROUP.search(without_escapes):
        return expression, 0
    parts = len(_REPEAT.findall(without_escapes)) + 1
    if parts == 1:
        return expression, sys.maxsize
    lengths = range(1, _MAX_FAST_STEPS)
    return expression, bisect_right(lengths, _MAX_FAST_STEPS, key=lambda length: comb(length + parts, parts))


def _search_with_timeout(limit_s: float, expression: re.Pattern[str], text: str) -> bool:
    """Return whether a pattern matches, using `regex`. Raises RegexTimeoutError after `limit_s` seconds."""
    try:
        return (
            _compile_with_regex(expression.pattern, expression.flags).search(text, timeout=limit_s)
            is not None
        )
    except TimeoutError:
        raise RegexTimeoutError(expression, text) from None


def matches_schema_pattern(source: str, text: str) -> bool:
    """Return whether a JSON Schema pattern matches. It may use Unicode properties and `(?<name>…)` groups.

    Raises ValueError if the pattern is invalid or the search times out.
    """
    try:
        return _compile_with_regex(source, 0).search(text, timeout=BACKGROUND_TIMEOUT_S) is not None
    except (regex.error, TimeoutError) as error:
        raise ValueError(f"the schema's pattern {source!r} cannot be used: {error}") from None


def preload_regex() -> None:
    """Import the slow-loading `regex` module on a background thread, so that it is ready when the user finishes
    typing.
    """
    if "regex" not in sys.modules:
        threading.Thread(target=import_module, args=("regex",), name="ktui-regex", daemon=True).start()


@lru_cache(maxsize=64)
def _compile_with_regex(source: str, flags: int) -> regex.Pattern[str]:
    """Compile a pattern with the `regex` module, which supports timeouts, after escaping its literal braces."""
    return regex.compile(_LITERAL_BRACE.sub(lambda match: match[1] or r"\{", source), flags & _SHARED_FLAGS)
