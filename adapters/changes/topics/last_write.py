"""Reads the newest record timestamp of a topic from its leaders."""

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.client.client import all_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import NoResponseError


async def fetch_last_write(admin: BrokerAdmin, topic: TopicDescription) -> int | None:
    """Return the topic's newest record timestamp in epoch milliseconds, or None if no leader reports one.

    None does not prove that the topic is empty, because leaders do not look into tiered storage. Raises
    NoResponseError if a partition has no leader.
    """
    if topic.leaderless:
        raise NoResponseError(f"{topic.name} has partitions without a leader")
    results = await admin.client.max_timestamps(topic.topic_partitions, LeaderMap([topic]))
    return max(
        (timestamp for timestamp in all_values(results).values() if timestamp is not None), default=None
    )
