"""The topics that a search is about, as people name them: `order*,payments`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.topic_patterns import matches

MOST_TOPICS: Final = 500
MOST_FOLLOWED: Final = 50
"""Each topic that is followed keeps a connection to each of its leaders."""


def is_several(text: str) -> bool:
    """Whether it is more than the name of one topic, in which none of these signs can stand."""
    return "," in text or is_pattern(text)


def is_pattern(word: str) -> bool:
    return "*" in word or "?" in word


def words_of(text: str) -> list[str]:
    return list(dict.fromkeys(word for part in text.split(",") if (word := part.strip())))


def topics_of(text: str, known: Iterable[str]) -> list[str]:
    """In the order of the words. ConfigError for a word that names none, and for too many.

    As a shell leaves out files that begin with a dot, a pattern leaves out topics that begin with `_`.
    """
    names = sorted(known)
    found: dict[str, None] = {}
    for word in words_of(text):
        fitting = [name for name in names if _fits(word, name)]
        if not fitting:
            none = (
                f"No topic matches {word}, or you are not authorized to describe the matching topics"
                if is_pattern(word)
                else f"Topic {word} does not exist, or you are not authorized to describe it"
            )
            raise NoSuchTopics(none)
        found |= dict.fromkeys(fitting)
    if not found:
        raise ConfigError("no topic specified")
    if len(found) > MOST_TOPICS:
        raise ConfigError(
            f"{text} matches {len(found):,} topics, but ktui can search at most {MOST_TOPICS}. Use a narrower "
            "pattern, such as order*."
        )
    return list(found)


class NoSuchTopics(ConfigError):
    """A slip in a name must not look like a step that a record never reached."""


def _fits(word: str, name: str) -> bool:
    if not is_pattern(word):
        return word == name
    return matches(word, name) and (word.startswith("_") or not name.startswith("_"))
