"""The syntax of a list filter: plain text, and the qualifiers `topic:`, `group:`, `broker:`, `is:` and `config:`."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from ktui.tui.lists.name_filter import NameFilter

_TERM: Final = re.compile(
    r'(?<!\S)(!?)(topic|group|broker|is|config):\s*(=?)(?:"([^"]*)"?|(\S*))', re.IGNORECASE
)
_ENDS_IN_INDEX: Final = re.compile(r"(\S+)-([0-9]{1,9})")
_WORD: Final = re.compile(r"\S+(?:\s+[0-9]+(?!\S))*")
"""A number belongs to the word before it, as in `broker 2`."""
PLAIN: Final = ""
STATE: Final = "is"
CONFIG: Final = "config"


@dataclass(frozen=True)
class Term:
    """One condition of a filter. A row must meet them all."""

    qualifier: str
    pattern: NameFilter
    is_negated: bool = False
    is_exact: bool = False

    @cached_property
    def value(self) -> str:
        return self.pattern.text.strip()

    @cached_property
    def partition(self) -> tuple[str, int] | None:
        """Return the end of a topic's name and an index, if the value looks like `orders-3`."""
        found = None if self.pattern.is_regex else _ENDS_IN_INDEX.fullmatch(self.value)
        return None if found is None else (found[1], int(found[2]))

    def matches_name(self, name: str) -> bool:
        return name == self.value if self.is_exact else self.pattern.matches(name)


class Query:
    """A parsed filter.

    A group can be named `topic:orders`, and a topic `orders-3`. If a listed name contains the whole text, the
    filter therefore means only that text, so that marking all rows never takes more than the names that were typed.
    """

    def __init__(self, name_filter: NameFilter) -> None:
        self.name_filter = name_filter
        self._literal = _plain_term(name_filter)
        self.terms = _parse(name_filter)
        self.is_compound = len(self.terms) > 1 or any(term.qualifier for term in self.terms)
        self.is_plain = not (self.is_compound or self._literal.partition)
        self.is_literal = self.is_plain
        """Whether `name_filter` alone decides. It never reverts, so deleting a row cannot widen the filter."""

    def check_names(self, names: Iterable[str]) -> None:
        """Make the filter literal if one of these listed names contains its text."""
        if not self.is_literal and any(map(self._literal.matches_name, names)):
            self.make_literal()

    def make_literal(self) -> None:
        self.terms = (self._literal,)
        self.is_literal = True
        self.is_compound = False

    def uses(self, *qualifiers: str) -> bool:
        return any(term.qualifier in qualifiers for term in self.terms)

    @property
    def error(self) -> str | None:
        return next(filter(None, (term.pattern.error for term in self.terms)), None)


def _parse(name_filter: NameFilter) -> tuple[Term, ...]:
    """Return the terms of a filter. A regular expression extends to the end of the text."""
    if name_filter.is_regex or not (found := _TERM.findall(name_filter.text)):
        return _words(name_filter)
    rest = NameFilter(_TERM.sub("", name_filter.text).strip())
    return (*_words(rest), *(_qualified_term(*parts) for parts in found))


def _words(name_filter: NameFilter) -> tuple[Term, ...]:
    """Return a term for each word. An exclusion such as `!under min ISR` stays one phrase."""
    words = [*map(NameFilter, _WORD.findall(name_filter.text))]
    is_phrase = name_filter.is_inverse and not all(word.is_inverse for word in words)
    if name_filter.is_regex or is_phrase or len(words) < 2:
        words = [name_filter]
    return tuple(_plain_term(word) for word in words if not word.is_empty)


def _qualified_term(negation: str, qualifier: str, equals: str, quoted: str, bare: str) -> Term:
    is_negated = bool(negation) != bare.startswith("!")
    return Term(qualifier.lower(), NameFilter(quoted or bare.removeprefix("!")), is_negated, bool(equals))


def _plain_term(name_filter: NameFilter) -> Term:
    if name_filter.is_inverse:
        return Term(PLAIN, NameFilter(name_filter.text_without_negation), is_negated=True)
    return Term(PLAIN, name_filter)
