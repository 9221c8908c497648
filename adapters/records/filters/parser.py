r"""The parser for the filter language.

Grammar:

    all   := or*                     a space binds loosest: `a b or c` means a and (b or c)
    or    := and (("or" | "||") and)*
    and   := unary (("and" | "&&") unary)*
    unary := ("!" | "not") unary | "(" all ")" | term

Terms:

    c42  "a = b"                             text in the key, value or a header; quote spaces and operators
    ord-3*  ~^ord-\d+                        a word with wildcards, or a regular expression, in the same places
    key=c42  key^=c4  key*=4  key~^c\d+$     equals, starts with, contains, regular expression
    key:int64=5  key:hex=00ff  key:int32=5  key:uuid=…      a key in another format
    {"id": 7}  key.id=7                                     a structured key, or some of its fields
    status in (paid, sent)  key not in (a, b)               any, or none, of several values
    key=null  value=null  tombstone                         a null key or value
    value=…  value*=…  value~…
    header.trace  header.trace=…  header.trace*=…  header.trace~…
    trace:id=4bf92f35…                                      a trace or correlation ID in the common headers
    partition=0,4-6
    time>=2026-11-23 13:00  time<-5m                        times, as in --from
    .customer == "c42"  amount > 100  .items[].sku = B2     fields of JSON values, see `json_field_syntax.py`
    "status": "failed"                                      a JSON field, as pasted from a record

Spaces are allowed around operators. `==` is the same as `=`, and `!=` and `!~` negate. Invalid syntax is an error:
an operator, bracket or quote is never treated as search text.
"""

import re
from datetime import UTC, tzinfo
from typing import Final

from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.adapters.records.filters import conditions as c
from ktui.adapters.records.filters.filter import MATCH_ALL, Filter
from ktui.adapters.records.filters.key_words import is_comparison, key_filter_for
from ktui.adapters.records.filters.operands import compile_regex, parse_partition_list
from ktui.adapters.records.filters.scanner import FilterScanner
from ktui.adapters.records.filters.terms import TermEnd, TimeContext, parse_term

__all__ = ["compile_regex", "parse_filter", "parse_partition_list"]

_END_OF_KEYWORD: Final = r"""(?=[\s(!.\[$"']|$)"""
_AND: Final = re.compile(rf"(?i)and{_END_OF_KEYWORD}|&&")
_OR: Final = re.compile(rf"(?i)or{_END_OF_KEYWORD}|\|\|")
_NOT: Final = re.compile(rf"(?i)not{_END_OF_KEYWORD}")
_BANG: Final = re.compile(r"!(?![=~])")
_OPEN: Final = re.compile(r"\(")
_CLOSE: Final = re.compile(r"\)")
_MAX_DEPTH: Final = 50


def parse_filter(text: str, now_ms: int, zone: tzinfo | None = UTC) -> Filter:
    """Parse filter text. Raises ValueError if it is invalid or can never match.

    Relative times such as `-5m` count from `now_ms`, and times without a zone are in `zone`.
    """
    scanner = FilterScanner(text)
    try:
        result = _FilterParser(scanner, TimeContext(now_ms, zone)).parse_all()
    except ValueError as error:
        if is_comparison(word := text.strip()) and (key_filter := key_filter_for(word)):
            error.args = (f"{error}; for a key, write {key_filter}",)
        raise
    if result.contradiction is not None:
        raise ValueError(result.contradiction)
    return Filter(result.conditions, result.partitions, text.strip(), absolute_text=_with_utc_times(scanner))


def _with_utc_times(scanner: FilterScanner) -> str:
    """Return the scanned text with each `time` operand as a date and time in UTC."""
    text = scanner.text
    for start, end, at_ms in reversed(scanner.times):
        text = f'{text[:start]}"{format_timestamp_ms(at_ms, UTC)}"{text[end:]}'
    return text.strip()


