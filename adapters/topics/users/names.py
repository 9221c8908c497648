"""Guesses a topic's owner from its name. Evidence from the other checks replaces these guesses."""

import re
from typing import Final

from ktui.adapters.cluster.mirror_topics import parse_mirror_topic
from ktui.adapters.cluster.streams_topics import REPARTITION_NAME
from ktui.adapters.topics.users.model import Role, TopicUser, UserKind

BY_NAME: Final = "the topic's name"
CHANGELOG: Final = "changelog"
REPARTITION: Final = "repartition topic"

_OWNERS: Final = tuple(
    (re.compile(pattern, re.IGNORECASE), kind, holds)
    for pattern, kind, holds in (
        (r"-changelog$", UserKind.STREAMS, CHANGELOG),
        (REPARTITION_NAME.pattern, UserKind.STREAMS, REPARTITION),
        (r"^heartbeats$", UserKind.MIRROR_MAKER, "heartbeats"),
        (r"connect.*[._-]configs?$", UserKind.CONNECT, "connector configs"),
        (r"connect.*[._-]offsets?$", UserKind.CONNECT, "source offsets"),
        (r"connect.*[._-]status(es)?$", UserKind.CONNECT, "task states"),
        (r"^_schemas$", UserKind.SCHEMA_REGISTRY, "schemas"),
        (r"^strimzi\.cruisecontrol\.|^__(Kafka)?CruiseControl", UserKind.CRUISE_CONTROL, "metrics"),
        # Debezium reads these only when it restarts.
        (r"schema[._-]?(history|changes)|dbhistory", UserKind.DEBEZIUM, "schema history"),
        (r"^_|\.internal$|\.heartbeats$", UserKind.TOOL, None),
    )
)


def guess_owner(topic: str) -> TopicUser | None:
    """Return the tool that the topic's name suggests, or None for an ordinary name."""
    if (internal := parse_mirror_topic(topic)) is not None:
        return TopicUser(UserKind.MIRROR_MAKER, Role.OWNER, internal.alias, BY_NAME, True, internal.log.value)
    for pattern, kind, holds in _OWNERS:
        if pattern.search(topic):
            return TopicUser(kind, Role.OWNER, None, BY_NAME, True, holds)
    return None
