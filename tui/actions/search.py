"""Command search by word, title, keyword and description, for the palette and the command line."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from difflib import get_close_matches
from enum import IntEnum
from functools import cache
from typing import Final, NamedTuple

from ktui.tui.actions.commands import COMMANDS, Command

_Phrase = tuple[str, ...]

_FILLERS: Final = frozenset(
    "a all an are by can do for how i is list me my of on or show the this to view".split()  # noqa: SIM905
)
_SYNONYM_GROUPS: Final = (
    "delete remove drop rm", "create add new make", "edit alter change modify update", "record message msg",
    "config configuration setting",
)  # fmt: skip
_CANONICAL_WORDS: Final = {word: words.split()[0] for words in _SYNONYM_GROUPS for word in words.split()}
_MIN_TYPO_LENGTH: Final = 4
_TYPO_SIMILARITY: Final = 0.8


class Match(IntEnum):
    """The quality of a command's match with a query, from worst to best."""

    NONE = 0
    TYPO = 1
    SOME_WORDS = 2
    DESCRIPTION = 3
    WORD_STARTS = 4
    WORDS = 5
    KEYWORD = 6
    NAME = 7


class CommandMatch(NamedTuple):
    """A search result: a command and the quality of its match."""

    command: Command
    match: Match


class _Index(NamedTuple):
    """The normalized names, keywords and words by which one command can be found."""

    names: frozenset[_Phrase]
    keywords: frozenset[_Phrase]
    words: frozenset[str]
    """Every word of the names and keywords."""
    all_words: frozenset[str]
    """The words of the names, the keywords and the description."""


def search(query: str, preferred: Collection[str] = ()) -> list[CommandMatch]:
    """Return the matching commands, best first. Among equal matches, the `preferred` command names come first."""
    terms = _normalize(query)
    if not terms:
        return []
    found = [
        CommandMatch(command, match) for command in COMMANDS if (match := _match_quality(command, terms))
    ]
    return sorted(
        found,
        key=lambda result: (
            "-".join(_tokenize(query)) not in result.command.words,
            -result.match,
            -sum(term in _build_index(result.command).all_words for term in terms),
            not _build_index(result.command).words.issuperset(_tokenize(query)),
            result.command.name not in preferred,
            result.command.changes_cluster,
        ),
    )


def find_by_synonym(text: str) -> Command | None:
    """Return the command with exactly this title or keyword, or None.

    A change that skips the plan is never returned.
    """
    wanted = _tokenize(text)
    matches = (
        command
        for command in COMMANDS
        if not command.skips_plan and wanted in map(_tokenize, (command.title, *_split_keywords(command)))
    )
    return min(matches, key=lambda command: command.changes_cluster, default=None)


def _match_quality(command: Command, terms: _Phrase) -> Match:
    """Rate how well a command matches the normalized search terms."""
    index = _build_index(command)
    starts = (word for name in index.names for word in name)
    if command.skips_plan and not _are_all_prefixes(terms, frozenset(starts)):
        return Match.NONE  # Enter would apply it at once, so only its own name finds it.
    if command.lifts_safeguard and terms not in index.names:
        return Match.NONE
    checks = (
        (Match.NAME, terms in index.names),
        (Match.KEYWORD, terms in index.keywords),
        (Match.WORDS, index.words.issuperset(terms)),
        (Match.WORD_STARTS, _are_all_prefixes(terms, index.words)),
        (Match.DESCRIPTION, _are_all_prefixes(terms, index.all_words)),
        (Match.SOME_WORDS, 2 * sum(term in index.words for term in terms) >= len(terms)),
    )
    if best := next((match for match, holds in checks if holds), Match.NONE):
        return best
    return Match.TYPO if all(_is_close_match(term, index.words) for term in terms) else Match.NONE


def _are_all_prefixes(terms: _Phrase, words: Collection[str]) -> bool:
    """Return whether every term is a prefix of at least one of the words."""
    return all(any(word.startswith(term) for word in words) for term in terms)


def _is_close_match(term: str, words: Collection[str]) -> bool:
    """Return whether the term is one of the words or a likely typo for one."""
    return term in words or (
        len(term) >= _MIN_TYPO_LENGTH and bool(get_close_matches(term, words, 1, _TYPO_SIMILARITY))
    )


@cache
def _build_index(command: Command) -> _Index:
    """Build and cache the search index of a command."""
    names, keywords = (command.title, *command.words), tuple(_split_keywords(command))
    words = _searchable_words((*names, *keywords))
    return _Index(
        frozenset(map(_normalize, names)),
        frozenset(map(_normalize, keywords)),
        words,
        words | _searchable_words((command.help,)),
    )


def _split_keywords(command: Command) -> Iterable[str]:
    """Return the command's comma-separated keywords as separate strings."""
    return filter(None, command.keywords.split(", "))


def _searchable_words(texts: Iterable[str]) -> frozenset[str]:
    """Return the words both as written and normalized, so that a half-typed word matches either."""
    return frozenset(word for text in texts for word in (*_tokenize(text), *_normalize(text)))


def _tokenize(text: str) -> _Phrase:
    """Split text into case-folded alphanumeric words."""
    return tuple(re.findall(r"[^\W_]+", text.casefold()))


def _normalize(text: str) -> _Phrase:
    """Split text into words, drop filler words and plural endings, and replace synonyms with a canonical word."""
    words = _tokenize(text)
    significant = [word for word in words if word not in _FILLERS] or words
    singular = (re.sub(r"(?<=..[^s])s$", "", word) for word in significant)
    return tuple(_CANONICAL_WORDS.get(word, word) for word in singular)
