"""Partitions by the name that Kafka's logs and ktui's events give them, such as `orders-3`."""

import re
from typing import Final

from ktui.adapters.cluster.topics import Topic, TopicMap

_NAME: Final = re.compile(r"(\S+)[- :/]([0-9]{1,9})")


def split_partition_name(text: str, topics: TopicMap) -> tuple[Topic, int] | None:
    """Return the existing topic and the index that the text names, even if the topic has no such partition."""
    if (found := _NAME.fullmatch(text.strip())) is None or (topic := topics.get(found[1])) is None:
        return None
    return topic, int(found[2])


def named_partition(text: str, topics: TopicMap) -> tuple[str, int] | None:
    """Return the topic and index of the existing partition that the text names, if any."""
    if (found := split_partition_name(text, topics)) is None:
        return None
    topic, index = found
    return (topic.name, index) if index < topic.partition_count else None
