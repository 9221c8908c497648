"""Matches topic names against a connector's `topics.regex`, which is untrusted and is run on every visible name."""

import re
from functools import lru_cache
from typing import Final

from ktui.adapters.common.parsing.safe_regex import RegexTimeoutError, safe_search

_FLAGS: Final = re.compile(r"\A(?:\(\?[a-z]+\))?")


class TopicPattern:
    """A `topics.regex` pattern that must match a whole name, as in Java. Raises ValueError for Java-only syntax."""

    def __init__(self, source: str) -> None:
        flags = _FLAGS.match(source)
        start = 0 if flags is None else flags.end()
        try:
            self._expression = re.compile(rf"{source[:start]}\A(?:{source[start:]})\Z")
        except (re.error, RecursionError, OverflowError) as error:
            raise ValueError(str(error)) from None
        self._is_slow = False

    def matches(self, topic: str) -> bool:
        """Return whether the topic name matches.

        After one match takes too long, nothing matches any more, because further attempts would also block the
        screen.
        """
        if self._is_slow:
            return False
        try:
            return safe_search(self._expression, topic)
        except RegexTimeoutError:
            self._is_slow = True
            return False


@lru_cache(maxsize=1_000)
def topic_pattern(source: str) -> TopicPattern | None:
    """Return the compiled, cached pattern, or None if Python cannot compile it."""
    try:
        return TopicPattern(source)
    except ValueError:
        return None