class _FilterParser:
    """A recursive descent parser for the filter language."""

    def __init__(self, scanner: FilterScanner, now: TimeContext) -> None:
        self._scanner = scanner
        self._now = now
        self._depth = 0
        self._connective = ""
        """The operator before the next term (and, or, not, !), or an empty string for a space."""
        self._previous_end = TermEnd.OTHER

    def parse_all(self) -> Filter:
        """Parse space-separated expressions up to the end of the text or group, and require all of them."""
        result = MATCH_ALL
        while not self._scanner.is_at_end():
            result = result.intersect(self._parse_or())
        return result

    def _parse_or(self) -> Filter:
        """Parse one or more expressions joined by `or`."""
        parts = [self._parse_and()]
        while self._accept_connective(_OR, "or"):
            parts.append(self._parse_and())
        if len(parts) == 1:
            return parts[0]
        if any(part.partitions is not None for part in parts):
            raise ValueError('partition=… applies to the whole filter and cannot be combined with "or"')
        return Filter((c.AnyOf(tuple(_to_condition(part) for part in parts)),))

    def _parse_and(self) -> Filter:
        """Parse one or more expressions joined by `and`."""
        result = self._parse_unary()
        while self._accept_connective(_AND, "and"):
            result = result.intersect(self._parse_unary())
        return result

    def _parse_unary(self) -> Filter:
        """Parse a negation, a parenthesized group or a single term."""
        scanner = self._scanner
        if scanner.is_at_end():
            scanner.fail(f'expected a condition after "{self._connective}"')
        if not scanner.depth and scanner.peek(_CLOSE):
            scanner.fail("unmatched closing parenthesis")
        self._depth += 1
        if self._depth > _MAX_DEPTH:
            scanner.fail("the filter is nested too deeply")
        try:
            if self._accept_connective(_NOT, "not") or self._accept_connective(_BANG, "!"):
                return _negate(self._parse_unary())
            if scanner.take(_OPEN):
                return self._parse_group()
            return self._parse_term()
        finally:
            self._depth -= 1

    def _parse_group(self) -> Filter:
        """Parse the contents of a group and its closing parenthesis."""
        scanner = self._scanner
        scanner.depth += 1
        self._connective = ""
        self._previous_end = TermEnd.OTHER
        result = self.parse_all()
        if not scanner.take(_CLOSE):
            scanner.fail("missing closing parenthesis")
        scanner.depth -= 1
        if result is MATCH_ALL:
            scanner.fail("empty parentheses")
        self._connective = ""
        self._previous_end = TermEnd.OTHER
        return result

    def _parse_term(self) -> Filter:
        """Parse a single term and check that it ends at a valid boundary."""
        scanner = self._scanner
        for pattern, word in ((_AND, "and"), (_OR, "or")):
            if scanner.peek(pattern):
                scanner.fail(f'expected a condition before "{word}"')
        start = scanner.position
        term = parse_term(scanner, self._now)
        scanner.check_end()
        if term.kind is TermEnd.WORD:
            self._check_word(scanner.text[start : scanner.position].strip())
        self._connective = ""
        self._previous_end = term.kind
        return term.filter

    def _check_word(self, word: str) -> None:
        """Raise ValueError if an unquoted search word was probably meant as part of the preceding condition or
        operator.
        """
        last = self._previous_end
        in_quotes = f'to search for the text, put "{word}" in quotes'
        if self._connective == "not":
            raise ValueError(
                f'use !{word} for records without this text; to search for the phrase, put "not {word}" in '
                "quotes"
            )
        if self._connective == "or" and last in (TermEnd.OPERAND, TermEnd.TEXT, TermEnd.NUMBER):
            raise ValueError(f'expected a full condition after "or", not just {word}; {in_quotes}')
        if self._connective:
            return
        if last is TermEnd.PATH:
            raise ValueError(f"expected an operator such as = between the field and {word}; {in_quotes}")
        if last is TermEnd.TEXT or (last is TermEnd.NUMBER and word[0].isdigit()):
            raise ValueError(
                f'unexpected {word} after a value; quote the whole value, or join the conditions with "and"'
            )

    def _accept_connective(self, pattern: re.Pattern[str], connective: str) -> bool:
        """Consume a logical operator if it is next, and return whether it was."""
        is_next = self._scanner.take(pattern) is not None
        if is_next:
            self._connective = connective
        return is_next


def _to_condition(part: Filter) -> c.Condition:
    """Combine the conditions of a filter into a single condition."""
    return part.conditions[0] if len(part.conditions) == 1 else c.AllOf(part.conditions)


def _negate(part: Filter) -> Filter:
    """Return the negation of a filter. Raises ValueError if it has a partition list."""
    if part.partitions is not None:
        raise ValueError("a partition list cannot be negated; list the partitions you want instead")
    return Filter((c.Negation(_to_condition(part)),))
