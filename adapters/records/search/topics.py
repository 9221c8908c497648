"""Resolves a search's topic list, such as `order*,payments`, to topic names."""

from collections.abc import Iterable
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.name_selection import select_topic_names, split_topic_lists, unmatched_message
from ktui.adapters.common.topic_patterns import is_pattern

MAX_SEARCH_TOPICS: Final = 500
MAX_FOLLOWED_TOPICS: Final = 50
"""The maximum number of topics to follow. Each one keeps a connection to each of its leaders."""


def is_multi_topic(text: str) -> bool:
    """Return whether the text is a list or pattern. A topic name cannot contain a comma or a wildcard."""
    return "," in text or is_pattern(text)


def split_topic_list(text: str) -> list[str]:
    """Split a comma-separated list into unique, non-empty topic names and patterns."""
    return split_topic_lists([text]) if text.replace(",", "").strip() else []


def match_topics(text: str, known: Iterable[str]) -> list[str]:
    """Return the known topics that match a list of names and patterns, in the order of that list.

    Raises ConfigError if an entry matches nothing or if too many topics match.
    """
    found, unmatched = select_topic_names(split_topic_list(text), known)
    if unmatched:
        raise NoMatchingTopicsError(unmatched_message("Topic", unmatched[0]))
    if not found:
        raise ConfigError("no topic specified")
    if len(found) > MAX_SEARCH_TOPICS:
        raise ConfigError(
            f"{text} matches {len(found):,} topics, but ktui can search at most {MAX_SEARCH_TOPICS}. Use a narrower "
            "pattern, such as order*."
        )
    return found


class NoMatchingTopicsError(ConfigError):
    """Raised when a topic name or pattern matches nothing.

    Without this error, a typo would look like a topic that a record never reached.
    """
