"""Selects topics or groups by the names and patterns that a user gives to a command."""

from collections.abc import Iterable
from typing import NamedTuple

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.topic_patterns import is_pattern, matches, topic_pattern_error


class SelectedNames(NamedTuple):
    """The result of a selection."""

    names: list[str]
    """The selected names, in the order of the words. Those of one pattern are sorted."""
    unmatched: list[str]
    """The words that select nothing. A command must report them, or a typo would look like an empty result."""


def select_names(words: Iterable[str], known: Iterable[str], *, ignore_case: bool = True) -> SelectedNames:
    """Return the known names that the words select.

    A name selects only itself. A pattern skips names that start with `_` unless it does too, as a shell skips
    dotfiles.
    """
    names = dict.fromkeys(sorted(known))
    found: dict[str, None] = {}
    unmatched = []
    for word in dict.fromkeys(words):
        if word in names:  # A group's name can contain a wildcard.
            found[word] = None
        elif is_pattern(word) and (matching := _matching(word, names, ignore_case=ignore_case)):
            found |= dict.fromkeys(matching)
        else:
            unmatched.append(word)
    return SelectedNames(list(found), unmatched)


def select_topic_names(words: Iterable[str], known: Iterable[str]) -> SelectedNames:
    """Return `select_names` for words that may also be comma-separated lists.

    Raises ConfigError for another syntax, such as `tmp.{a,p*}`, whose parts could select other topics.
    """
    entries = split_topic_lists(words)
    if any(map(is_pattern, entries)):
        for error in filter(None, map(topic_pattern_error, entries)):
            raise ConfigError(error)
    return select_names(entries, known)


def split_topic_lists(words: Iterable[str]) -> list[str]:
    """Split words such as `order*,payments` into unique names and patterns. A word without any stays as it is."""
    lists = ([name for part in word.split(",") if (name := part.strip())] or [word] for word in words)
    return list(dict.fromkeys(name for names in lists for name in names))


def unmatched_message(noun: str, word: str) -> str:
    """Return the sentence, without a period, for a word that selects no `Topic` or `Group`."""
    if is_pattern(word):
        kind = noun.lower()
        return f"No {kind} matches {word}, or you are not authorized to describe the matching {kind}s"
    return f"{noun} {word} does not exist, or you are not authorized to describe it"


def _matching(pattern: str, names: Iterable[str], *, ignore_case: bool) -> list[str]:
    candidates = names if pattern.startswith("_") else (name for name in names if not name.startswith("_"))
    return [name for name in candidates if matches(pattern, name, ignore_case=ignore_case)]
