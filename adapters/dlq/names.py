"""Heuristics that recognize dead-letter and retry topics by name. Only a topic's records can confirm the guess."""

import re
from typing import Final

_DEAD_LETTER_NAME: Final = re.compile(r"(?:^|[._-])(?:dlq|dlt|dead[._-]?letters?)(?:$|[._-])", re.IGNORECASE)
_RETRY_SUFFIX: Final = re.compile(r"[._-]retry(?:[._-]?\d+)?", re.IGNORECASE)
_POSSIBLE_DEAD_LETTER_NAME: Final = re.compile(r"dlq|dlt|dead|error|poison|parking|failed", re.IGNORECASE)


def has_dead_letter_name(topic: str) -> bool:
    """Return whether the name clearly denotes a dead-letter topic, as `orders-dlt` and `dlq.billing` do."""
    return _DEAD_LETTER_NAME.search(topic) is not None


def is_named_after(topic: str, source: str) -> bool:
    """Return whether the name marks the topic as the source's own dead-letter topic, as `orders-dlt` does."""
    return topic.startswith(source) and _DEAD_LETTER_NAME.fullmatch(topic.removeprefix(source)) is not None


def is_retry_topic_of(topic: str, source: str) -> bool:
    """Return whether the name marks the topic as one of the source's retry topics, as `orders-retry-0` does."""
    return topic.startswith(source) and _RETRY_SUFFIX.fullmatch(topic.removeprefix(source)) is not None


def may_be_dead_letter_topic(topic: str) -> bool:
    """Return whether the name suggests a dead-letter topic. A topic such as `orders_error` may also be an
    ordinary one.
    """
    return _POSSIBLE_DEAD_LETTER_NAME.search(topic) is not None
