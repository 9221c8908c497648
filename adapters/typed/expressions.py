"""Looks for regular expressions that people typed: it always ends, also where Python's own search would not.

`re` cannot be interrupted and lets no other thread run: `(\\w+)+!` stops the whole console for hours at a name of
forty letters. It looks for what is surely quick; all else is for `regex`, which gives up in time.
"""

from __future__ import annotations

import re
import sys
import threading
import warnings
from bisect import bisect_right
from functools import lru_cache
from importlib import import_module
from math import comb
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    import regex

LIMIT_S: Final = 0.05
"""Of computing for one text."""
PATIENCE_S: Final = 5.0
"""The same where nobody is held up meanwhile."""
_MOST_SETTLED: Final = 10_000
_QUICK_STEPS: Final = 3_000_000
"""Some milliseconds."""
_ESCAPED: Final = re.compile(r"\\.", re.DOTALL)
_REPEAT: Final = re.compile(r"[*+{]|(?<![(*+?}])\?")
_REPEATED_GROUP: Final = re.compile(r"\)[*+{]")
_LEADING: Final = re.compile(r"\A(\(\?[a-z]+\))?(?:\.\*\??)+(?![*+?{])")
"""`.*failed` is in a text where `failed` is, and only the second one is found in one go."""
_BRACE: Final = re.compile(r"(\\[NpP]\{[^}]*\}|\\.)|\{(?!\d*,?\d*\})", re.DOTALL)
"""One that repeats nothing, behind what is to stay: `/{id}/` is text, and `regex` would take `{i}` for a kind of
likeness."""
_FLAGS: Final = re.IGNORECASE | re.MULTILINE | re.DOTALL | re.VERBOSE
"""Those that have the same number in both; others stand in the expression."""


class TakesTooLong(Exception):
    """An expression can match in too many ways to try them all."""

    def __init__(self, expression: re.Pattern[str], text: str) -> None:
        super().__init__(
            f"the regular expression {expression.pattern!r} is too slow on a text of {len(text):,} "
            "characters; use fewer + and * quantifiers"
        )
        self.expression = expression
        self.text = text

    def settle(self) -> None:
        """Look once more, with patience: for a thread. `is_found` knows the answer afterwards, if there is one."""
        if len(_SETTLED) >= _MOST_SETTLED:
            _SETTLED.clear()
        _SETTLED[_sign(self.expression, self.text)] = _is_found_within(PATIENCE_S, self.expression, self.text)


_SETTLED: Final[dict[tuple[str, int, int, int], bool]] = {}
"""By expression and text: what took long to find out."""


def is_found(expression: re.Pattern[str], text: str) -> bool:
    """Whether it fits somewhere in the text; `TakesTooLong` where that cannot be told."""
    known, quick_length = _prepared(expression.pattern, expression.flags)
    if len(text) <= quick_length:
        return known.search(text) is not None
    settled = _SETTLED.get(_sign(known, text)) if _SETTLED else None
    return _is_found_within(LIMIT_S, known, text) if settled is None else settled


def _sign(expression: re.Pattern[str], text: str) -> tuple[str, int, int, int]:
    return expression.pattern, expression.flags, len(text), hash(text)


@lru_cache(maxsize=64)
def _prepared(source: str, flags: int) -> tuple[re.Pattern[str], int]:
    """And the letters of a text for which all ways to share it among the parts that are repeated are quickly tried."""
    with warnings.catch_warnings(action="ignore", category=FutureWarning):
        expression = re.compile(_LEADING.sub(r"\1", source), flags)
    bare = _ESCAPED.sub("x", expression.pattern)
    if _REPEATED_GROUP.search(bare):
        return expression, 0
    parts = len(_REPEAT.findall(bare)) + 1
    if parts == 1:
        return expression, sys.maxsize
    lengths = range(1, _QUICK_STEPS)
    return expression, bisect_right(lengths, _QUICK_STEPS, key=lambda length: comb(length + parts, parts))


def _is_found_within(limit_s: float, expression: re.Pattern[str], text: str) -> bool:
    try:
        return _ending(expression.pattern, expression.flags).search(text, timeout=limit_s) is not None
    except TimeoutError:
        raise TakesTooLong(expression, text) from None


def is_found_by_schema(source: str, text: str) -> bool:
    r"""For a pattern of JSON Schema, which may have `\p{L}` and `(?<name>…)`. ValueError where that cannot be told."""
    import regex

    try:
        return _ending(source, 0).search(text, timeout=PATIENCE_S) is not None
    except (regex.error, TimeoutError) as error:
        raise ValueError(f"the schema's pattern {source!r} cannot be used: {error}") from None


def load_behind() -> None:
    """Somebody begins to type an expression: what a few of them need takes long to load, and is there by then."""
    if "regex" not in sys.modules:
        threading.Thread(target=import_module, args=("regex",), name="ktui-regex", daemon=True).start()


@lru_cache(maxsize=64)
def _ending(source: str, flags: int) -> regex.Pattern[str]:
    import regex  # few want it, and it takes long to load

    return regex.compile(_BRACE.sub(lambda found: found[1] or r"\{", source), flags & _FLAGS)
