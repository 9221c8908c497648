"""Hints for a filter that matched nothing, in case it uses the syntax of another tool."""

import re
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import Final

from ktui.adapters.common.parsing.json_fields import FieldComparison, FieldRegexMatch
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.wider import partial_key_filter
from ktui.adapters.records.keys import KeyFormat

_COLON: Final = re.compile(r"([A-Za-z_][\w.-]*):(?!\\?/\\?/)(\S*)")
_VERBS: Final = frozenset(("is", "equals", "contains", "like", "between", "exists", "in"))
_SLASHES: Final = re.compile(r"/(.+)/([a-z]*)", re.DOTALL)
_LIST: Final = re.compile(r"[^,|]+(?:[,|][^,|]+)+")


def syntax_hint(wanted: Filter) -> str | None:
    """Return a hint about the first part of the filter that looks like a syntax mistake, or None."""
    return next(_condition_hints(wanted.conditions), None)


def _condition_hints(conditions: Iterable[c.Condition]) -> Iterator[str]:
    """Yield a hint for each condition that looks like a syntax mistake, including nested conditions."""
    listed = tuple(map(c.unwrap, conditions))
    for condition, following in pairwise((*listed, None)):
        match condition:
            case c.Negation(inner):
                yield from _condition_hints((inner,))
            case c.AllOf(parts) | c.AnyOf(parts):
                yield from _condition_hints(parts)
            case c.AnyMatches(_, pattern):
                yield from _regex_hints(pattern)
            case c.AnyContains(part):
                yield from _search_text_hints(_decode_utf8(part), following)
            case c.KeyIs(bytes() as key, KeyFormat.TEXT) if (
                b"*" in key and key.strip(b"*") and b"{" not in key
            ):
                yield f"* is not a wildcard in a whole key; use the filter {partial_key_filter(_decode_utf8(key))}"
            case c.KeyIs(bytes() as key):
                yield from _key_list_hints(_decode_utf8(key))
            case c.KeyMatches(pattern) | c.ValueMatches(pattern) | c.HeaderMatches(_, pattern):
                yield from _regex_hints(pattern)
            case c.JsonCondition(FieldComparison(_, "==", "none" | "NONE" as word)):
                yield f"{word} was compared as text; for a null or missing field, write null"
            case c.JsonCondition(FieldRegexMatch(_, pattern)):
                yield from _regex_hints(pattern)


def _search_text_hints(text: str, following: c.Condition | None) -> Iterator[str]:
    """Yield a hint if search text looks like `field:value` or an operator word such as `contains`."""
    found = _COLON.fullmatch(text)
    if found is not None:
        value = found[2] or (
            _decode_utf8(following.part) if isinstance(following, c.AnyContains) else "VALUE"
        )
        yield f"{text} is searched as text; for a field, write {found[1]}={value}"
    elif text.startswith("-") and text[1:2].isalpha():
        yield f"{text} is searched as text; to exclude records, write !{text[1:]}"
    elif text.lower() in _VERBS:
        yield f"{text} was treated as search text; conditions use operators, as in status=failed"


def _key_list_hints(key: str) -> Iterator[str]:
    """Yield a hint if an exact key looks like a list of keys."""
    if _LIST.fullmatch(key) and not set(key) & set("{["):
        first, second = re.split("[,|]", key)[:2]
        yield f"{key} was treated as a single key; to match several keys, write key={first} or key={second}"


def _regex_hints(pattern: re.Pattern[str]) -> Iterator[str]:
    """Yield a hint if a regular expression is wrapped in slashes."""
    found = _SLASHES.fullmatch(pattern.pattern)
    if found is not None:
        flags = "(?i)" if "i" in found[2] else ""
        yield f"the slashes were treated as part of the pattern; write the regular expression as ~{flags}{found[1]}"


def _decode_utf8(data: bytes) -> str:
    return data.decode("utf-8", "replace")
