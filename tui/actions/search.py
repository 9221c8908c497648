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
_ALIKE: Final = (
    "delete remove drop rm", "create add new make", "edit alter change modify update", "record message msg",
    "config configuration setting",
)  # fmt: skip
_SAME_MEANING: Final = {word: words.split()[0] for words in _ALIKE for word in words.split()}
_SHORTEST_TYPO: Final = 4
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


class Found(NamedTuple):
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


def search(query: str, preferred: Collection[str] = ()) -> list[Found]:
    """Return the matching commands, best first. Among equal matches, the `preferred` command names come first."""
    terms = _phrase(query)
    if not terms:
        return []
    found = [Found(command, match) for command in COMMANDS if (match := _match(command, terms))]
    return sorted(
        found,
        key=lambda each: (
            "-".join(_plain(query)) not in each.command.words,
            -each.match,
            -sum(term in _index(each.command).all_words for term in terms),
            not _index(each.command).words.issuperset(_plain(query)),
            each.command.name not in preferred,
            each.command.changes_cluster,
        ),
    )


def by_synonym(text: str) -> Command | None:
    """Return the command with exactly this title or keyword, or None.

    A change that skips the plan is never returned.
    """
    wanted = _plain(text)
    matches = (
        command
        for command in COMMANDS
        if not command.skips_plan and wanted in map(_plain, (command.title, *_keywords(command)))
    )
    return min(matches, key=lambda command: command.changes_cluster, default=None)


def _match(command: Command, terms: _Phrase) -> Match:
    """Rate how well a command matches the normalized search terms."""
    index = _index(command)
    starts = (word for name in index.names for word in name)
    if command.skips_plan and not _all_start(terms, frozenset(starts)):
        return Match.NONE  # Enter would apply it at once, so only its own name finds it.
    if command.lifts_safeguard and terms not in index.names:
        return Match.NONE
    checks = (
        (Match.NAME, terms in index.names),
        (Match.KEYWORD, terms in index.keywords),
        (Match.WORDS, index.words.issuperset(terms)),
        (Match.WORD_STARTS, _all_start(terms, index.words)),
        (Match.DESCRIPTION, _all_start(terms, index.all_words)),
        (Match.SOME_WORDS, 2 * sum(term in index.words for term in terms) >= len(terms)),
    )
    if best := next((match for match, holds in checks if holds), Match.NONE):
        return best
    return Match.TYPO if all(_is_close(term, index.words) for term in terms) else Match.NONE


def _all_start(terms: _Phrase, words: Collection[str]) -> bool:
    """Return whether every term is a prefix of at least one of the words."""
    return all(any(word.startswith(term) for word in words) for term in terms)


def _is_close(term: str, words: Collection[str]) -> bool:
    """Return whether the term is one of the words or a likely typo for one."""
    return term in words or (
        len(term) >= _SHORTEST_TYPO and bool(get_close_matches(term, words, 1, _TYPO_SIMILARITY))
    )


@cache
def _index(command: Command) -> _Index:
    """Build and cache the search index of a command."""
    names, keywords = (command.title, *command.words), tuple(_keywords(command))
    words = _words_in((*names, *keywords))
    return _Index(
        frozenset(map(_phrase, names)),
        frozenset(map(_phrase, keywords)),
        words,
        words | _words_in((command.help,)),
    )


def _keywords(command: Command) -> Iterable[str]:
    """Return the command's comma-separated keywords as separate strings."""
    return filter(None, command.keywords.split(", "))


def _words_in(texts: Iterable[str]) -> frozenset[str]:
    """Return the words both as written and normalized, so that a half-typed word matches either."""
    return frozenset(word for text in texts for word in (*_plain(text), *_phrase(text)))


def _plain(text: str) -> _Phrase:
    """Split text into case-folded alphanumeric words."""
    return tuple(re.findall(r"[^\W_]+", text.casefold()))


def _phrase(text: str) -> _Phrase:
    """Split text into words, drop filler words and plural endings, and replace synonyms with a canonical word."""
    words = _plain(text)
    kept = [word for word in words if word not in _FILLERS] or words
    singular = (re.sub(r"(?<=..[^s])s$", "", word) for word in kept)
    return tuple(_SAME_MEANING.get(word, word) for word in singular)
