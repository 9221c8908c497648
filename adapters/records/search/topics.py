"""Resolves a search's topic list, such as `order*,payments`, to topic names."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.topic_patterns import is_pattern, matches

MAX_SEARCH_TOPICS: Final = 500
MAX_FOLLOWED_TOPICS: Final = 50
"""The maximum number of topics to follow. Each one keeps a connection to each of its leaders."""


def is_multi_topic(text: str) -> bool:
    """Return whether the text is a list or pattern. A topic name cannot contain a comma or a wildcard."""
    return "," in text or is_pattern(text)


def split_topic_list(text: str) -> list[str]:
    """Split a comma-separated list into unique, non-empty topic names and patterns."""
    return list(dict.fromkeys(word for part in text.split(",") if (word := part.strip())))


def match_topics(text: str, known: Iterable[str]) -> list[str]:
    """Return the known topics that match a list of names and patterns, in the order of that list.

    A pattern skips topics that start with `_` unless it does too, as a shell skips dotfiles. Raises ConfigError
    if an entry matches nothing or if too many topics match.
    """
    names = sorted(known)
    found: dict[str, None] = {}
    for entry in split_topic_list(text):
        matching = [name for name in names if _matches_topic(entry, name)]
        if not matching:
            message = (
                f"No topic matches {entry}, or you are not authorized to describe the matching topics"
                if is_pattern(entry)
                else f"Topic {entry} does not exist, or you are not authorized to describe it"
            )
            raise NoMatchingTopicsError(message)
        found |= dict.fromkeys(matching)
    if not found:
        raise ConfigError("no topic specified")
    if len(found) > MAX_SEARCH_TOPICS:
        raise ConfigError(
            f"{text} matches {len(found):,} topics, but ktui can search at most {MAX_SEARCH_TOPICS}. Use a narrower "
            "pattern, such as order*."
        )
    return list(found)


class NoMatchingTopicsError(ConfigError):
    """Raised when a topic name or pattern matches nothing.

    Without this error, a typo would look like a topic that a record never reached.
    """


def _matches_topic(pattern: str, name: str) -> bool:
    """Return whether a name or pattern matches a topic. Only patterns that start with `_` match topics that do."""
    if not is_pattern(pattern):
        return pattern == name
    return matches(pattern, name) and (pattern.startswith("_") or not name.startswith("_"))
