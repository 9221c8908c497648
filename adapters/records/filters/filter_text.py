r"""Filters as people write them.

all     := either*                     a blank joins last: `a b or c` is a, and b or c
either  := both (("or" | "||") both)*
both    := one (("and" | "&&") one)*
one     := ("!" | "not") one | "(" all ")" | term

c42                   key, value or a header contains it            "a = b" for what holds blanks or signs
key=c42  key^=c4  key*=4  key~^c\d+$     exactly, begins with, contains, regular expression
key:int64=5  key:hex=00ff  key:int32=5  key:uuid=…                  a key in another form
key=null  value=null  tombstone                                     no key, no value
value=…  value*=…  value~…
header.trace  header.trace=…  header.trace*=…  header.trace~…
trace:id=4bf92f35…                                                  a trace or correlation id, in the usual headers
partition=0,4-6
time>=2026-11-23 13:00  time<-5m                                    moments as in --from
.customer == "c42"  amount > 100  .items[].sku = B2                 fields of JSON values, see `expression_text`
"status": "failed"                                                  the same, as it stands in a record

Blanks may stand around signs. `==` is `=`, and `!=` and `!~` are opposites. What is not understood is refused: a
sign, a bracket or a quote never becomes a text to look for.
"""

from __future__ import annotations

import re
from datetime import UTC, tzinfo
from typing import Final

from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.filter import EVERYTHING, Filter
from ktui.adapters.records.filters.filter_operands import compiled, partitions_of
from ktui.adapters.records.filters.filter_terms import Now, TermEnd, term_at
from ktui.adapters.records.filters.filter_words import Words

__all__ = ["compiled", "parse_filter", "partitions_of"]

_END_OF_JOINT: Final = r"""(?=[\s(!.\[$"']|$)"""
_AND: Final = re.compile(rf"(?i)and{_END_OF_JOINT}|&&")
_OR: Final = re.compile(rf"(?i)or{_END_OF_JOINT}|\|\|")
_NOT: Final = re.compile(rf"(?i)not{_END_OF_JOINT}")
_OPPOSITE: Final = re.compile(r"!(?![=~])")
_OPEN: Final = re.compile(r"\(")
_CLOSE: Final = re.compile(r"\)")
_DEEPEST: Final = 50


def parse_filter(text: str, now_ms: int, zone: tzinfo | None = UTC) -> Filter:
    """Parse filter text. Raises ValueError if it is invalid or can never match.

    Relative times such as `-5m` count from `now_ms`, and times without a zone are in `zone`.
    """
    found = _Parser(text, Now(now_ms, zone)).all()
    if found.contradiction is not None:
        raise ValueError(found.contradiction)
    return Filter(found.conditions, found.partitions, text.strip())


class _Parser:
    """A recursive descent parser for the filter language."""

    def __init__(self, text: str, now: Now) -> None:
        self._words = Words(text)
        self._now = now
        self._depth = 0
        self._joint = ""
        """The operator before the next term (and, or, not, !), or an empty string for a space."""
        self._last = TermEnd.OTHER

    def all(self) -> Filter:
        """Parse space-separated expressions up to the end of the text or group, and require all of them."""
        found = EVERYTHING
        while not self._words.is_over():
            found = found.joined(self._either())
        return found

    def _either(self) -> Filter:
        """Parse one or more expressions joined by `or`."""
        parts = [self._both()]
        while self._takes(_OR, "or"):
            parts.append(self._both())
        if len(parts) == 1:
            return parts[0]
        if any(part.partitions is not None for part in parts):
            raise ValueError('partition=… applies to the whole filter and cannot be combined with "or"')
        return Filter((c.AnyOf(tuple(_as_one(part) for part in parts)),))

    def _both(self) -> Filter:
        """Parse one or more expressions joined by `and`."""
        found = self._one()
        while self._takes(_AND, "and"):
            found = found.joined(self._one())
        return found

    def _one(self) -> Filter:
        """Parse a negation, a parenthesized group or a single term."""
        words = self._words
        if words.is_over():
            words.fail(f'expected a condition after "{self._joint}"')
        if not words.depth and words.sees(_CLOSE):
            words.fail("unmatched closing parenthesis")
        self._depth += 1
        if self._depth > _DEEPEST:
            words.fail("the filter is nested too deeply")
        try:
            if self._takes(_NOT, "not") or self._takes(_OPPOSITE, "!"):
                return _opposite(self._one())
            if words.take(_OPEN):
                return self._group()
            return self._term()
        finally:
            self._depth -= 1

    def _group(self) -> Filter:
        """Parse the contents of a group and its closing parenthesis."""
        words = self._words
        words.depth += 1
        self._joint, self._last = "", TermEnd.OTHER
        found = self.all()
        if not words.take(_CLOSE):
            words.fail("missing closing parenthesis")
        words.depth -= 1
        if found is EVERYTHING:
            words.fail("empty parentheses")
        self._joint, self._last = "", TermEnd.OTHER
        return found

    def _term(self) -> Filter:
        """Parse a single term and check that it ends at a valid boundary."""
        words = self._words
        for pattern, word in ((_AND, "and"), (_OR, "or")):
            if words.sees(pattern):
                words.fail(f'expected a condition before "{word}"')
        start = words.position
        term = term_at(words, self._now)
        words.check_end()
        if term.kind is TermEnd.WORD:
            self._check_word(words.text[start : words.position].strip())
        self._joint, self._last = "", term.kind
        return term.filter

    def _check_word(self, word: str) -> None:
        """Raise ValueError if an unquoted search word was probably meant as part of the preceding condition or
        operator.
        """
        last, in_quotes = self._last, f'to search for the text, put "{word}" in quotes'
        if self._joint == "not":
            raise ValueError(
                f'use !{word} for records without this text; to search for the phrase, put "not {word}" in '
                "quotes"
            )
        if self._joint == "or" and last in (TermEnd.OPERAND, TermEnd.TEXT, TermEnd.NUMBER):
            raise ValueError(f'expected a full condition after "or", not just {word}; {in_quotes}')
        if self._joint:
            return
        if last is TermEnd.PATH:
            raise ValueError(f"expected an operator such as = between the field and {word}; {in_quotes}")
        if last is TermEnd.TEXT or (last is TermEnd.NUMBER and word[0].isdigit()):
            raise ValueError(
                f'unexpected {word} after a value; quote them together, or join the conditions with "and"'
            )

    def _takes(self, pattern: re.Pattern[str], joint: str) -> bool:
        """Consume a logical operator if it is next, and return whether it was."""
        found = self._words.take(pattern) is not None
        if found:
            self._joint = joint
        return found


def _as_one(part: Filter) -> c.Condition:
    """Combine the conditions of a filter into a single condition."""
    return part.conditions[0] if len(part.conditions) == 1 else c.AllOf(part.conditions)


def _opposite(part: Filter) -> Filter:
    """Return the negation of a filter. Raises ValueError if it has a partition list."""
    if part.partitions is not None:
        raise ValueError("a partition list cannot be negated; list the partitions you want instead")
    return Filter((c.Without(_as_one(part)),))
