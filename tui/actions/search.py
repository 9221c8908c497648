"""Command search by word, title, keyword and description, for the palette and the command line."""

import re
from collections import Counter
from collections.abc import Collection, Iterable
from difflib import get_close_matches
from enum import IntEnum
from functools import cache
from math import fsum, log
from typing import Final, NamedTuple

from ktui.tui.actions.commands import COMMANDS, Command

type _Phrase = tuple[str, ...]

_FILLERS: Final = frozenset(
    "a all an and are as at be between by can check display do does for from get has how i in into is it list me my "  # noqa: SIM905
    "of on one or per see show specific that the this to view what when where which with".split()
)
_SYNONYM_GROUPS: Final = (
    "delete remove drop rm deletion", "create add new make", "edit alter change modify update", "record message msg",
    "config configuration setting", "directory dir", "search find lookup", "produce publish producing",
    "consume read consuming",
    "increase raise", "decrease reduce lower", "failed failure failing", "throttle throttling throttled",
    "rebalance rebalancing balance",
)  # fmt: skip
_CANONICAL_WORDS: Final = {word: words.split()[0] for words in _SYNONYM_GROUPS for word in words.split()}
_MIN_TYPO_LENGTH: Final = 4
_TYPO_SIMILARITY: Final = 0.8


class Match(IntEnum):
    """The quality of a command's match with a query, from worst to best."""

    NONE = 0
    SOME_WORDS = 1
    TYPO = 2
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
            "-".join(_tokenize(query)) not in result.command.aliases,
            -result.match,
            -_relevance(result.command, terms),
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
    if command.skips_plan and not _names_command(terms, command):
        return Match.NONE  # Enter would apply it at once, so only its own name finds it.
    if command.lifts_safeguard and terms not in index.names:
        return Match.NONE
    checks = (
        (Match.NAME, terms in index.names),
        (Match.KEYWORD, terms in index.keywords),
        (Match.WORDS, index.words.issuperset(terms)),
        (Match.WORD_STARTS, _are_all_prefixes(terms, index.words)),
        (Match.DESCRIPTION, _are_all_prefixes(terms, index.all_words)),
    )
    if best := next((match for match, holds in checks if holds), Match.NONE):
        return best
    if all(_is_close_match(term, index.words) for term in terms):
        return Match.TYPO
    return Match.NONE if index.words.isdisjoint(terms) else Match.SOME_WORDS


def _names_command(terms: _Phrase, command: Command) -> bool:
    """Return whether the terms abbreviate a command's name, or spell out its title with words from its description."""
    index = _build_index(command)
    if set(_normalize(command.title)) <= set(terms) <= index.all_words:
        return True
    return _are_all_prefixes(terms, {word for name in index.names for word in name})


def _relevance(command: Command, terms: _Phrase) -> float:
    """Score the terms that a command matches.

    A rare term counts for more than a common term such as "topic". The longest name or keyword that the query
    contains in full counts twice.
    """
    index = _build_index(command)
    phrases = (phrase for phrase in index.names | index.keywords if set(phrase).issubset(terms))
    return _weight(index.all_words.intersection(terms)) + max(map(_weight, phrases), default=0)


def _weight(words: Iterable[str]) -> float:
    """Return the total inverse document frequency of indexed words."""
    return fsum(log(len(COMMANDS) / _command_counts()[word]) for word in words)


@cache
def _command_counts() -> Counter[str]:
    """Count the commands that each word finds."""
    return Counter(word for command in COMMANDS for word in _build_index(command).all_words)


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
    names = (command.title, *command.aliases)
    keywords = tuple(_split_keywords(command))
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
    return tuple(_CANONICAL_WORDS.get(word, word) for word in map(_singular, significant))


def _singular(word: str) -> str:
    """Remove a regular plural ending."""
    return re.sub(r"(?<=..[^s])s$", "", re.sub(r"(?<=..)ies$", "y", word))
