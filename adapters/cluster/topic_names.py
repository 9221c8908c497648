"""Validates topic names against Kafka's rules.

The rules come from `org.apache.kafka.common.internals.Topic`: MAX_NAME_LENGTH is 249 and LEGAL_CHARS is
[a-zA-Z0-9._-]. Because `.` and `_` collide in metric names, the controller also rejects a name that differs
from an existing one only in those characters.
"""

import re
from collections.abc import Iterable
from typing import Final

MAX_LENGTH: Final = 249
METADATA_TOPIC: Final = "__cluster_metadata"
OFFSETS_TOPIC: Final = "__consumer_offsets"
TRANSACTION_TOPIC: Final = "__transaction_state"
SHARE_STATE_TOPIC: Final = "__share_group_state"
REMOTE_METADATA_TOPIC: Final = "__remote_log_metadata"
"""The index of tiered storage. Brokers treat it as an ordinary topic."""
INTERNAL_TOPICS: Final = frozenset({OFFSETS_TOPIC, TRANSACTION_TOPIC, SHARE_STATE_TOPIC, METADATA_TOPIC})
"""The topics that only brokers may write."""
KAFKA_TOPICS: Final = INTERNAL_TOPICS | {REMOTE_METADATA_TOPIC}
"""The topics that belong to Kafka rather than to an application."""
_ILLEGAL: Final = re.compile(r"[^a-zA-Z0-9._-]")


def topic_name_error(name: str) -> str | None:
    """Return a message that explains why Kafka would reject a topic name, or None if the name is valid."""
    if not name:
        return "A topic name is required."
    if name in (".", ".."):
        return f"A topic cannot be named {name!r}."
    if len(name) > MAX_LENGTH:
        return f"The topic name is {len(name)} characters long, but the limit is {MAX_LENGTH}."
    if name.endswith("\r"):
        return (
            "The name ends with a carriage return, as in a list saved on Windows. Remove it with tr -d '\\r'."
        )
    if name.startswith("\ufeff"):
        return "The name starts with a byte-order mark. Save the list as UTF-8 without one."
    illegal = list(dict.fromkeys(_ILLEGAL.findall(name)))
    if illegal:
        examples = " ".join("space" if char == " " else ascii(char) for char in illegal[:5])
        return f"Topic names can contain only ASCII letters, digits, '.', '_' and '-'. Found: {examples}."
    return None


def impossible_name_error(name: str, *, typed: str | None = None) -> str | None:
    """Return `topic_name_error` after the escaped name, or after the text that was `typed` for the name."""
    reason = topic_name_error(name)
    return reason and f"{(typed or name)[:MAX_LENGTH]!a} is not a valid topic name. {reason}"


def topic_collision_error(name: str, existing: Iterable[str]) -> str | None:
    """Return an error message if the name collides with an existing topic in Kafka's metric names, otherwise None."""
    normalized = _metric_name(name)
    if "_" not in normalized:
        return None
    for other in existing:
        if other != name and _metric_name(other) == normalized:
            return f"{name} collides with existing topic {other}: Kafka's metric names treat '.' and '_' as the same."
    return None


def is_internal_name(name: str) -> bool:
    """Return whether this is the name of one of Kafka's internal topics."""
    return name in INTERNAL_TOPICS


def _metric_name(name: str) -> str:
    """Return the topic name as it appears in metric names, with dots replaced by underscores."""
    return name.replace(".", "_")
