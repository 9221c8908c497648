"""The newest timestamp of a topic's records, asked of all its leaders."""

from __future__ import annotations

import asyncio
from functools import partial

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.client.connections.link import Lane
from ktui.adapters.client.requests.last_write import last_write_ms
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import NoResponseError


async def last_write(admin: AdminClient, topic: TopicDescription) -> int | None:
    """Milliseconds since the epoch. NoResponseError when a partition has no leader.

    None does not mean that it is empty: leaders look at their disks alone, and not into tiered storage.
    """
    if topic.leaderless:
        raise NoResponseError(f"{topic.name} has partitions without a leader")
    by_leader: dict[int, list[int]] = {}
    for partition in topic.partitions:
        by_leader.setdefault(partition.leader, []).append(partition.index)
    told = await asyncio.gather(
        *(
            admin.at_broker(leader, partial(last_write_ms, topic=topic.name, indexes=indexes), Lane.READ)
            for leader, indexes in by_leader.items()
        )
    )
    return max((at for at in told if at is not None), default=None)
