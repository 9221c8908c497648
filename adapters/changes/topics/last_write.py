"""The newest timestamp of a topic's records, asked of all its leaders."""

from __future__ import annotations

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.client.client import all_values
from ktui.adapters.client.leaders import LeaderMap
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import NoResponseError


async def last_write(admin: AdminClient, topic: TopicDescription) -> int | None:
    """Milliseconds since the epoch. NoResponseError when a partition has no leader.

    None does not mean that it is empty: leaders look at their disks alone, and not into tiered storage.
    """
    if topic.leaderless:
        raise NoResponseError(f"{topic.name} has partitions without a leader")
    results = await admin.client.max_timestamps(topic.topic_partitions, LeaderMap([topic]))
    return max((at for at in all_values(results).values() if at is not None), default=None)
