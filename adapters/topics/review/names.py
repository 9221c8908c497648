"""Recognizes by name the topics that Kafka and its tools manage themselves."""

from ktui.adapters.cluster.topics import Topic
from ktui.adapters.topics.users.names import guess_owner


def is_managed(topic: Topic) -> bool:
    """Return whether a tool owns the topic. Such a topic is needed even if it is empty or has no consumer group."""
    return topic.belongs_to_kafka or guess_owner(topic.name) is not None
