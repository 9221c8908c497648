"""Partitions by the name that Kafka's logs and ktui's events give them, such as `orders-3`."""

from __future__ import annotations

import re
from typing import Final

from ktui.adapters.cluster.topics import TopicMap

_NAME: Final = re.compile(r"(\S+)[- :]([0-9]{1,9})")


def named_partition(text: str, topics: TopicMap) -> tuple[str, int] | None:
    """Return the topic and index of the existing partition that the text names, if any."""
    if (found := _NAME.fullmatch(text.strip())) is None:
        return None
    topic, index = topics.get(found[1]), int(found[2])
    return None if topic is None or index >= topic.partition_count else (topic.name, index)
