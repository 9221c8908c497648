"""Recognizes by name the topics that Kafka and its tools manage themselves."""

from __future__ import annotations

import re
from typing import Final

from ktui.adapters.cluster.topics import Topic

_MANAGED_NAME: Final = re.compile(
    r"""
    ^_                                                        # _schemas, _confluent-*, __CruiseControlMetrics
    | connect.*[._-](configs?|offsets?|status(es)?)$          # Kafka Connect
    | -(changelog|repartition)$                               # Kafka Streams
    | -subscription-(registration|response)(-\d+)?-topic$     # its foreign-key joins
    | \.internal$ | (^|\.)heartbeats$                         # MirrorMaker 2
    | ^strimzi\.cruisecontrol\.                               # Cruise Control under Strimzi
    | schema[._-]?(history|changes) | dbhistory               # Debezium, which reads them only when it restarts
    """,
    re.VERBOSE | re.IGNORECASE,
)


def is_managed(topic: Topic) -> bool:
    """Return whether a tool owns the topic. Such a topic is needed even if it is empty or has no consumer group."""
    return topic.is_internal or _MANAGED_NAME.search(topic.name) is not None
